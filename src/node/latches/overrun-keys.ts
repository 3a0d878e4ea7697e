/**
 * Keys on which rounds lose to writers who take no latch. Plain commands on these keys stay out of shared commits, which would
 * else be run again and again (docs/adr/0032).
 *
 * A write that stays out takes no latch either. So two nodes with the same load could keep each other's keys out for good, where
 * both would do better in turns. Therefore a round that takes turns notes no key, and all nodes forget theirs at the same moment.
 */
import type { Key } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import { ContendedKeys } from "./contended-keys.js";

/** Of the cluster's time: each begins without keys. */
const PERIOD_MS = 10_000;
/** From the first loss on, other nodes have so long to show that they take turns. */
const GRACE_MS = 500;
/** Losses that are further apart do not add up, and a wait for a latch counts for so long. */
const LATELY_MS = 1_000;
const KEYS_MAX = 65_536;
const NO_KEYS: readonly Key[] = [];

export class OverrunKeys {
  readonly #nowMs: () => number;
  readonly #keys = new Set<Key>();
  readonly #inTurns: ContendedKeys;
  #period = 0;
  #lostSinceMs = 0;
  #lostMs = Number.NEGATIVE_INFINITY;
  #waitedMs = Number.NEGATIVE_INFINITY;

  /** `nowMs`: the cluster's time. */
  constructor(clock: Pick<Clock, "monotonicMs">, nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#inTurns = new ContendedKeys(clock);
  }

  /** On any keys. */
  get isInTurns(): boolean {
    return Math.abs(this.#nowMs() - this.#waitedMs) < LATELY_MS;
  }

  /** A round on these keys has lost although it had their latch. */
  onLost(keys: readonly Key[]): void {
    if (this.#inTurns.hasAny(keys)) return;
    const nowMs = this.#followPeriod();
    if (nowMs - this.#lostMs > LATELY_MS) this.#lostSinceMs = nowMs;
    this.#lostMs = nowMs;
    if (nowMs - this.#lostSinceMs < GRACE_MS || this.#keys.size >= KEYS_MAX) return;
    for (const key of keys) this.#keys.add(key);
  }

  /** Another node had the latch of one of these. */
  onWaited(keys: readonly Key[]): void {
    this.#waitedMs = this.#nowMs();
    this.#inTurns.add(keys);
  }

  among(keys: readonly Key[]): readonly Key[] {
    if (this.#keys.size === 0) return NO_KEYS;
    this.#followPeriod();
    return keys.filter((key) => this.#keys.has(key));
  }

  /** Returns the time. */
  #followPeriod(): number {
    const nowMs = this.#nowMs();
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period === this.#period) return nowMs;
    this.#period = period;
    this.#keys.clear();
    this.#lostMs = Number.NEGATIVE_INFINITY;
    return nowMs;
  }
}
