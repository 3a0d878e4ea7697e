/**
 * Reads from one partition: gathered for a turn, confirmed together by one ReadIndex, carried out together; or, behind
 * writes of their own connection, at their place among these (write-places.ts).
 *
 * A linearizable read is carried out on this node's own replica when it has one, and on the leader's otherwise (remote-reads.ts).
 * A read that meets a transaction's lock waits for its end. One that meets a key whose time has come, as far as this
 * node knows, has it purged first: else another replica, which knows another time, could still show what was already
 * gone. By the leader's it may not be time yet; then the read goes by the partition's time, which that of
 * the purge is a part of, and shows the key. Neither waits past a write of its key that begins later (stalled-reads.ts).
 *
 * This decides when a read is carried out; read-runner.ts does it.
 */

import type { Reply } from "../../../commands/reply.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import { PREFETCH_KEYS_MAX } from "../../../ports/storage-engine.js";
import type { BatchPlaces } from "../../partition/partition-machine.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import { answer } from "../../protocol/pending.js";
import { type Refusal, refusalError } from "../../protocol/refusal.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { MovedCommand } from "../moved-commands.js";
import { RequestClock } from "../request-clock.js";
import type { Awaited } from "../turn-work.js";
import { type SentBatch, WritePlaces } from "../writes/write-places.js";
import { ReadBatch } from "./read-batch.js";
import { ReadRunner } from "./read-runner.js";
import type { ReaderHost } from "./reader-host.js";
import { RemoteReads } from "./remote-reads.js";
import { ownerOf } from "./reply-budget.js";
import { StalledReads } from "./stalled-reads.js";

const RETRY_MS = 10;
/** Reads that have met locks more often wait for their next try: thousands may be waiting for a transaction that is stuck. */
const PROMPT_TRIES_MAX = 32;
/** A confirmation that takes longer is asked for again. */
const ASK_AGAIN_MS = 400;
/** Reads gathered and under way at most. */
const OPEN_READS_MAX = 65_536;

export class PartitionReader implements BatchPlaces {
  readonly group: GroupId;
  isAwake = false;
  readonly #host: ReaderHost<PartitionReader>;
  readonly clock: RequestClock;
  /** Those of this node's clients, among which reads have places. */
  readonly writes = new WritePlaces();
  /** The batch that is applied now. */
  #entered: SentBatch | undefined;
  /** Reads that were put off have a later write of their connection, which may be in it. */
  #mayOvertake = false;
  /** Read at their place, where a transaction held their key: before any later write of this node is applied. */
  #held: { readonly batch: ReadBatch; readonly i: number }[] = [];
  readonly #stalled = new StalledReads();
  /** The partition's, when reads were last tried for it. */
  #releases = 0;
  /** Of keys that are about to be read. */
  readonly #spans: number[] = [];
  #gathering: ReadBatch | undefined;
  /** Asked for, or waiting to be. */
  #asked: ReadBatch[] = [];
  #open = 0;
  readonly #runner: ReadRunner;
  readonly #remote: RemoteReads;
  /** Other partitions have taken over: nothing new is asked. */
  #isLeaving = false;

