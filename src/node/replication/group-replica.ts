/**
 * One replica of one consensus group: the Raft core, the state machine and the store, and what runs between
 * them in a turn of the event loop.
 *
 * Order of things, on which safety rests: an `Append` is handed to the write-ahead log before anything later
 * of the same group is; its messages leave, and the core hears of it, only once it is on disk. A leader's own
 * appends to followers leave at once, while its disk writes (dissertation §10.2.1). Entries are applied only
 * when they are committed and on this replica's disk.
 */

import { decodeConfiguration } from "../../codec/raft-entry.js";
import type { Entry, Message, SnapshotMeta } from "../../codec/raft-types.js";
import type { EventRecorder, Run } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import type { Bytes } from "../../core/bytes.js";
import { HELD_WITHIN_MS } from "../../core/cluster-clock.js";
import {
  type GroupId,
  keyspaceOf,
  type LogIndex,
  logIndex,
  META_GROUP,
  memberNumberOf,
  type ReplicaId,
  type Term,
  term,
} from "../../core/ids.js";
import type { Logger } from "../../ports/logger.js";
import type { AppliedState, GroupStore } from "../../ports/storage-engine.js";
import type { Append, Output, ProposeResult, RaftCore, Ready } from "../../raft/types.js";
import type { WriteAheadLog } from "../../storage/log/types.js";
import { levelOf, makeTimeCorrection, stampBatch } from "../partition/batch.js";
import type { Expander } from "../partition/compressed-batch.js";
import type { AppliedBatch, BatchPlaces, PartitionMachine } from "../partition/partition-machine.js";
import { roundsOfEntry } from "../preloading/entry-rounds.js";
import { PreloadWindow } from "../preloading/preload-window.js";
import type { RoundRunner } from "../preloading/round-runner.js";
import type { EventSink } from "../protocol/event-sink.js";
import { ApplyQueue } from "./apply-queue.js";
import type { SnapshotGroup } from "./snapshot-group.js";
import { SnapshotReceiver } from "./snapshot-receiver.js";
import { SnapshotSender } from "./snapshot-sender.js";

/** What a group needs of its node. */
export interface GroupHost {
  readonly log: WriteAheadLog;
  readonly logger: Logger;
  readonly expander: Expander;
  readonly preloads?: RoundRunner | undefined;
  /** Absent where nothing is ever notified. */
  readonly notifications?: EventSink | undefined;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
  monotonicMs(): number;
  /** The cluster's time is known, and every node can apply a correction of a partition's. */
  mayCorrectTime(): boolean;
  /** Reads of this node that have places among what the group applies. */
  placesIn(group: GroupId): BatchPlaces | undefined;
  sendMessage(group: GroupReplica, message: Message): void;
  /** As `SnapshotPace` has it. */
  awaitSnapshotTurn(sizeBytes: number, restTimes: number, beforeMs: number | undefined): Promise<number>;
  /** How many replicas the group is to have. */
  replicasOf(group: GroupId): number;
  /** Whether the cluster has ever lost any: before that, a group that lacks replicas is growing. */
  hasLostReplicas(): boolean;
  /** Whether the operator wants moves without rests. */
  isRebalanceFast(): boolean;
  /** As `LogTrimming` has it. */
  isLogWantedOnDisk(group: GroupReplica): boolean;
  sendsSnapshotTo(memberNumber: number): boolean;
  /** The group has something to do in this turn. */
  wake(group: GroupReplica): void;
  onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void;
  onRoleChange(group: GroupReplica): void;
  /** A snapshot has replaced the state: nothing is known of the entries it covers. */
  onInstalled(group: GroupReplica): void;
  /** The disk failed: the node must stop. */
  onDiskFailure(error: unknown): void;
}

/** Told once whether a read may be carried out: everything committed before it was asked for is applied here. */
export type ReadReady = (confirmed: boolean) => void;

/** Leaders' clocks may be so far apart (`HELD_WITHIN_MS` each): the time then stands still, and is not set back. */
const AHEAD_MAX_MS = 2 * HELD_WITHIN_MS;

