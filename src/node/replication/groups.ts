/**
 * All consensus groups of a node, on one log and one connection a peer: wakes those with something to do,
 * once a turn, and writes what they append together.
 */

import type { Message } from "../../codec/raft-types.js";
import {
  type GroupId,
  type KeyspaceId,
  keyspaceOf,
  type LogIndex,
  META_GROUP,
  memberNumberOf,
  type NodeId,
} from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { type Preloader } from "../../ports/preloader.js";
import type { Transport } from "../../ports/transport.js";
import type { WriteAheadLog } from "../../storage/log/types.js";
import type { BackgroundWork } from "../pacing/background-work.js";
import { TURN_MS, type TurnShare } from "../pacing/turn-share.js";
import type { Expander } from "../partition/compressed-batch.js";
import type { AppliedBatch, BatchPlaces } from "../partition/partition-machine.js";
import { RoundRunner } from "../preloading/round-runner.js";
import type { EventSink } from "../protocol/event-sink.js";
import { encodeRaftFrame } from "../protocol/peer-frames.js";
import { BulkMessages } from "./bulk-messages.js";
import type { ClusterTime } from "./cluster-time.js";
import type { GroupHost, GroupReplica } from "./group-replica.js";
import { HEARTBEAT_TICKS } from "./raft-options.js";
import { Reserve } from "./reserve.js";
import { SharedHeartbeats } from "./shared-heartbeats.js";
import { SnapshotPace } from "./snapshot-pace.js";

/** Of all groups together: a few milliseconds' work, and about 10 MB a second. */
const DROPPED_PAGES_A_TICK = 512;

export interface GroupEvents {
  onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void;
  placesIn(group: GroupId): BatchPlaces | undefined;
  onProgress(group: GroupReplica): void;
  onRoleChange(group: GroupReplica): void;
  onInstalled(group: GroupReplica): void;
  onDiskFailure(error: unknown): void;
  /** Something is to be done at the end of this turn. */
  scheduleTurn(): void;
  nodeOfMember(memberNumber: number): NodeId | undefined;
  /** How many replicas the group is to have. */
  replicasOf(group: GroupId): number;
  /** Whether the cluster has ever lost any: before that, a group that lacks replicas is growing. */
  hasLostReplicas(): boolean;
  isRebalanceFast(): boolean;
  isLogWantedOnDisk(group: GroupReplica): boolean;
}

export interface GroupsParts {
  readonly log: WriteAheadLog;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly transport: Transport;
  readonly compressor: Expander;
  readonly notifications: EventSink;
  readonly background: BackgroundWork;
  readonly preloader?: Preloader | undefined;
  readonly turnMs?: number | undefined;
  readonly bulkRoundBytes?: number | undefined;
  readonly logBytesKept: number;
  readonly idleMs?: (() => number) | undefined;
}

/** So much is worth a message to the follower in reserve. */
const HELD_BYTES_MAX = 128 * 1024;
/** Of what the other follower keeps of a group's log: should it come to lead, the reserve must need no snapshot. */
const HELD_SHARE = 1 / 4;
/** Of what is committed and not applied, in all groups of a turn together: applying so much takes longer than a message about it. */
const TOLD_AT_ONCE_BYTES = 8 * 1024;

export class Groups implements GroupHost {
  readonly log: WriteAheadLog;
  readonly logger: Logger;
  readonly notifications: EventSink;
  readonly expander: Expander;
  readonly preloads: RoundRunner | undefined;
  readonly heartbeats: SharedHeartbeats;
  readonly reserve: Reserve;
  readonly #clock: Clock;
  readonly #time: ClusterTime;
  readonly #transport: Transport;
  readonly #events: GroupEvents;
  readonly #pace: SnapshotPace;
  readonly #bulk: BulkMessages;
  readonly #groups = new Map<GroupId, GroupReplica>();
  readonly #elections = new Map<GroupId, number>();
  readonly #electedMs = new Map<GroupId, number>();
  /** Won by replicas that have gone since: the sum of a keyspace never falls. */
  readonly formerElections = new Map<KeyspaceId, number>();
  readonly #background: BackgroundWork;
  /** After so long, the groups that have yet to advance do so in the next turn: clients and peers are heard in between. */
  readonly #turnMs: number;
  /** In the order in which they were woken. */
  readonly #awake: GroupReplica[] = [];
  /** With a backlog, in the order in which they go on with it. */
  readonly #behind = new Set<GroupReplica>();
  /** They go on once in each round of the event loop, which may have several of the node's turns. */
  #backlogTurn: "none" | "awaited" | "due" = "none";
  readonly #backlogShare: TurnShare;
  #isMuchCommitted = false;
  #ticks = 0;

