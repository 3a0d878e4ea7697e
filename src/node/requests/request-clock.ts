/**
 * The clock by which requests to one partition run out of time. Where the partition has its majority and is only busy, its
 * clients are to see a pause and no errors:
 *
 * - The clock stands while the partition elects a leader (leaderless-groups.ts), or its first (cluster/new-partitions.ts).
 * - The clock goes slowly while the replica here works off committed entries (docs/adr/0041), batches spend their budgets
 *   (docs/adr/0049), or a connection of the leader is congested (docs/adr/0051). Without a replica here, the leader tells of
 *   the first (busy-notes.ts); for one that does not, a write of many arguments that is under way stands for it.
 * - Requests wait longer while a transaction's lock stays in the way: those of a slow one outlast a request's time
 *   (docs/adr/0039). That holds for all of the partition, since writes of other keys, and reads behind these, wait with them.
 *   A transaction keeps its locks while another of its partitions elects, so such an election is waited for, too (deadlines.ts).
 */
import { type GroupId, keyspaceOf } from "../../core/ids.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { Deadlines } from "./deadlines.js";
import { type Lulls, STARVING_MS } from "./lulls.js";
import { ABANDONED_AFTER_MS } from "./transactions/abandoned-transactions.js";

export interface RequestClockHost {
  readonly lulls: Pick<Lulls, "onLockMet">;
  readonly deadlines: Pick<Deadlines, "isOver">;
  readonly requestTimeoutMs: number;
  monotonicMs(): number;
  /** The group has yet to elect a leader, though a majority of its nodes is there. */
  isElecting(group: GroupId): boolean;
  isCongested(group: GroupId): boolean;
  /** The replica here, if it applies what is written to the group. */
  applyingReplica(group: GroupId): Pick<GroupReplica, "backlogMs"> | undefined;
}

/** A server's 2.5 s become 30. */
const SLOWDOWN = 12;
/** After a sign that the partition is busy, the next is expected within this time. */
const BUSY_MS = 500;
/** For the commit that follows a slow transaction's locks. */
const COMMIT_MS = 1_000;

/** The time of a request that locks keep out. */
export const lockedTimeoutMs = (requestTimeoutMs: number): number =>
  Math.max(requestTimeoutMs, ABANDONED_AFTER_MS + COMMIT_MS);

export class RequestClock {
  readonly #group: GroupId;
  readonly #host: RequestClockHost;
  /** As seen last. A new replica counts from 0. */
  #backlogMs = 0;
  #lagMs = 0;
  /** By the node's clock. */
  #readMs: number;
  #busyUntilMs = 0;
  /** A request's time after a lasting lock was last met: who has waited for it has that long to end. */
  #lockedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(group: GroupId, host: RequestClockHost) {
    this.#group = group;
    this.#host = host;
    this.#readMs = host.monotonicMs();
  }

  nowMs(): number {
    const backlogMs = this.#host.applyingReplica(this.#group)?.backlogMs ?? this.#backlogMs;
    const nowMs = this.#host.monotonicMs();
    const busyUntilMs = this.#host.isCongested(this.#group) ? nowMs : Math.min(nowMs, this.#busyUntilMs);
    const busyMs = Math.max(0, backlogMs - this.#backlogMs, busyUntilMs - this.#readMs);
    if (this.#host.isElecting(this.#group)) this.#lagMs += nowMs - this.#readMs;
    else this.#lagMs += busyMs * (1 - 1 / SLOWDOWN);
    this.#backlogMs = backlogMs;
    this.#readMs = nowMs;
    return nowMs - this.#lagMs;
  }

  /** Of a request that begins now. */
  newDeadlineMs(): number {
    return this.nowMs() + this.#host.requestTimeoutMs;
  }

  /** A batch has spent its budget, a long write or its long result is under way, or the leader has a backlog. */
  noteBusy(): void {
    this.nowMs();
    this.#busyUntilMs = this.#readMs + BUSY_MS;
  }

  /** Locks have kept a request out from then on, by this clock, and do again. */
  noteLock(sinceMs: number): void {
    const waitedMs = this.nowMs() - sinceMs;
    if (waitedMs < STARVING_MS) return;
    this.noteLastingLock();
    this.#host.lulls.onLockMet(keyspaceOf(this.#group), waitedMs);
  }

  noteLastingLock(): void {
    this.#lockedUntilMs = this.newDeadlineMs();
  }

  get hasLastingLock(): boolean {
    return this.nowMs() < this.#lockedUntilMs;
  }

  isOver(deadlineMs: number): boolean {
    const lateMs = this.nowMs() - deadlineMs;
    if (lateMs < 0) return false;
    if (!this.hasLastingLock) return true;
    const { deadlines, requestTimeoutMs } = this.#host;
    const leftMs = lockedTimeoutMs(requestTimeoutMs) - requestTimeoutMs - lateMs;
    return leftMs <= 0 && deadlines.isOver(keyspaceOf(this.#group), this.#host.monotonicMs() + leftMs);
  }
}

/** A command has a millisecond more than a request's time for so many writes: 20 s for the most that a client can send. */
const WRITES_A_MS = 25;

/** Of a command over partitions that writes so many keys. */
export const writesTimeoutMs = (requestTimeoutMs: number, writes: number): number =>
  requestTimeoutMs + Math.floor(writes / WRITES_A_MS);