/** Entry bytes kept in memory for a follower that can be heard but is behind; past it, it gets a snapshot. */
const LOG_BYTES_KEPT = 4 * 1024 * 1024;
/** A log is trimmed at so many times what it keeps, and not at each tick: that moves all entries which stay. */
const TRIMMED_FROM = 1.125;
/** A log that reaches back to the group's beginning fills a new replica while it is no longer than this. */
const FILLING_LOG_BYTES_MAX = 64 * 1024;

const NEVER = Number.POSITIVE_INFINITY;

export class GroupReplica {
  readonly id: GroupId;
  /** Who this replica is in its group. */
  readonly replica: ReplicaId;
  readonly core: RaftCore;
  readonly machine: PartitionMachine;
  readonly store: GroupStore;
  /** Set while the node has this group in its list of groups to process. */
  isAwake = false;
  /** The node is to hold the partition no more: its replica votes until the group does without it. */
  isRetiring = false;
  #isBlank: boolean;
  #isClosed = false;
  /** A snapshot is in the store, and the next `advance` tells the log. */
  #isInstallUnlogged = false;
  readonly #host: GroupHost;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #committed: ApplyQueue;
  /** What its log said to be committed when it was opened. */
  readonly #recoveredCommit: LogIndex;
  /** What the latest checkpoint was asked to hold. */
  #checkpointed: SnapshotMeta | undefined;
  /** What was durable when the latest checkpoint began. A snapshot may begin the next before `onCheckpointed` is called. */
  #checkpointedBefore: SnapshotMeta | undefined;
  #trimmedTo: LogIndex = logIndex(0);
  #nextRead = 1;
  /** The latest correction of the partition's time that was proposed here. */
  #correction: { readonly term: Term; readonly index: LogIndex } = { term: term(0), index: logIndex(0) };
  /** Wait for the next append to be durable. */
  #recordedWaiters: (() => void)[] = [];
  /** Confirmation asked for, by context. */
  readonly #unconfirmed = new Map<number, ReadReady>();
  /** Confirmed at an index that is not applied yet; in order of index. */
  #waiting: { readonly index: LogIndex; readonly ready: ReadReady }[] = [];