  constructor(parts: GroupsParts, time: ClusterTime, events: GroupEvents) {
    const { log, logger, clock, transport } = parts;
    this.notifications = parts.notifications;
    this.preloads = parts.preloader && new RoundRunner(parts.preloader, clock);
    this.expander = parts.compressor;
    this.log = log;
    this.logger = logger;
    this.#clock = clock;
    this.#background = parts.background;
    this.#backlogShare = parts.background.newShare();
    this.#turnMs = parts.turnMs ?? TURN_MS;
    this.#time = time;
    this.#transport = transport;
    this.#events = events;
    this.#pace = new SnapshotPace(clock);
    const heldBytesMax = () =>
      Math.min(HELD_BYTES_MAX, (HELD_SHARE * parts.logBytesKept) / this.#groups.size);
    // The reserve may be needed for a majority at any moment.
    this.#bulk = new BulkMessages({ ...parts, smallBytesMax: () => 2 * heldBytesMax() });
    this.reserve = new Reserve({
      clock,
      idleMs: parts.idleMs ?? (() => clock.monotonicMs()),
      heldBytesMax,
      nodeOfMember: (number) => events.nodeOfMember(number),
    });
    this.heartbeats = new SharedHeartbeats({
      transport,
      group: (id) => this.#groups.get(id),
      nodeOfMember: (number) => events.nodeOfMember(number),
    });
  }

  get(id: GroupId): GroupReplica | undefined {
    return this.#groups.get(id);
  }

  /** The replica here, if requests are carried out by it. */
  serving(id: GroupId): GroupReplica | undefined {
    const group = this.#groups.get(id);
    return group?.isServing === true ? group : undefined;
  }

  /** The replica here, if what is written to the group is applied by it: also by one that is about to go. */
  applying(id: GroupId): GroupReplica | undefined {
    const group = this.#groups.get(id);
    return group?.isTold === true ? group : undefined;
  }

  all(): IterableIterator<GroupReplica> {
    return this.#groups.values();
  }

  /** By the replica here, since the node was started. */
  electionsWon(id: GroupId): number {
    return this.#elections.get(id) ?? 0;
  }

  /** Infinite when the replica here has never won an election. */
  sinceElectedMs(id: GroupId): number {
    return this.#clock.monotonicMs() - (this.#electedMs.get(id) ?? Number.NEGATIVE_INFINITY);
  }

  add(group: GroupReplica): void {
    this.#groups.set(group.id, group);
    // All count alike, so that they send their heartbeats in one tick.
    for (let tick = this.#ticks % HEARTBEAT_TICKS; tick > 0; tick -= 1) group.tick();
    this.wake(group);
  }

  remove(id: GroupId): void {
    this.#groups.delete(id);
    this.#bulk.forget(id);
    const keyspace = keyspaceOf(id);
    const won = (this.formerElections.get(keyspace) ?? 0) + this.electionsWon(id);
    this.formerElections.set(keyspace, won);
    this.#elections.delete(id);
    this.#electedMs.delete(id);
  }

  tick(): void {
    this.#ticks += 1;
    const isHeartbeatDue = this.#ticks % HEARTBEAT_TICKS === 0;
    for (const group of this.#groups.values()) group.tick(isHeartbeatDue && this.heartbeats.take(group));
    if (isHeartbeatDue) this.heartbeats.send();
    this.reserve.tick();
    this.#removeDroppedPages();
  }

  #removeDroppedPages(): void {
    let left = DROPPED_PAGES_A_TICK;
    for (const group of this.#groups.values()) left -= group.removeDroppedPages(left);
  }

  /** Lets the groups that have something to do do it. What they append is written together. */
  advance(): void {
    const awake = this.#awake;
    const endMs = this.#clock.monotonicMs() + this.#turnMs;
    this.#sendAhead(endMs);
    let done = 0;
    while (done < awake.length) {
      const group = awake[done++];
      group.isAwake = false;
      if (this.#groups.get(group.id) !== group) continue;
      group.advance(endMs);
      if (group.canApply) this.#behind.add(group);
      this.#events.onProgress(group);
      if (this.#clock.monotonicMs() >= endMs) break;
    }
    awake.splice(0, done);
    if (awake.length > 0) this.#clock.after(0, () => this.#events.scheduleTurn());
    this.log.flush();
    if (this.#backlogTurn === "due") this.#applyBacklogs();
    if (this.#behind.size > 0 && this.#backlogTurn === "none") this.#awaitBacklogTurn();
  }

  /**
   * The disk and the other nodes work while this one applies. Followers that heard of a large commit only with the next
   * entries would apply it before they answer those.
   */
  #sendAhead(endMs: number): void {
    let committedBytes = 0;
    for (const group of this.#awake) if (group.isLeader) committedBytes += group.unappliedBytes;
    this.#isMuchCommitted = committedBytes >= TOLD_AT_ONCE_BYTES;
    for (const group of this.#awake) {
      if (this.#groups.get(group.id) === group) group.sendAhead();
      if (this.#clock.monotonicMs() >= endMs) break;
    }
    this.#isMuchCommitted = false;
    this.log.flush();
    this.#transport.flush();
  }

  #awaitBacklogTurn(): void {
    this.#backlogTurn = "awaited";
    this.#backlogShare.beginWait();
    this.#clock.after(0, () => {
      this.#backlogTurn = "due";
      this.#events.scheduleTurn();
    });
  }

  #applyBacklogs(): void {
    this.#backlogTurn = "none";
    this.#transport.flush();
    const endMs = this.#clock.monotonicMs() + this.#backlogShare.takeMs();
    this.#background.spend(() => this.#applyBacklogsUntil(endMs));
  }

  #applyBacklogsUntil(endMs: number): void {
    for (const group of this.#behind) {
      this.#behind.delete(group);
      if (this.#groups.get(group.id) !== group || !group.hasBacklog) continue;
      group.applyUntil(endMs);
      if (group.canApply) this.#behind.add(group);
      if (this.#clock.monotonicMs() >= endMs) break;
    }
  }

  nowMs(): number {
    return this.#time.nowMs();
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  mayCorrectTime(): boolean {
    return this.#time.mayCorrect;
  }

  wake(group: GroupReplica): void {
    if (group.isAwake) return;
    group.isAwake = true;
    this.#awake.push(group);
    this.#events.scheduleTurn();
  }

  placesIn(group: GroupId): BatchPlaces | undefined {
    return this.#events.placesIn(group);
  }

  sendMessage(group: GroupReplica, message: Message): void {
    const node = this.#events.nodeOfMember(memberNumberOf(message.to));
    if (node === undefined || this.#bulk.take(node, group.id, message)) return;
    // Whoever has changed the map may ask any node next.
    const mayWait = isCommitNews(message) && group.id !== META_GROUP && !this.#isMuchCommitted;
    this.#transport.send(node, encodeRaftFrame(group.id, message), mayWait);
  }

  async awaitSnapshotTurn(...turn: Parameters<GroupHost["awaitSnapshotTurn"]>): Promise<number> {
    return await this.#pace.awaitTurn(...turn);
  }

  sendsSnapshotTo(memberNumber: number): boolean {
    for (const group of this.#groups.values()) if (group.sendsSnapshotTo(memberNumber)) return true;
    return false;
  }

  isLogWantedOnDisk(group: GroupReplica): boolean {
    return this.#events.isLogWantedOnDisk(group);
  }

  isRebalanceFast(): boolean {
    return this.#events.isRebalanceFast();
  }

  hasLostReplicas(): boolean {
    return this.#events.hasLostReplicas();
  }

  replicasOf(group: GroupId): number {
    return this.#events.replicasOf(group);
  }

  onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void {
    this.#events.onApplied(group, batch, index);
  }

  onRoleChange(group: GroupReplica): void {
    if (group.isLeader) {
      this.#elections.set(group.id, this.electionsWon(group.id) + 1);
      this.#electedMs.set(group.id, this.#clock.monotonicMs());
    } else this.#bulk.forget(group.id);
    this.#events.onRoleChange(group);
  }

  onInstalled(group: GroupReplica): void {
    this.#events.onInstalled(group);
  }

  onDiskFailure(error: unknown): void {
    this.#events.onDiskFailure(error);
  }
}

/**
 * Says no more than what is committed. Whoever waits for that is sent something else as well: the replies to its batch, or
 * the index at which it may read.
 */
function isCommitNews(message: Message): boolean {
  return message.type === "append" && message.entries.length === 0 && message.commit > 0;
}
