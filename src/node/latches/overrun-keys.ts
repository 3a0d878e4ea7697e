/**
 * Keys on which rounds lose to writers who take no latch. Plain commands on these keys stay out of shared commits, which would
 * else be run again and again (docs/adr/0032).
 *
 * A write that stays out takes no latch either. So two nodes with the same load could keep each other's keys out for good, where
 * both would do better in turns. Therefore no key is noted while nodes take turns, and all nodes forget theirs at the same moment.
 */
import type { Key } from "../../core/bytes.js";

/** Of the cluster's time: each begins without keys. */
const PERIOD_MS = 10_000;
/** From the first loss on, other nodes have so long to show that they take turns. */
const GRACE_MS = 500;
/** For so long after a wait for a latch, they count as doing so. */
const IN_TURNS_MS = 1_000;
const KEYS_MAX = 65_536;

export class OverrunKeys {
  readonly #nowMs: () => number;
  readonly #keys = new Set<Key>();
  #period = 0;
  #lostSinceMs: number | undefined;
  #waitedMs = Number.NEGATIVE_INFINITY;

  /** `nowMs`: the cluster's time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get isInTurns(): boolean {
    return Math.abs(this.#nowMs() - this.#waitedMs) < IN_TURNS_MS;
  }

  /** A round on these keys has lost although it had their latch. */
  onLost(keys: readonly Key[]): void {
    if (this.isInTurns) return;
    const nowMs = this.#followPeriod();
    this.#lostSinceMs ??= nowMs;
    if (nowMs - this.#lostSinceMs < GRACE_MS || this.#keys.size >= KEYS_MAX) return;
    for (const key of keys) this.#keys.add(key);
  }

  /** Another node had a latch that was wanted here. */
  onWaited(): void {
    this.#waitedMs = this.#nowMs();
    this.#forget();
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
    if (period !== this.#period) this.#forget();
    this.#period = period;
    return nowMs;
  }

  #forget(): void {
    this.#keys.clear();
    this.#lostSinceMs = undefined;
  }
}

const NO_KEYS: readonly Key[] = [];
