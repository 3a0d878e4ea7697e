/**
 * The links of all of a node's replicas of eventual partitions to the others of their partitions: frames in and out,
 * who is up, who takes part, and what is bounded for the whole node.
 */

import { ByteReader } from "../../../codec/byte-reader.js";
import type { Bytes } from "../../../core/bytes.js";
import {
  type GroupId,
  type KeyspaceId,
  keyspaceOf,
  memberNumberOf,
  type NodeId,
  type ReplicaId,
} from "../../../core/ids.js";
import type { Membership } from "../../../eventual/membership.js";
import { decodeSync, encodeSync, type Standing, type SyncMessage } from "../../../eventual/sync-message.js";
import { LAST_NUMBER } from "../../../eventual/version-vector.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Random } from "../../../ports/random.js";
import type { Transport } from "../../../ports/transport.js";
import type { Congestion } from "../../cluster/congestion.js";
import type { BackgroundWork, Step } from "../../pacing/background-work.js";
import { BulkGate } from "../../pacing/bulk-gate.js";
import type { EventualLevel } from "../../protocol/levels.js";
import { encodeEventualFrame } from "../../protocol/peer-frames.js";
import type { CopiesDone } from "../copies.js";
import type { Copies } from "../parts.js";
import { FlushTimer } from "./flush-timer.js";
import { PartitionLinks } from "./partition-links.js";
import type { LinkedReplica, LinkHost, Peers } from "./partition-parts.js";

/** What is bounded or timed for the whole node. */
export interface LinkLimits {
  /** Writes remembered for replicas that are away, of all partitions: how many, and bytes of their keys in stores. */
  readonly hintsMax: number;
  readonly hintBytesMax: number;
  /** Comparisons of trees begun, and answered, at a time. */
  readonly sessionsMax: number;
  /** Each replica compares trees with another so often, though nothing seems to be amiss. */
  readonly repairIntervalMs: number;
  /** Own writes in a tenth of a second: with more, they are sent together and no longer as they come. */
  readonly calmWritesMax: number;
}

export const LINK_LIMITS: LinkLimits = {
  hintsMax: 1_000_000,
  hintBytesMax: 64 * 1024 * 1024,
  sessionsMax: 4,
  repairIntervalMs: 10 * 60_000,
  calmWritesMax: 500,
};

export interface LinksParts {
  readonly clock: Clock;
  readonly background: BackgroundWork;
  readonly congestion: Pick<Congestion, "graceMs">;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: Transport;
  readonly limits: LinkLimits;
  readonly bulkRoundBytes?: number | undefined;
  replica(group: GroupId): LinkedReplica | undefined;
  replicas(): Iterable<LinkedReplica>;
  /** As the map says now; undefined when the group's keyspace is not there. */
  membersOf(group: GroupId): Membership | undefined;
  /** Of the map that this comes from. */
  epoch(): number;
  /** As that map says. */
  isRebalanceFast(): boolean;
  /** Calls `run` once that map is on this node's disk. */
  whenMapIsRecorded(run: () => void): void;
  /** The node of a member, whatever disk it has. */
  nodeOf(replica: ReplicaId): NodeId | undefined;
  /** Something is to be done at the end of this turn. */
  scheduleTurn(): void;
}

/** What comparisons of trees came to. */
export interface ComparisonCounts {
  readonly compared: number;
  readonly recordsTaken: number;
}

const NO_COUNTS: ComparisonCounts = { compared: 0, recordsTaken: 0 };

export class EventualLinks implements LinkHost, Copies {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly repairIntervalMs: number;
  readonly flushTimer: FlushTimer;
  readonly #parts: LinksParts;
  readonly #ranges: BulkGate;
  readonly #links = new Map<GroupId, PartitionLinks>();
  /** Of replicas that have gone, so that the sums of a keyspace never fall. */
  readonly #former = new Map<KeyspaceId, ComparisonCounts>();
  #awake: PartitionLinks[] = [];
  /** Of the map that was followed last. */
  #epoch = -1;
  #isOlderCopy = false;

  constructor(parts: LinksParts) {
    this.#parts = parts;
    this.#ranges = new BulkGate(parts.transport, parts.bulkRoundBytes);
    this.clock = parts.clock;
    this.random = parts.random;
    this.logger = parts.logger;
    this.repairIntervalMs = parts.limits.repairIntervalMs;
    this.flushTimer = new FlushTimer(parts.clock, parts.limits.calmWritesMax, (group) => this.wake(group));
  }

