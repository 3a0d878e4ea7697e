/**
 * How long commands wait for replicas that cannot be reached just now: as long as something has changed a moment ago.
 * A connection is being opened again, a node that has come back is still to say what it has, a keyspace was made. What
 * has lasted for longer is not waited for, unless replicas are moving to other nodes.
 */
import type { GroupId, NodeId } from "../../../core/ids.js";
import type { EventualHost } from "../parts.js";

const RETRY_WINDOW_MS = 1_000;
const RETRY_MS = 20;
/** Of all writes that wait for this node's disk. */
const DISK_WAITING_BYTES_MAX = 64 * 1024 * 1024;

type RetryQueueHost = Pick<EventualHost, "clock" | "epoch" | "holdersOf" | "isMoving" | "predecessorsOf">;

export class RetryQueue {
  readonly #host: RetryQueueHost;
  /** When each other node was lost or found last. */
  readonly #turnedMs = new Map<NodeId, number>();
  /** Of the cluster map, and since when this node has had it. */
  #epoch = -1;
  #mapSinceMs = 0;
  #waiting: { readonly group: GroupId; readonly retry: () => void }[] = [];
  /** Commands that wait for the group. */
  readonly #waitingFor = new Map<GroupId, number>();
  #diskWaitingBytes = 0;
  #isClosed = false;

  constructor(host: RetryQueueHost) {
    this.#host = host;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Some command waits for the group, or for one that it has taken over from: a write that comes now must not overtake it. */
  isWaiting(group: GroupId): boolean {
    if (this.#waiting.length === 0) return false;
    const isAwaited = (one: GroupId) => this.#waitingFor.has(one);
    return isAwaited(group) || this.#host.predecessorsOf(group).some(isAwaited);
  }

  /** The node can be reached from now on, or no longer. */
  onTurned(node: NodeId): void {
    this.#turnedMs.set(node, this.#host.clock.monotonicMs());
  }

  /** Notices that the cluster map is another: from time to time, so that it is known since when. */
  followMap(): void {
    const epoch = this.#host.epoch();
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#mapSinceMs = this.#host.clock.monotonicMs();
  }

  /**
   * The partition has too few replicas: true when `retry` is called in a moment, which may then call this again; false
   * when the command is to be refused. Commands try again in the order in which they came.
   */
  wait(group: GroupId, deadlineMs: number, retry: () => void): boolean {
    const isPassing = this.hasJustChanged(group) || this.#host.isMoving(group);
    return isPassing && this.waitForRoom(group, deadlineMs, retry);
  }

  /** Whether the partition may have got or lost a replica a moment ago. */
  hasJustChanged(group: GroupId): boolean {
    return this.#host.clock.monotonicMs() - this.#changedMs(group) <= RETRY_WINDOW_MS;
  }

  /** As `wait`, for replicas that can be reached and have too much to do. */
  waitForRoom(group: GroupId, deadlineMs: number, retry: () => void): boolean {
    if (this.#isClosed || this.#host.clock.monotonicMs() + RETRY_MS > deadlineMs) return false;
    this.#add(group, retry);
    return true;
  }

  /** The same for a write of `sizeBytes` that the replica here has no room for. */
  waitForDisk(group: GroupId, deadlineMs: number, sizeBytes: number, retry: () => void): boolean {
    if (this.#diskWaitingBytes >= DISK_WAITING_BYTES_MAX || !this.waitForRoom(group, deadlineMs, retry))
      return false;
    this.#diskWaitingBytes += sizeBytes;
    return true;
  }

  /**
   * Waits for no replicas, only for those commands that wait already: `retry` is called after theirs. False when nobody
   * waits.
   */
  follow(group: GroupId, retry: () => void): boolean {
    if (!this.isWaiting(group)) return false;
    this.#add(group, retry);
    return true;
  }

  /** Whoever waits tries for the last time. */
  close(): void {
    this.#isClosed = true;
    this.#retry();
  }

  /** When something changed last by which the partition may have got or lost a replica. */
  #changedMs(group: GroupId): number {
    this.followMap();
    const turnedMs = this.#host.holdersOf(group).map((node) => this.#turnedMs.get(node) ?? 0);
    return Math.max(this.#mapSinceMs, ...turnedMs);
  }

  #add(group: GroupId, retry: () => void): void {
    this.#waitingFor.set(group, (this.#waitingFor.get(group) ?? 0) + 1);
    if (this.#waiting.push({ group, retry }) === 1) this.#host.clock.after(RETRY_MS, () => this.#retry());
  }

  #retry(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingFor.clear();
    this.#diskWaitingBytes = 0;
    for (const { retry } of waiting) retry();
  }
}
