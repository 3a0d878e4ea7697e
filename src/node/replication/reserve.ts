/**
 * Which peer a busy node keeps in reserve in the groups that it leads (raft/reserve.ts, docs/adr/0043). A round costs both sides
 * a message each way, and the follower a write of its log, however little it carries. The reserve has one round a period.
 *
 * ```
 *   the faster follower   ▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏
 *   the one in reserve    ▏         ▏         ▏▏▏▏▏▏▏▏▏▏▏         ▏
 *                         ◀ period ▶           ◀  race  ▶
 * ```
 *
 * - Only a node that is short of processor time keeps a reserve. One that mostly waits asks both followers, which hides
 *   the pauses of either. So a reserve that makes the node wait ends by that.
 * - A race is a period with nobody in reserve. The peer that loses it in most groups is the next reserve.
 * - A group does without the reserve only if the other follower was ahead in the period before. When that one stalls, the
 *   reserve answers first at the period's end, and a race follows.
 * - Races also come from time to time: soon after the reserve has changed, since a pause may have decided that.
 * - A peer whose own clients ask needs its replicas up to date, and is no reserve.
 */
import type { Message } from "../../codec/raft-types.js";
import { META_GROUP, memberNumberOf, type NodeId, type ReplicaId } from "../../core/ids.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import { NOBODY } from "../../raft/configuration.js";
import type { GroupReplica } from "./group-replica.js";

/** How long messages to the reserve are put off. */
export const RESERVE_PERIOD_MS = 20;
/** Between two races: twice as many each time that the same peer loses. */
const PERIODS_MIN = 8;
const PERIODS_MAX = 64;
/** A node is busy that has worked for so much of about the last `MEASURED_MS`. */
const BUSY_SHARE_MIN = 0.6;
const MEASURED_MS = 100;
/** A peer that has asked is expected to ask again for so long. */
const ASKING_MS = 1_000;

export interface ReserveHost {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  /** As `NodeParts` has it. */
  idleMs(): number;
  /** Of one group's log. */
  heldBytesMax(): number;
  nodeOfMember(memberNumber: number): NodeId | undefined;
}

/** The follower that was behind the other in a group. */
type Laggard = readonly [GroupReplica, ReplicaId];

export class Reserve {
  readonly #host: ReserveHost;
  /** At the latest write, and at the latest read, of this period. */
  readonly #behindAtWrite = new Map<GroupReplica, ReplicaId>();
  readonly #behindAtRead = new Map<GroupReplica, ReplicaId>();
  readonly #askedMs = new Map<NodeId, number>();
  /** Has lost the last race. */
  #peer: NodeId | undefined;
  /** Where that peer is in reserve now; empty in a race. */
  #kept: readonly Laggard[] = [];
  #periods = PERIODS_MIN;
  #periodsLeft = 0;
  #busyShare = 0;
  #measured = { atMs: 0, idleMs: 0 };
  #cancelPeriod: CancelTimer | undefined;

  constructor(host: ReserveHost) {
    this.#host = host;
  }

  /** Before the message is stepped. */
  onMessage(group: GroupReplica, message: Message): void {
    const laggard = group.core.laggardBehind(message);
    // Everyone goes by the map, and it is seldom written.
    if (laggard === NOBODY || group.id === META_GROUP) return;
    (message.type === "append-response" ? this.#behindAtWrite : this.#behindAtRead).set(group, laggard);
  }

  /** The peer passes on a write of its clients, or asks where it may read. */
  onAsked(peer: NodeId): void {
    this.#askedMs.set(peer, this.#host.clock.monotonicMs());
    if (peer === this.#peer) this.#release();
  }

  tick(): void {
    if (this.#cancelPeriod === undefined) this.#beginPeriod();
  }

  /** No tick follows. */
  stop(): void {
    this.#cancelPeriod?.();
    this.#release();
  }

  #beginPeriod(): void {
    const wasRace = this.#kept.length === 0;
    this.#release();
    this.#cancelPeriod = undefined;
    const hasRounds = this.#behindAtWrite.size + this.#behindAtRead.size > 0;
    if (this.#measureBusyShare() >= BUSY_SHARE_MIN && hasRounds) {
      this.#cancelPeriod = this.#host.clock.after(RESERVE_PERIOD_MS, () => this.#beginPeriod());
      const laggards = this.#laggardsByPeer();
      if (wasRace) this.#choose(laggards);
      if (this.#peer !== undefined && this.#periodsLeft > 0) this.#keep(laggards.get(this.#peer) ?? []);
    }
    this.#behindAtWrite.clear();
    this.#behindAtRead.clear();
  }

  #measureBusyShare(): number {
    const before = this.#measured;
    const now = { atMs: this.#host.clock.monotonicMs(), idleMs: this.#host.idleMs() };
    this.#measured = now;
    const passedMs = now.atMs - before.atMs;
    const busyMs = passedMs - (now.idleMs - before.idleMs);
    this.#busyShare += (busyMs - this.#busyShare * passedMs) / Math.max(passedMs, MEASURED_MS);
    return this.#busyShare;
  }

  #laggardsByPeer(): ReadonlyMap<NodeId, readonly Laggard[]> {
    const byPeer = new Map<NodeId, Laggard[]>();
    // Writes say more: a follower whose disk is slow confirms reads as fast as ever.
    for (const laggard of new Map([...this.#behindAtRead, ...this.#behindAtWrite])) {
      const peer = this.#host.nodeOfMember(memberNumberOf(laggard[1]));
      if (peer === undefined || this.#isAsking(peer)) continue;
      const known = byPeer.get(peer);
      if (known === undefined) byPeer.set(peer, [laggard]);
      else known.push(laggard);
    }
    return byPeer;
  }

  #isAsking(peer: NodeId): boolean {
    return this.#measured.atMs - (this.#askedMs.get(peer) ?? Number.NEGATIVE_INFINITY) < ASKING_MS;
  }

  #choose(laggards: ReadonlyMap<NodeId, readonly Laggard[]>): void {
    const [loser] = [...laggards].toSorted(([, a], [, b]) => b.length - a.length).at(0) ?? [];
    this.#periods = loser === this.#peer ? Math.min(2 * this.#periods, PERIODS_MAX) : PERIODS_MIN;
    this.#periodsLeft = this.#periods;
    this.#peer = loser;
  }

  #keep(laggards: readonly Laggard[]): void {
    this.#periodsLeft -= 1;
    this.#kept = laggards;
    const heldBytesMax = this.#host.heldBytesMax();
    for (const [group, replica] of laggards) group.core.keepInReserve(replica, heldBytesMax);
  }

  #release(): void {
    for (const [group] of this.#kept) group.releaseReserve();
    this.#kept = [];
  }
}