  constructor(id: GroupId, core: RaftCore, machine: PartitionMachine, store: GroupStore, host: GroupHost) {
    this.id = id;
    this.replica = core.status().id;
    this.core = core;
    this.machine = machine;
    this.store = store;
    this.#recoveredCommit = core.commit;
    this.#isBlank = core.configuration.voters.length === 0;
    this.#host = host;
    const snapshotGroup: SnapshotGroup = {
      groupId: id,
      core,
      machine,
      store,
      logger: host.logger,
      monotonicMs: () => host.monotonicMs(),
      isPaced: (member) => !host.isRebalanceFast() && this.#isSpare(member),
      isAnySentTo: (member) => host.sendsSnapshotTo(memberNumberOf(member)),
      awaitTurn: async (...turn) => await host.awaitSnapshotTurn(...turn),
      wake: () => host.wake(this),
      onInstalled: () => this.#onInstalled(),
      onDiskFailure: (error) => host.onDiskFailure(error),
    };
    this.#sender = new SnapshotSender(snapshotGroup);
    this.#receiver = new SnapshotReceiver(snapshotGroup);
    this.#committed = new ApplyQueue({
      preloads: host.preloads && this.#newPreloadWindow(host.preloads),
      expander: host.expander,
      monotonicMs: () => host.monotonicMs(),
      precompute: (entry) => machine.precompute(entry, this.#eventLogFor(entry)),
      apply: (entry, precomputed) => this.#apply(entry, precomputed),
    });
  }

  #newPreloadWindow(runner: RoundRunner): PreloadWindow<Entry> {
    const onLoaded = (): void => {
      if (this.hasBacklog) this.#host.wake(this);
    };
    return new PreloadWindow({
      preloader: runner.preloader,
      group: this.id,
      begin: (entry, preloader) => runner.start(roundsOfEntry(entry, this, preloader), this.id, onLoaded),
    });
  }

  /** Not once it is closed: its core never hears that others have gone on. */
  get isLeader(): boolean {
    return this.core.role === "leader" && !this.#isClosed;
  }

  /** False before this replica has been told who it is: it has none of the data yet. */
  get isTold(): boolean {
    return !this.#isBlank;
  }

  /**
   * Requests are carried out here. Else other nodes are asked, as if there were no replica on this one: when it has no
   * data yet, and when the group goes on without it. It is not told of that: the last that it hears of is the joint change.
   */
  get isServing(): boolean {
    if (this.#isBlank || !this.isRetiring) return !this.#isBlank;
    return this.isLeader || (this.core.leader !== 0 && this.core.configuration.voters.includes(this.replica));
  }

  /** True while a snapshot is replacing the state: reads here would wait for long. */
  get isInstalling(): boolean {
    return this.#receiver.isActive;
  }

  /** Its state is older than before the node's restart. */
  get isReplaying(): boolean {
    return this.machine.appliedIndex < this.#recoveredCommit;
  }

  /** The state, however far it has come; undefined while a snapshot replaces it or a split fills it, and once it is closed. */
  get readable(): PartitionMachine | undefined {
    return this.#isClosed || this.isInstalling || this.machine.split.target !== undefined
      ? undefined
      : this.machine;
  }

  /** Of that snapshot so far. */
  get receivedBytes(): number {
    return this.#receiver.storedBytes;
  }

  step(message: Message): void {
    this.core.step(message);
    this.#host.wake(this);
  }

  /** An answer that mostly leaves nothing to do. */
  onAnswer(message: Message): void {
    this.core.step(message);
    if (this.core.hasReady()) this.#host.wake(this);
  }

  /** `isTold`: the members hear of this leader in another way. */
  tick(isTold = false): void {
    this.core.tick(isTold);
    if (this.core.hasReady()) this.#host.wake(this);
  }

  /**
   * Removes up to so many pages of collections that are gone, and returns how many: a partition without writes has no batches
   * that would. Not while a snapshot is stored: the store has the new state before the state machine hears of it.
   */
  removeDroppedPages(countMax: number): number {
    return this.#isClosed || this.#receiver.isBusy ? 0 : this.machine.view.pages.removeDropped(countMax);
  }

  /** As `RaftCore` has it. */
  releaseReserve(): void {
    this.core.releaseReserve();
    if (this.core.hasReady()) this.#host.wake(this);
  }

  /** Proposes a batch with the time that it is now. */
  propose(batch: Bytes): ProposeResult {
    const nowMs = this.#host.nowMs();
    this.#correctTime(nowMs);
    stampBatch(batch, nowMs);
    // Its answer waits for both followers.
    if (levelOf(batch) === "all") this.core.releaseReserve();
    const result = this.core.propose(batch);
    this.#host.wake(this);
    return result;
  }

  /** Sets the partition's time right when it is ahead, since some leader's clock was: before anything else is written. */
  #correctTime(nowMs: number): void {
    if (this.machine.timeMs <= nowMs + AHEAD_MAX_MS || !this.isLeader) return;
    const { term, index } = this.#correction;
    const isUnderWay = term === this.core.term && index > this.machine.appliedIndex;
    if (isUnderWay || !this.#host.mayCorrectTime()) return;
    const result = this.core.propose(makeTimeCorrection(nowMs));
    if (!result.ok) return;
    this.#correction = result;
    this.#host.logger.info("the time of a partition is set back", {
      group: this.id,
      aheadMs: this.machine.timeMs - nowMs,
    });
  }

  /**
   * Resolves once the log says what is known here to be committed: of the metadata group, a restart applies that first.
   * Rejects when the log has failed.
   */
  async recordCommitted(): Promise<void> {
    const recorded = new Promise<void>((resolve) => {
      this.whenCommitIsRecorded(resolve);
    });
    await this.#host.log.unlessFailed(recorded);
  }

  /** The same with a call. */
  whenCommitIsRecorded(run: () => void): void {
    this.#recordedWaiters.push(run);
    this.core.recordCommit();
    this.#host.wake(this);
  }

  /** Calls `ready` once everything that was committed when this was called has been applied here. */
  awaitReadable(ready: ReadReady): void {
    if (this.#isClosed) {
      ready(false);
      return;
    }
    const context = this.#nextRead;
    this.#nextRead += 1;
    this.#unconfirmed.set(context, ready);
    this.core.readIndex(context);
    this.#host.wake(this);
  }

  /** The first part of `advance` alone: sends, and hands to the log. */
  sendAhead(): void {
    this.#putOut(this.core.output());
  }

  /** Carries out what the core asks for, until it asks for nothing more in this turn. Entries are applied until `endMs`. */
  advance(endMs = NEVER): void {
    while (this.core.hasReady()) this.#handle(this.core.ready(), endMs);
    this.#isInstallUnlogged = false;
  }

  /** Committed entries wait for `applyUntil`; those that follow join them. */
  get hasBacklog(): boolean {
    return this.#committed.hasBacklog && !this.#isClosed;
  }

  /** Of the entries that are committed and not applied. */
  get unappliedBytes(): number {
    const { core, machine } = this;
    return core.commit > machine.appliedIndex
      ? core.logBytesAfter(machine.appliedIndex) - core.logBytesAfter(core.commit)
      : 0;
  }

  /** It has a backlog, and that does not wait for the disk. */
  get canApply(): boolean {
    return this.hasBacklog && !this.#committed.awaitsDisk;
  }

  /** For how long it has had a backlog, all times together. */
  get backlogMs(): number {
    return this.#committed.backlogMs;
  }

  /** A heavy command keeps all that follows waiting, and nobody knows for how long. */
  get isHeldUp(): boolean {
    return this.#committed.isHeldUp;
  }

  /** Nothing is left for later in the metadata group, which all others go by, nor under a snapshot that replaces the state. */
  applyUntil(endMs: number): void {
    this.#committed.work(this.id === META_GROUP || this.#receiver.isBusy ? NEVER : endMs);
    this.core.applied(this.machine.appliedIndex);
    this.#receiver.onApplied();
    this.#releaseReads();
  }

  /** Whether followers are on their way here by a snapshot. */
  get sendsSnapshots(): boolean {
    return this.#sender.isNeeded;
  }

  sendsSnapshotTo(memberNumber: number): boolean {
    return this.#sender.receivers.some((replica) => memberNumberOf(replica) === memberNumber);
  }

  /** A checkpoint has made the store durable: a restart needs nothing that comes before it in the log. */
  onCheckpointed(): void {
    const covered = this.#durableMeta();
    if (covered === undefined || covered.index === 0) return;
    // The log has yet to hear of the snapshot. Shortened to it, it would take what follows for entries of the same history.
    if (this.#receiver.isCommitting || this.#isInstallUnlogged) return;
    if (this.#host.isLogWantedOnDisk(this)) return;
    // As in memory: who does not know the members has no snapshot for those who need what was dropped.
    if (covered.configuration.voters.length > 0) this.#host.log.compact(this.id, covered);
  }

  #durableMeta(): SnapshotMeta | undefined {
    const durable = this.store.durableIndex();
    return [this.#checkpointed, this.#checkpointedBefore].find((meta) => meta?.index === durable);
  }

  /** Whether it is worth trimming to so much. */
  isLogBeyond(bytesKept: number): boolean {
    return this.core.indexBefore(TRIMMED_FROM * bytesKept) > this.#trimmedTo;
  }

  /**
   * Lets go of what was applied, but for the newest `bytesKept` of the log, and what followers will soon need:
   * up to `snapshotBytesMax` for each of those to whom a snapshot is under way, and all after `keptAfter`.
   */
  trimLog(bytesKept: number, snapshotBytesMax: number, keptAfter = this.core.lastIndex): void {
    if (!this.isLogBeyond(bytesKept)) return;
    const upTo = logIndex(Math.min(this.machine.appliedIndex, this.core.indexBefore(bytesKept)));
    if (upTo <= this.#trimmedTo) return;
    this.#trimmedTo = logIndex(
      Math.min(keptAfter, this.isLeader ? this.#keptFrom(upTo, snapshotBytesMax) : upTo),
    );
    this.core.compact(this.#trimmedTo);
    if (this.#trimmedTo < upTo) this.core.pack(upTo);
  }

  /** A whole log would be sent to them at once: they get a snapshot, which has a pace. A voter that is away needs the log. */
  prepareForLearners(): void {
    if (this.core.status().firstIndex > 1 || this.#isAnyVoterAway()) return;
    this.trimLog(FILLING_LOG_BYTES_MAX, Number.POSITIVE_INFINITY);
  }

  /** Followers that are a little behind get the rest from the log, and so do those with a snapshot under way. */
  #keptFrom(upTo: LogIndex, snapshotBytesMax: number): LogIndex {
    let keptFrom = upTo;
    for (const { id, match, recentlyActive } of this.core.status().progress) {
      const sent = this.#sender.sentTo(id, match, upTo);
      const index = sent ?? match;
      if (index >= upTo || (sent === undefined && !recentlyActive)) continue;
      const lackedBytes = this.core.logBytesAfter(index);
      const bytesMax = sent === undefined ? LOG_BYTES_KEPT : this.#sender.logBytesMax(id, snapshotBytesMax);
      if (lackedBytes <= bytesMax) keptFrom = logIndex(Math.min(keptFrom, index));
      else if (sent !== undefined) this.#sender.giveUp(id, lackedBytes);
    }
    return keptFrom;
  }

  /** The group has as many voters as it is to have replicas: who learns is to take the place of one of them. */
  get isFull(): boolean {
    return this.core.configuration.voters.length >= this.#host.replicasOf(this.id);
  }

  /** A group that grows lacks voters, too, but is as safe as it ever was. */
  #isSpare(member: ReplicaId): boolean {
    const isAnyLost = !this.isFull && this.#host.hasLostReplicas();
    return !this.core.configuration.voters.includes(member) && !isAnyLost && !this.#isAnyVoterAway();
  }

  #isAnyVoterAway(): boolean {
    const { configuration, progress } = this.core.status();
    return progress.some(({ id, recentlyActive }) => configuration.voters.includes(id) && !recentlyActive);
  }

  /** Called by the store at the start of a checkpoint. */
  capture(): AppliedState {
    this.#receiver.adoptInstalled();
    const applied = this.machine.capture();
    this.#checkpointedBefore = this.#durableMeta();
    this.#checkpointed = {
      index: applied.index,
      term: applied.term,
      configuration: this.machine.configuration,
    };
    return applied;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.failReads();
    this.#sender.close();
    this.machine.view.pages.close();
    await this.#receiver.close();
    await this.store.close();
  }

  /** Gives up all reads under way: whoever asked tries again elsewhere. */
  failReads(): void {
    const unconfirmed = [...this.#unconfirmed.values()];
    const waiting = this.#waiting;
    this.#unconfirmed.clear();
    this.#waiting = [];
    for (const ready of unconfirmed) ready(false);
    for (const { ready } of waiting) ready(false);
  }

  #putOut({ messages, append }: Output): void {
    for (const message of messages) this.#host.sendMessage(this, message);
    if (append !== undefined) this.#append(append);
  }

  #handle(ready: Ready, endMs: number): void {
    this.#putOut(ready);
    this.#committed.add(ready.committed);
    if (ready.committed.length > 0 && !this.hasBacklog) this.applyUntil(endMs);
    if (ready.snapshotWrites.length > 0 && this.hasBacklog) this.applyUntil(NEVER);
    for (const read of ready.readStates) this.#onReadState(read.context, read.index);
    for (const read of ready.snapshotReads) this.#sender.read(read);
    for (const write of ready.snapshotWrites) this.#receiver.write(write);
    if (ready.roleChange !== undefined) this.#host.onRoleChange(this);
  }

  /** From time to time: snapshots are let go of that nobody waits for any more, and the time is kept right. */
  sweep(): void {
    this.#sender.sweep();
    this.#correctTime(this.#host.nowMs());
    if (this.core.hasReady()) this.#host.wake(this);
  }

  #append(append: Append): void {
    const { hardState, entries, snapshot } = append;
    const waiters = this.#recordedWaiters;
    if (waiters.length > 0) this.#recordedWaiters = [];
    this.#host.log.append({ group: this.id, hardState, entries, snapshot }, () => {
      for (const recorded of waiters) recorded();
      for (const message of append.messages) this.#host.sendMessage(this, message);
      this.core.appended(append.number);
      this.#host.wake(this);
    });
  }

  #apply(entry: Entry, precomputed: Run | undefined): void {
    const { machine } = this;
    if (entry.kind !== "command") {
      machine.skip(entry, entry.kind === "config" ? decodeConfiguration(entry.data) : undefined);
      if (entry.kind === "config") this.#isBlank = false;
      return;
    }
    const log = this.#eventLogFor(entry);
    machine.view.events = log;
    const batch = machine.apply(entry, this.#host.placesIn(this.id), precomputed);
    machine.view.events = undefined;
    if (log !== undefined) this.#host.notifications?.publish(keyspaceOf(this.id), log);
    this.#host.onApplied(this, batch, entry.index);
  }

  /**
   * Only the leader that has proposed an entry publishes its keyspace events. A term has one leader, and a restart ends it:
   * so no event is published twice, by a later leader or by a replay of the log.
   */
  #eventLogFor(entry: Entry): EventRecorder | undefined {
    const { notifications } = this.#host;
    const isOwn = notifications?.isOn === true && this.isLeader && entry.term === this.core.term;
    return isOwn ? notifications.newLog() : undefined;
  }

  #onReadState(context: number, index: LogIndex): void {
    const ready = this.#unconfirmed.get(context);
    assert(ready !== undefined, "group %: no read % is under way", this.id, context);
    this.#unconfirmed.delete(context);
    if (index === 0) ready(false);
    else if (index <= this.machine.appliedIndex) ready(true);
    else this.#insertWaiting(index, ready);
  }

  #insertWaiting(index: LogIndex, ready: ReadReady): void {
    let at = this.#waiting.length;
    while (at > 0 && this.#waiting[at - 1].index > index) at -= 1;
    this.#waiting.splice(at, 0, { index, ready });
  }

  #releaseReads(): void {
    let count = 0;
    while (count < this.#waiting.length && this.#waiting[count].index <= this.machine.appliedIndex)
      count += 1;
    if (count === 0) return;
    for (const { ready } of this.#waiting.splice(0, count)) ready(true);
  }

  /** After a snapshot was installed. */
  #onInstalled(): void {
    this.#isInstallUnlogged = true;
    this.#isBlank = false;
    // Before any read is carried out: some had their place before writes that the snapshot holds.
    this.#host.onInstalled(this);
    this.#releaseReads();
  }

  /** The connection to a member of the cluster broke. */
  reportUnreachable(memberNumber: number): void {
    for (const replica of this.#replicasOn(memberNumber)) this.core.reportUnreachable(replica);
    this.#host.wake(this);
  }

  reportCongested(memberNumber: number): void {
    for (const replica of this.#replicasOn(memberNumber)) this.core.reportCongested(replica);
  }

  #replicasOn(memberNumber: number): Set<ReplicaId> {
    const { voters, votersOutgoing, learners } = this.core.configuration;
    const replicas = [this.core.leader, ...voters, ...votersOutgoing, ...learners];
    return new Set(replicas.filter((replica) => memberNumberOf(replica) === memberNumber));
  }
}