  /** Undefined when this node has no replica of the group. */
  of(group: GroupId): PartitionLinks | undefined {
    const links = this.#links.get(group);
    const replica = this.#parts.replica(group);
    if (links !== undefined && links.replica === replica) return links;
    if (links !== undefined) this.#end(links);
    return replica === undefined ? undefined : this.#open(replica);
  }

  #open(replica: LinkedReplica): PartitionLinks {
    const links = new PartitionLinks(replica, this);
    this.#links.set(replica.group, links);
    this.#follow(links);
    return links;
  }

  #end(links: PartitionLinks): void {
    const { group } = links.replica;
    links.close();
    this.#links.delete(group);
    const { compared, recordsTaken } = this.former(keyspaceOf(group));
    this.#former.set(keyspaceOf(group), {
      compared: compared + links.trees.compared,
      recordsTaken: recordsTaken + links.trees.recordsTaken,
    });
  }

  #follow(links: PartitionLinks): void {
    const { group, self } = links.replica;
    const membership = this.#parts.membersOf(group);
    // Else it is an old map, or the keyspace has been dropped, or the replica is about to be deleted.
    if (membership?.members.includes(self) === true) links.follow(membership);
  }

  // --- For commands ---

  reachable(group: GroupId): number {
    this.#followMap();
    return this.of(group)?.reachable ?? 0;
  }

  awaitCopies(
    group: GroupId,
    number: number,
    level: EventualLevel,
    deadlineMs: number,
    done: CopiesDone,
  ): void {
    this.#followMap();
    const links = this.of(group);
    if (links === undefined) done(0, this.#parts.membersOf(group)?.counted.length ?? 0);
    else links.awaitCopies(number, level, deadlineMs, done);
  }

  // --- What this node's replicas do ---

  onWritten(replica: LinkedReplica, batch: Bytes, after: number, upTo: number): void {
    this.of(replica.group)?.onWritten(batch, after, upTo);
  }

  // --- What comes from others ---

  /** Throws `MinikeyError` `PROTOCOL` for what no replica would send. */
  onFrame(from: NodeId, group: GroupId, body: Bytes): void {
    const frame = decodeSync(new ByteReader(body, "message of a replica"));
    const links = this.of(group);
    // What was meant for an earlier disk of this node is not for this one; and nobody speaks for others.
    if (links === undefined || frame.to !== links.replica.self) return;
    if (this.#parts.nodeOf(frame.from) !== from) return;
    this.#followMap();
    if ("standing" in frame.message) this.#checkOwnWrites(from, links, frame.message.standing);
    links.onMessage(frame.from, frame.message, body.length);
  }

  /**
   * A vector with more of this replica's writes than it has made shows an older copy of its data. The node goes on all the
   * same: restored from snapshots of their machines, all nodes but one are such, and a rebuild needs a majority.
   */
  #checkOwnWrites(from: NodeId, { replica }: PartitionLinks, { vector }: Standing): void {
    const claimed = vector.get(replica.self);
    // With the last number the other says that this replica is gone.
    if (claimed <= replica.given || claimed >= LAST_NUMBER || this.#isOlderCopy) return;
    this.#isOlderCopy = true;
    this.logger.error(
      "this node's data is an older copy: others will not take its next writes to eventual keyspaces. " +
        "Start it with --rebuild, one node at a time",
      { group: replica.group, peer: from, writesThere: claimed, writesHere: replica.given },
    );
  }

  onUp(node: NodeId): void {
    for (const links of this.#links.values()) {
      for (const other of links.others) if (this.#parts.nodeOf(other) === node) links.onUp(other);
    }
  }

  onDown(node: NodeId): void {
    for (const links of this.#links.values()) {
      for (const other of links.others) if (this.#parts.nodeOf(other) === node) links.onDown(other);
    }
  }

  // --- From time to time ---

  /** At the end of a turn, before the log is written: what is due leaves. */
  flush(): void {
    this.#followMap();
    const awake = this.#awake;
    this.#awake = [];
    for (const links of awake) {
      links.isAwake = false;
      // Of a keyspace that was dropped in this turn nothing is read any more.
      if (this.#parts.replica(links.replica.group) === links.replica) links.flush();
    }
  }

  sweep(): void {
    for (const replica of this.#parts.replicas()) this.of(replica.group);
    this.#followMap();
    for (const [group, links] of this.#links) {
      if (this.#parts.replica(group) !== links.replica) this.of(group);
      else links.sweep(this.#parts.congestion.graceMs());
    }
    this.#boundHints();
  }

  /** No more is waited for: whoever does hears what is known. */
  close(): void {
    for (const links of this.#links.values()) links.close();
    this.#links.clear();
    this.flushTimer.close();
  }

  #followMap(): void {
    const epoch = this.#parts.epoch();
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    for (const links of this.#links.values()) this.#follow(links);
  }

  /** Where there are most of them, the oldest go. */
  #boundHints(): void {
    const { hintsMax, hintBytesMax } = this.#parts.limits;
    let count = 0;
    let bytes = 0;
    for (const { replica } of this.#links.values()) {
      count += replica.state.hints.count;
      bytes += replica.state.hints.storedBytes;
    }
    // A partition gives up what its share of the excess is.
    const excess = Math.max(1 - hintsMax / Math.max(1, count), 1 - hintBytesMax / Math.max(1, bytes));
    if (excess <= 0) return;
    for (const { replica } of this.#links.values()) {
      const { hints } = replica.state;
      hints.forget(hints.from + Math.ceil(hints.count * excess));
    }
  }

  // --- What the links of a partition ask for ---

  send(group: GroupId, from: ReplicaId, to: ReplicaId, message: SyncMessage): number {
    const node = this.#parts.nodeOf(to);
    if (node === undefined) return 0;
    const frame = encodeEventualFrame("sync", group, ...encodeSync(from, to, message));
    if (!this.#parts.transport.send(node, frame)) return 0;
    if (message.type === "records") this.#ranges.onSent(node, message.batch.length);
    return frame.reduce((sum, part) => sum + part.length, 0);
  }

  isLineFree(to: ReplicaId): boolean {
    const node = this.#parts.nodeOf(to);
    return node === undefined || this.#ranges.isOpen(node);
  }

  whenLineIsFree(links: Peers, to: ReplicaId, step: Step): void {
    const node = this.#parts.nodeOf(to);
    if (node !== undefined) this.#ranges.whenOpen(node, step, () => this.inBackground(links, step));
  }

  writesUnderWay(to: ReplicaId): number {
    let count = 0;
    for (const links of this.#links.values()) count += links.writesUnderWayTo(memberNumberOf(to));
    return count;
  }

  isUp(replica: ReplicaId): boolean {
    const node = this.#parts.nodeOf(replica);
    return node !== undefined && this.#parts.transport.isUp(node);
  }

  wake(group: GroupId): void {
    const links = this.#links.get(group);
    if (links === undefined || links.isAwake) return;
    links.isAwake = true;
    this.#awake.push(links);
    this.#parts.scheduleTurn();
  }

  whileOpen(replica: LinkedReplica, delayMs: number, run: () => void): void {
    this.clock.after(delayMs, () => {
      if (this.#parts.replica(replica.group) === replica) run();
    });
  }

  inBackground(links: Peers, step: Step): void {
    const { group } = links.replica;
    this.#parts.background.add(() => {
      if (this.#links.get(group) !== links || this.#parts.replica(group) !== links.replica) return;
      this.#followMap();
      step();
    }, step);
  }

  whenMapIsRecorded(run: () => void): void {
    this.#parts.whenMapIsRecorded(run);
  }

  isRebalanceFast(): boolean {
    return this.#parts.isRebalanceFast();
  }

  mayAsk(): boolean {
    return this.#count((links) => links.trees.isAsking) < this.#parts.limits.sessionsMax;
  }

  mayAnswer(): boolean {
    return this.#count((links) => links.trees.isAnswering) < this.#parts.limits.sessionsMax;
  }

  #count(isMeant: (links: PartitionLinks) => boolean): number {
    let count = 0;
    for (const links of this.#links.values()) if (isMeant(links)) count += 1;
    return count;
  }

  // --- For status ---

  all(): IterableIterator<PartitionLinks> {
    return this.#links.values();
  }

  /** As they are: `of` opens them. */
  known(group: GroupId): PartitionLinks | undefined {
    return this.#links.get(group);
  }

  /** By replicas that this node had since its start, and has no more. */
  former(keyspace: KeyspaceId): ComparisonCounts {
    return this.#former.get(keyspace) ?? NO_COUNTS;
  }
}
