/**
 * Which peer a busy node keeps in reserve in the groups that it leads (raft/reserve.ts, docs/adr/0043). A round costs a follower
 * a wake-up, a write of its log and a message, however little it carries. The one in reserve pays that once a period.
 *
 * ```
 *   the faster follower   ▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏▏
 *   the one in reserve    ▏         ▏         ▏▏▏▏▏▏▏▏▏▏▏         ▏
 *                         ◀ period ▶           ◀  race  ▶
 * ```
 *
 * - A race is a period with nobody in reserve. The peer that loses it in most groups is the next reserve.
 * - It is so in the groups where it was the slower one in the period before. When the other follower stalls, the reserve answers
 *   first at the period's end, and a race follows.
 * - One follows after a second, too: the other may only have become slower.
 * - A peer whose own clients ask needs its replicas up to date, and is no reserve.
 */
import type { Message } from "../../codec/raft-types.js";
import { META_GROUP, memberNumberOf, type NodeId, type ReplicaId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { NOBODY } from "../../raft/configuration.js";
import type { GroupReplica } from "./group-replica.js";

/** The longest that a follower which stalls holds up a round, and that the third replica lags by this. */
export const RESERVE_PERIOD_MS = 20;
const PERIODS_A_RACE = 50;
/** A node counts as busy for so many periods after one at whose beginning it was. */
const BUSY_PERIODS = 5;

export type LedGroup = Pick<GroupReplica, "id" | "keepInReserve"> & {
  readonly core: Pick<GroupReplica["core"], "laggardBehind">;
};

export interface ReserveHost {
  readonly clock: Pick<Clock, "after">;
  isBusy(): boolean;
  nodeOfMember(memberNumber: number): NodeId | undefined;
}

export class Reserve {
  readonly #host: ReserveHost;
  /** Who was the slower one at the latest write, and at the latest read, of this period. */
  readonly #slowerAtWrite = new Map<LedGroup, ReplicaId>();
  readonly #slowerAtRead = new Map<LedGroup, ReplicaId>();
  /** Peers that have asked something in this period. */
  readonly #askers = new Set<NodeId>();
  #peer: NodeId | undefined;
  /** In which that peer is in reserve. */
  #groups: LedGroup[] = [];
  #periods = 0;
  #busyPeriodsLeft = 0;

  constructor(host: ReserveHost) {
    this.#host = host;
  }

  /** Before the message is stepped. */
  onMessage(group: LedGroup, message: Message): void {
    const slower = group.core.laggardBehind(message);
    // Everyone goes by the map, and it is seldom written.
    if (slower === NOBODY || group.id === META_GROUP) return;
    (message.type === "append-response" ? this.#slowerAtWrite : this.#slowerAtRead).set(group, slower);
  }

  /** The peer passes on a request of its clients, or asks where it may read. */
  onAsked(peer: NodeId): void {
    this.#askers.add(peer);
    if (peer === this.#peer) this.#release();
  }

  tick(): void {
    if (this.#busyPeriodsLeft === 0) this.#beginPeriod();
  }

  #beginPeriod(): void {
    const former = this.#peer;
    this.#release();
    const hasRounds = this.#slowerAtWrite.size + this.#slowerAtRead.size > 0;
    const isBusy = hasRounds && this.#host.isBusy();
    this.#busyPeriodsLeft = isBusy ? BUSY_PERIODS : Math.max(0, this.#busyPeriodsLeft - 1);
    if (this.#busyPeriodsLeft > 0) {
      this.#host.clock.after(RESERVE_PERIOD_MS, () => this.#beginPeriod());
      this.#periods += 1;
      if (this.#periods % PERIODS_A_RACE !== 0) this.#choose(former);
    }
    this.#slowerAtWrite.clear();
    this.#slowerAtRead.clear();
    this.#askers.clear();
  }

  /** `former`: the reserve of the period that ends; undefined after a race. */
  #choose(former: NodeId | undefined): void {
    // Writes say more: a follower whose disk is slow confirms reads as fast as ever.
    const slower = new Map([...this.#slowerAtRead, ...this.#slowerAtWrite]);
    const groupsOf = new Map<NodeId, LedGroup[]>();
    for (const [group, replica] of slower) {
      const peer = this.#host.nodeOfMember(memberNumberOf(replica));
      if (peer === undefined || peer !== (former ?? peer) || this.#askers.has(peer)) continue;
      const groups = groupsOf.get(peer) ?? [];
      groupsOf.set(peer, groups);
      if (groups.push(group) < this.#groups.length) continue;
      this.#peer = peer;
      this.#groups = groups;
    }
    for (const group of this.#groups) group.keepInReserve(slower.get(group) ?? NOBODY);
  }

  #release(): void {
    for (const group of this.#groups) group.keepInReserve(NOBODY);
    this.#peer = undefined;
    this.#groups = [];
  }
}