  constructor(group: GroupId, host: ReaderHost<PartitionReader>) {
    this.group = group;
    this.#host = host;
    this.clock = new RequestClock(group, host);
    this.#runner = new ReadRunner(host, {
      group,
      writes: this.writes,
      onTaken: () => (this.#open -= 1),
      ask: (batch) => this.#ask(batch),
      readLate: (batch, i) => this.#readLate(batch, i),
    });
    this.#remote = new RemoteReads({
      group,
      clock: this.clock,
      writes: this.writes,
      longReplies: host.longReplies,
      asked: () => this.#asked,
      newRequest: () => host.newRequest(this),
      send: (request, guarantee, commands) => host.sendReads(group, request, guarantee, commands),
      answer: (batch, i, reply) => this.#runner.answer(batch, i, reply),
      forgetIfDone: (batch) => this.#forgetIfDone(batch),
      ask: (batch) => this.#ask(batch),
      askLater: (batch) => this.#askLater(batch, "unreachable"),
      insert: (at, batches) => this.#asked.splice(at, 0, ...batches),
      askAgainFrom: (first) => this.#askAgainFrom(first),
    });
  }

  /** Reads not answered yet. */
  get pending(): number {
    return this.#open + this.#runner.kept.count;
  }

  /** Not once a write has left since: what gathers is not carried out when that is applied. */
  mayWaitFor(awaited: Awaited): boolean {
    return this.#gathering?.mayWaitFor(awaited, this.writes.sent) === true;
  }

  submit(
    spec: CommandSpec,
    args: Args,
    guarantee: ReadGuarantee,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): void {
    if (this.#isLeaving) {
      answer(sink, context, "read", this.#host.refusalOf(this.group));
      return;
    }
    // A stale read needs no leader: what its connection was told of counts only once it is applied here.
    const order = context?.order;
    const behind = (guarantee === "stale" ? order?.lastWrite(this.group) : order?.openWrite(this.group)) ?? 0;
    const isDue = guarantee === "stale" && this.writes.isSettled(behind) && this.#isCaughtUp;
    // Those that were put off, or asked of another node, would show more than this one: it takes its place behind them now.
    let mustQueue = isDue && this.#host.replyBudget.hasPutOff(ownerOf(sink, context));
    const machine = isDue && !mustQueue ? this.#host.replica(this.group)?.machine : undefined;
    if (machine !== undefined && machine.split.target === undefined) {
      const { steppedReads } = this.#host;
      if (
        !this.hasForwarded &&
        steppedReads.tryAsItComes(machine, spec, args, this.#host.nowMs(), sink, context)
      )
        return;
      mustQueue = true;
    }
    if (this.#open >= OPEN_READS_MAX) {
      const error = new MinikeyError("OVERLOADED", "too many reads are waiting for this partition");
      answer(sink, context, "read", error);
      return;
    }
    this.#open += 1;
    let batch = this.#gathering;
    if (batch === undefined || batch.guarantee !== guarantee) {
      this.flush();
      batch = new ReadBatch(guarantee, this.clock.newDeadlineMs());
      batch.lastForwarded = this.lastForwarded;
      this.#gathering = batch;
    }
    batch.add(spec, args, sink, context, this.writes, behind, this.#host.replyBudget.nextSequence());
    if (mustQueue) this.flush();
    else this.#host.onRead(this, context);
  }

  hasPlacedReadOf(order: ContextOrder): boolean {
    return this.#batches.some((batch) => batch.hasPlacedReadOf(order));
  }

  /** Reads are open that another node was asked for. */
  get hasForwarded(): boolean {
    return this.#asked.some(({ forwarded }) => forwarded !== undefined);
  }

  /** Changes whenever another node is asked, as while a snapshot comes. */
  get lastForwarded(): number {
    return this.#remote.lastRequest;
  }

  get #batches(): readonly ReadBatch[] {
    return this.#gathering === undefined ? this.#asked : [...this.#asked, this.#gathering];
  }

  /** At the end of a turn. */
  flush(): void {
    const batch = this.#gathering;
    if (batch === undefined) return;
    this.#gathering = undefined;
    this.#asked.push(batch);
    if (!batch.goesWithWrites(this.group)) {
      this.#ask(batch);
      return;
    }
    batch.askedMs = this.#host.monotonicMs();
    batch.isDue = batch.reads.some(({ isJoined }) => !isJoined);
  }

  // --- Places among the writes of this node ---

  enter(session: number, sequence: number): boolean {
    this.#entered = this.writes.enter(session, sequence);
    if (this.#entered === undefined) return !this.#stalled.isEmpty;
    this.#mayOvertake = this.#asked.some((batch) => batch.hasLateOvertaken(this.group));
    this.#prefetchPlaced();
    return true;
  }

  beforeCommand(i: number): void {
    if (!this.#stalled.isEmpty) this.#readStalled();
    if (this.#entered !== undefined) this.#readBefore(this.#entered.first + i);
  }

  leave(count: number, isWhole: boolean): void {
    const entered = this.#entered;
    this.#entered = undefined;
    if (entered !== undefined) {
      this.writes.onApplied(entered.first + (isWhole ? entered.count : count) - 1);
      if (this.#open > 0) this.#readBehindWrites();
    }
    if (this.#asked.some((batch) => batch.open === 0)) {
      this.#asked = this.#asked.filter((batch) => batch.open > 0);
    }
  }

  /** A snapshot has replaced the state: what had its place before a write that is in it can't be read any more. */
  onInstalled(replica: GroupReplica): void {
    const { sessions } = replica.machine;
    this.writes.onInstalled((id, sequence) => {
      const session = sessions.origin(id);
      if (session === undefined || sequence > session.lastSequence) return 0;
      // The last batch of a closed session was cut short: its other commands went on in the next.
      const isCut = session.closed && sequence === session.lastSequence;
      return isCut ? (session.replies.get(sequence)?.length ?? 0) : Number.POSITIVE_INFINITY;
    });
    this.#refuseOvertaken();
  }

  /** Writes count as applied, and the reads before them were not carried out at their places. */
  #refuseOvertaken(): void {
    const batches = [...this.#asked];
    for (const batch of batches) {
      for (let i = 0; i < batch.reads.length; i += 1) {
        const isApplied = this.writes.applied > batch.reads[i].place;
        if (isApplied && batch.isOvertaken(i, this.group))
          this.#runner.answer(batch, i, refusalError("unreachable"));
      }
    }
    // Only now: a batch that is done has those behind it tried again.
    for (const batch of batches) this.#forgetIfDone(batch);
  }

  /** There is no replica here any more: what was sent and is committed counts as applied, wherever it is read. */
  onReplicaRetired(): void {
    this.writes.onReplicaRetired();
    this.#stalled.clear();
    this.#refuseOvertaken();
    this.sweep();
  }

  /** The replica lags no more (lagging-replicas.ts). The stale reads that have waited for that go ahead of new ones. */
  onCaughtUp(): void {
    for (const batch of [...this.#asked]) {
      if (batch.guarantee === "stale" && batch.isDue && batch.open > 0) this.#ask(batch);
    }
    if (this.#gathering?.guarantee === "stale") this.flush();
  }

  get #isCaughtUp(): boolean {
    return !this.#host.laggingReplicas.has(this.group);
  }

  /** The first reads that have not come to their places. The writes between them ask for their own keys. */
  #prefetchPlaced(): void {
    const batch = this.#asked.find(({ next, reads }) => next < reads.length);
    const machine = this.#host.applyingReplica(this.group)?.machine;
    if (machine !== undefined) batch?.prefetch(batch.next, machine, this.#spans);
  }

  #readStalled(): void {
    const machine = this.#host.applyingReplica(this.group)?.machine;
    if (machine === undefined) return;
    for (const [batch, i] of this.#stalled.takeReady(machine, this.#host.nowMs())) this.#readNow(batch, i);
  }

  /** All reads that came before that write of this node. */
  #readBefore(write: number): void {
    if (this.#held.length > 0) for (const { batch, i } of this.#held.splice(0)) this.#readNow(batch, i);
    for (const batch of this.#asked) {
      if (this.#mayOvertake) this.#readOvertaken(batch, write);
      while (batch.next < batch.reads.length && batch.reads[batch.next].place < write) {
        const i = batch.next;
        batch.next += 1;
        this.#readNow(batch, i);
      }
    }
  }

  /** Reads put off that would see a later write of their own connection. */
  #readOvertaken(batch: ReadBatch, write: number): void {
    for (const i of [...batch.late]) {
      if (batch.reads[i].place < write && batch.isOvertaken(i, this.group)) this.#readNow(batch, i);
    }
  }

  /** Reads whose own writes are applied now, and which need nothing else. */
  #readBehindWrites(): void {
    const { applied } = this.writes;
    for (const batch of this.#asked) {
      for (let i = batch.next; i < batch.reads.length; i += 1) {
        const { sink, behind, isJoined } = batch.reads[i];
        if (sink === undefined || behind === 0 || behind > applied) continue;
        if (batch.isConfirmed || isJoined) this.#readNow(batch, i);
      }
    }
  }

  /** At the time of the partition, which is that of the write beside it. */
  #readNow(batch: ReadBatch, i: number): void {
    const replica = this.#host.applyingReplica(this.group);
    if (batch.reads[i].sink === undefined || replica === undefined) return;
    if (this.#remote.hasShownTo(batch, i, batch.lastForwarded)) {
      this.#passPlace(batch, i);
      return;
    }
    const obstacle = this.#runner.tryAtPlace(batch, i, replica.machine);
    if (obstacle === "locked") {
      this.#held.push({ batch, i });
      this.#stalled.add(batch, i, this.#runner.args);
    }
    if (obstacle !== undefined) this.#askLater(batch, obstacle);
  }

  /** Another node may have shown the read's connection more than there is at its place. */
  #passPlace(batch: ReadBatch, i: number): void {
    if (batch.isOvertaken(i, this.group)) this.#runner.answer(batch, i, refusalError("unreachable"));
    else {
      this.#held.push({ batch, i });
      this.#askLater(batch, "unreachable");
    }
  }

  /**
   * An entry is applied here. If it has ended a transaction, the reads that have met a lock are tried now: on a busy key the
   * next one is prepared before they could ask again. Not if another node has been asked since: that may show more than is here.
   */
  onApplied(replica: GroupReplica): void {
    const { releases } = replica.machine.transactions;
    if (releases === this.#releases) return;
    this.#releases = releases;
    const last = this.#asked.findLast(
      (batch) =>
        batch.awaitsOnlyLocks &&
        batch.lockedTimes <= PROMPT_TRIES_MAX &&
        batch.lastForwarded === this.lastForwarded,
    );
    // A purge may not be applied here before its own ReadIndex has come.
    if (last !== undefined && !this.#asked.some(({ isPurged }) => isPurged))
      this.#runUpTo(last, replica, last.lastForwarded);
  }

  // --- Reads put off ---

  #readLate(batch: ReadBatch, i: number): void {
    if (!batch.late.delete(i)) return;
    if (batch.reads[i].sink?.isAbandoned === true) {
      this.#runner.answer(batch, i, null);
      this.#forgetIfDone(batch);
      return;
    }
    const replica = this.#host.replica(this.group);
    const isInOrder = batch.guarantee === "stale" || !this.#remote.wasAskedSince(batch, i);
    const isHere = replica !== undefined && !replica.isInstalling && isInOrder;
    if (isHere && this.#runner.tryConfirmed(batch, i, replica.machine, this.#host.nowMs())) {
      this.#forgetIfDone(batch);
      return;
    }
    batch.renewDeadline(i, this.clock.newDeadlineMs());
    // As any other read again, but for its place, which the batch may have passed.
    if (i < batch.next) this.#held.push({ batch, i });
    this.#askLater(batch, isHere ? "locked" : "unreachable");
  }

  // --- Reads by ReadIndex ---

  /** What another node was asked may be lost, with a leader or a connection; answered late, it may show more than the next. */
  onLeaderFound(): void {
    const replica = this.#host.replica(this.group);
    if (replica !== undefined && !replica.isInstalling) this.sweep();
    else this.#remote.askAnewFrom(0);
  }

  /** From time to time: deadlines, and confirmations that never came. */
  sweep(): void {
    const nowMs = this.#host.monotonicMs();
    const isLost = this.#host.isLost(this.group);
    for (const batch of [...this.#asked]) {
      const isRefused = isLost && batch.guarantee !== "stale";
      // Nothing is missing for what was put off: it neither fails nor is asked for again.
      if (batch.late.size === batch.open) continue;
      if (isRefused || this.clock.isOver(batch.deadlineMs)) this.#expire(batch, refusalError(batch.refusal));
      else if (nowMs - batch.askedMs > ASK_AGAIN_MS) this.#ask(batch);
    }
  }

  /** Another node has carried out the reads of `request`, or the first of them; without replies: it could not. */
  onRemoteResult(from: NodeId, request: number, replies: readonly Reply[] | undefined): void {
    this.#remote.onResult(from, request, replies);
  }

  /** The node that was sent `request` says that a lock may be in its way. */
  onStillLocked(request: number): void {
    this.clock.noteLastingLock();
    this.#remote.onStillLocked(request);
  }

  /** All at once, in order: repeats one by one would each be behind a newer request, whose answer could not be taken either. */
  #askAgainFrom(first: number): void {
    for (const batch of this.#asked.slice(first)) {
      batch.forwarded?.supersede();
      batch.isAwaited = false;
      if (batch.open > 0) this.#ask(batch);
    }
  }

  // --- When other partitions have taken over from this one (docs/adr/0024) ---

  beginHandover(): void {
    this.#isLeaving = true;
  }

  /**
   * Whether each read has been carried out that has its place before a write which was: elsewhere it would show that.
   * `firstLeft`: the first write that was not.
   */
  hasLeft(firstLeft: number): boolean {
    return this.#asked.every((batch) => batch.hasLeftBefore(firstLeft, this.group));
  }

  /** What is not answered: it is this reader's no more. */
  takeRest(): MovedCommand[] {
    const rest = this.#batches.flatMap((batch) => batch.takeRest(this.#runner.args));
    this.#open -= rest.length;
    this.#gathering = undefined;
    this.#asked = [];
    this.#held = [];
    this.#stalled.clear();
    return rest;
  }

  /** All of that is answered: whoever waits for it goes on. */
  end(): void {
    this.writes.end();
  }

  /** Everything unanswered is answered. */
  close(refusal: MinikeyError): void {
    this.#runner.kept.answerAll();
    if (this.#gathering !== undefined) this.#asked.push(this.#gathering);
    this.#gathering = undefined;
    for (const batch of [...this.#asked]) {
      batch.late.clear();
      batch.isAwaited = false;
      this.#expire(batch, refusal);
    }
  }

  #ask(batch: ReadBatch): void {
    batch.isConfirmed = false;
    batch.askedMs = this.#host.monotonicMs();
    const replica = this.#host.replica(this.group);
    if (replica === undefined || replica.isInstalling) {
      const sending = this.#remote.ask(batch);
      if (sending !== "sent" && batch.open > 0) this.#askLater(batch, sending);
      return;
    }
    if (this.hasForwarded) {
      this.#recallWith(batch);
      return;
    }
    if (batch.guarantee === "stale") {
      if (this.#isCaughtUp) this.#run(batch, replica, this.lastForwarded);
      return;
    }
    const { lastForwarded } = this;
    replica.awaitReadable((confirmed) => {
      if (batch.open === 0) return;
      if (confirmed && !this.#remote.hasShownSince(lastForwarded))
        this.#runUpTo(batch, replica, lastForwarded);
      else this.#askLater(batch, "unreachable");
    });
  }

  /** An answer that is on its way may show more, or less, than what is read here from now on: all are asked here, in order. */
  #recallWith(batch: ReadBatch): void {
    const batches = this.#asked.filter((each) => each === batch || each.forwarded !== undefined);
    for (const each of batches) each.forwarded = undefined;
    for (const each of batches) if (each.open > 0) this.#ask(each);
  }

  /**
   * What came before a batch is confirmed with it, and goes first: a read whose own confirmation was lost would show
   * more than the later ones of its connection. So would a stale one that waits for a new replica.
   * `lastForwarded`: as it was when the confirmation was asked for.
   */
  #runUpTo(batch: ReadBatch, replica: GroupReplica, lastForwarded: number): void {
    if (this.#asked[0] !== batch) {
      for (const earlier of this.#asked.slice(0, this.#asked.indexOf(batch))) {
        if (earlier.isDue && (earlier.guarantee !== "stale" || !this.#isCaughtUp))
          this.#run(earlier, replica, lastForwarded);
        else earlier.noteConfirmedAfter(lastForwarded);
      }
    }
    this.#run(batch, replica, lastForwarded);
  }

  #askLater(batch: ReadBatch, refusal: Refusal): void {
    batch.isDue = true;
    batch.refusal = refusal;
    let retryMs = RETRY_MS;
    if (refusal === "locked") {
      // As a rule the transaction is over, and this replica has only to hear of it: asking tells.
      retryMs = Math.min(2 ** batch.lockedTimes - 1, RETRY_MS);
      batch.lockedTimes += 1;
      this.clock.noteLock((batch.lockedSinceMs ??= this.clock.nowMs()));
    }
    batch.askedMs = this.#host.monotonicMs() - ASK_AGAIN_MS + retryMs;
    this.#host.wakeReaderAfter(this, retryMs + 1);
  }

  #run(batch: ReadBatch, replica: GroupReplica, lastForwarded: number): void {
    const { machine } = replica;
    const { replyBudget } = this.#host;
    batch.isConfirmed = true;
    batch.noteConfirmedAfter(lastForwarded);
    batch.isDue = false;
    // After a purge the partition's own time is as late as the leader's.
    const nowMs = batch.isPurged ? machine.timeMs : this.#host.nowMs();
    batch.isPurged = false;
    let isBlocked = false;
    for (let i = 0; i < batch.reads.length; i += 1) {
      if (i % PREFETCH_KEYS_MAX === 0) batch.prefetch(i, machine, this.#spans);
      // One that is to see a write waits for that: it is carried out here soon.
      if (batch.reads[i].sink === undefined || !this.writes.isSettled(batch.reads[i].behind)) continue;
      if (!replyBudget.mayRead(batch.ownerOf(i))) this.#runner.putOff(batch, i);
      else if (!this.#runner.tryConfirmed(batch, i, machine, nowMs)) {
        isBlocked = true;
        this.#stalled.add(batch, i, this.#runner.args);
      }
    }
    if (isBlocked) this.#askLater(batch, batch.purging?.size ? "unreachable" : "locked");
    else this.#forgetIfDone(batch);
  }

  /** Answers whatever waits for more than its turn. */
  #expire(batch: ReadBatch, error: MinikeyError): void {
    for (let i = 0; i < batch.reads.length; i += 1) {
      if (!batch.late.has(i)) this.#runner.answer(batch, i, error);
    }
    this.#forgetIfDone(batch);
  }

  #forgetIfDone(batch: ReadBatch): void {
    if (batch.open > 0) return;
    this.#stalled.forget(batch);
    const at = this.#asked.indexOf(batch);
    if (at < 0) return;
    this.#asked.splice(at, 1);
    if (batch.isAwaited) this.#askAgainFrom(at);
  }
}
