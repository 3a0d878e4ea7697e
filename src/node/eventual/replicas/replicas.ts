/** All replicas of eventual partitions on a node: wakes those with something to do, once a turn, and keeps them small. */

import { HybridClock } from "../../../core/hybrid-clock.js";
import type { GroupId, ReplicaId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import { type Preloader } from "../../../ports/preloader.js";
import type { WriteAheadLog } from "../../../storage/log/types.js";
import type { BackgroundWork } from "../../pacing/background-work.js";
import { type Preloading, StepReads } from "../../preloading/step-reads.js";
import type { EventSink } from "../../protocol/event-sink.js";
import type { StorageLag } from "../../replication/checkpoints.js";
import { LogPace } from "./log-pace.js";
import { MergePace } from "./merge-pace.js";
import { EventualReplica, type OpenOptions, type ReplicaEvents, type ReplicaHost } from "./replica.js";

export interface ReplicasParts {
  readonly clock: Clock;
  readonly background: BackgroundWork;
  readonly log: WriteAheadLog;
  readonly events: ReplicaEvents;
  readonly notifications?: EventSink;
  readonly preloader?: Preloader | undefined;
  /** Own writes that a replica remembers for those that are away. */
  readonly hintsMax: number;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
  /** A majority of the cluster's clocks is in it. */
  isTimeSure(): boolean;
  /** Whether the group is still to have this replica. */
  isCurrent(group: GroupId, replica: ReplicaId): boolean;
  /** Others take over from the group's partition, and are filled from it. */
  isCopied(group: GroupId): boolean;
  /** The partitions are there that the group's takes over from. */
  isSplitOff(group: GroupId): boolean;
  storageLag(): StorageLag;
  /** Little is written on this node. */
  isCalm(): boolean;
  /** Something is to be done at the end of this turn. */
  scheduleTurn(): void;
}

const EXPIRED_AT_ONCE = 128;

export class EventualReplicas implements ReplicaHost {
  readonly log: WriteAheadLog;
  readonly stamps = new HybridClock();
  readonly events: ReplicaEvents;
  readonly notifications: EventSink | undefined;
  readonly hintsMax: number;
  readonly merges: MergePace;
  readonly preloading: Preloading | undefined;
  /** Removed by this process from its own replicas, because their time had come. */
  expiredKeys = 0;
  readonly #parts: ReplicasParts;
  readonly #replicas = new Map<GroupId, EventualReplica>();
  readonly #pace: LogPace;
  #awake: EventualReplica[] = [];
  readonly #expiryReads = new WeakMap<EventualReplica, StepReads>();
  #isStopped = false;

  constructor(parts: ReplicasParts) {
    this.#parts = parts;
    this.log = parts.log;
    this.events = parts.events;
    this.notifications = parts.notifications;
    this.preloading = parts.preloader && { preloader: parts.preloader, clock: parts.clock };
    this.hintsMax = parts.hintsMax;
    this.#pace = new LogPace(parts.clock, () => parts.log.flush());
    this.merges = new MergePace(parts.background);
    parts.log.gatherFrom((isWriting) => {
      if (isWriting || !this.#pace.mustWait()) this.flush();
    });
  }

  get(group: GroupId): EventualReplica | undefined {
    return this.#replicas.get(group);
  }

  all(): IterableIterator<EventualReplica> {
    return this.#replicas.values();
  }

  /** No command waits, and nothing is on its way to the disk. */
  get isIdle(): boolean {
    for (const replica of this.#replicas.values()) if (!replica.isIdle) return false;
    return true;
  }

  open(options: OpenOptions): EventualReplica {
    const replica = new EventualReplica(options, this);
    this.#replicas.set(replica.group, replica);
    return replica;
  }

  /** The keyspace was dropped. */
  async remove(group: GroupId): Promise<void> {
    const replica = this.#replicas.get(group);
    this.#replicas.delete(group);
    await replica?.close();
  }

  /** Every replica that has something for the log hands it over. */
  flush(): void {
    this.merges.admit();
    const awake = this.#awake;
    if (awake.length === 0) return;
    this.#awake = [];
    for (const replica of awake) {
      replica.isAwake = false;
      replica.flush();
    }
    this.#pace.onGiven(this.#parts.isCalm());
  }

  /** From time to time: what has expired loses its value, and what nobody needs any more goes. */
  sweep(): void {
    if (this.#parts.isTimeSure()) this.stamps.letGo(this.#parts.nowMs());
    for (const replica of this.#replicas.values()) {
      const { state } = replica;
      if (state.hasExpiries || state.hints.hasExcess) this.#tidySoon(replica);
      // There is nothing to take over from any more: the others fill it.
      if (replica.isFilling && !this.#parts.isSplitOff(replica.group)) replica.isFilling = false;
    }
  }

  #tidySoon(replica: EventualReplica): void {
    this.#parts.background.add(() => this.#tidy(replica), replica);
  }

  #tidy(replica: EventualReplica): void {
    if (this.#isStopped || this.get(replica.group) !== replica) return;
    const { state } = replica;
    // A node that has heard of nobody may be hours off: it hides what it takes for expired, and keeps it.
    const mayExpireMore = this.isTimeSure() && this.#expireSome(replica);
    state.hints.dropExcess();
    if ((mayExpireMore || state.hints.hasExcess) && this.storageLag() === "none") this.#tidySoon(replica);
  }

  /** Returns whether it could go on at once. */
  #expireSome(replica: EventualReplica): boolean {
    const { state } = replica;
    const nowMs = this.nowMs();
    const reads =
      this.#expiryReads.get(replica) ?? new StepReads(replica, "expiry", () => this.#tidySoon(replica));
    this.#expiryReads.set(replica, reads);
    const countMax = reads.admit(EXPIRED_AT_ONCE, (count) => state.expiredKeys(nowMs, count));
    if (countMax === 0) return false;
    const { count, mayBeMore } = state.expire(nowMs, countMax);
    if (mayBeMore && count < countMax) reads.noteFull(count);
    this.expiredKeys += count;
    return mayBeMore;
  }

  onCheckpointed(): void {
    for (const replica of this.#replicas.values()) replica.onCheckpointed();
  }

  /** No more sweeps come: what the last has begun is left. */
  stop(): void {
    this.#isStopped = true;
  }

  async close(): Promise<void> {
    this.stop();
    for (const replica of this.#replicas.values()) await replica.close();
  }

  nowMs(): number {
    return this.#parts.nowMs();
  }

  isTimeSure(): boolean {
    return this.#parts.isTimeSure();
  }

  isCurrent(group: GroupId, replica: ReplicaId): boolean {
    return this.#parts.isCurrent(group, replica);
  }

  isCopied(group: GroupId): boolean {
    return this.#parts.isCopied(group);
  }

  storageLag(): StorageLag {
    return this.#parts.storageLag();
  }

  wake(replica: EventualReplica): void {
    if (replica.isAwake) return;
    replica.isAwake = true;
    this.#awake.push(replica);
    this.#parts.scheduleTurn();
  }
}
