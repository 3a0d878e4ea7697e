/** What a queue has lately learnt of keys that others want too. The next transactions on them begin with surer means. */
import type { Key } from "../../../core/bytes.js";
import type { NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import { ContendedKeys } from "../../latches/contended-keys.js";
import { OverrunKeys } from "../../latches/overrun-keys.js";
import { type Claim, claimedOf, hasClaimIn } from "./claims.js";
import type { CommitPace } from "./commit-pace.js";
import type { QueuedTransaction } from "./queued-transaction.js";
import { lockingParts } from "./transaction-parts.js";

type Chain = readonly QueuedTransaction[];

/** After so many conflicts. The first may have come of a replica that lags. */
const LATCHED_FROM = 2;
export const LOCKED_FROM = 3;
/** Of the latest in the queue, to tell whether a shipment's keys are wanted by others. */
const COMPARED_MAX = 32;

export class Contention {
  readonly overrun: OverrunKeys;
  readonly #pace: CommitPace;
  readonly #contended: ContendedKeys;
  /** Of those, the keys that transactions of other nodes have wanted too, and not only plain writes. */
  readonly #rivalled: ContendedKeys;
  /** Keys that a transaction over partitions has had to lock. The next would lose on them as often. */
  readonly #overwritten: ContendedKeys;

  /** `nowMs`: the cluster's time. */
  constructor(clock: Pick<Clock, "monotonicMs">, pace: CommitPace, nowMs: () => number) {
    this.#pace = pace;
    this.overrun = new OverrunKeys(clock, nowMs);
    this.#contended = new ContendedKeys(clock, pace);
    this.#rivalled = new ContendedKeys(clock, pace);
    this.#overwritten = new ContendedKeys(clock);
  }

  needsTurn(chain: Chain): boolean {
    return isAnyIn(this.#contended, chain);
  }

  isContended(keys: readonly Key[]): boolean {
    return this.#contended.hasAny(keys);
  }

  hasRival(chain: Chain): boolean {
    return isAnyIn(this.#rivalled, chain);
  }

  needsLocks(chain: Chain): boolean {
    return isAnyIn(this.#overwritten, chain);
  }

  /** `conflicts`: that it has had, this one included. */
  onConflict(member: QueuedTransaction, conflicts: number): void {
    if (conflicts >= LATCHED_FROM || this.#pace.isSlow) this.#contended.add(claimedOf(member.keys));
    if (conflicts >= LOCKED_FROM && spansPartitions(member)) this.#overwritten.add(claimedOf(member.keys));
  }

  /** The latch of one of these had to be waited for, or another node wanted one at the receiver of a shipment. */
  onRival(keys: readonly Key[]): void {
    this.#contended.add(keys);
    this.#rivalled.add(keys);
    this.overrun.onWaited(keys);
  }

  /** Returns whether one that is queued, and not of its node, wants one of its keys: these then count as taking turns. */
  findRivalOf(keys: readonly Key[], origin: NodeId, queued: Chain): boolean {
    const wanted = new Set<Claim>(keys);
    const isRival = (one: QueuedTransaction) =>
      one.transaction.origin?.node !== origin && hasClaimIn(wanted, one);
    const hasRival = queued.slice(-COMPARED_MAX).some(isRival);
    if (hasRival) this.overrun.onWaited(keys);
    return hasRival;
  }
}

/** Then locks cost little more than its commit does anyway. In one partition they make three entries of one. */
const spansPartitions = ({ keys, transaction }: QueuedTransaction): boolean =>
  lockingParts(keys, transaction.route).length > 1;

/** Older nodes know neither latches nor locks for a round. */
const isAnyIn = (known: ContendedKeys, chain: Chain): boolean =>
  chain.some(({ transaction, keys }) => transaction.isKnownToAll && known.hasAny(keys));
