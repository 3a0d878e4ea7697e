/**
 * How much of a checkpoint goes into one commit (docs/adr/0054). Writes of the log may wait behind all of it, so a commit is to be
 * short. Nobody knows how many pages a write changes, or what the disk does: the size goes by the commits before, as TCP's window.
 */
import type { Clock } from "../../ports/clock.js";

const COMMIT_MS = 25;
/** A commit may take so many times as long as a small one: much of that may not depend on its size. */
const TIMES_SMALL = 3;
/** In weights of writes (job-writes.ts). */
const WEIGHT_MIN = 64;
const SMALL_WEIGHT_MAX = 96;
const WEIGHT_FIRST = 256;
/** LMDB's time grows with the square of a transaction's pages. */
const WEIGHT_MAX = 4_096;
/** Where even a small commit is slow. */
const SLOW_WEIGHT_MAX = 32_768;
/** Slowly: behind keys that share their pages may come some that do not. */
const GROWTH = 17 / 16;
/** From one slice to the next, up or down. */
const CHANGE_MAX = 4;
/** After so many slow commits of larger slices comes a small one, which tells whether their size is the reason. */
const SLOW_COMMITS_A_PROBE = 4;
/** After so long without a slice, the writes and the disk may be others. */
const FORGOTTEN_MS = 10_000;

export class SliceSize {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #weight = WEIGHT_FIRST;
  /** What a small commit takes lately; 0 until there was one. */
  #smallMs = 0;
  #slowCommits = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** The most for the next slice. */
  get weight(): number {
    return this.#isProbing ? WEIGHT_MIN : this.#weight;
  }

  /** From one slice to the next, where there is time. */
  get periodMs(): number {
    return 2 * this.#wantedMs;
  }

  beginJob(): void {
    if (this.#clock.monotonicMs() - this.#lastMs < FORGOTTEN_MS) return;
    this.#weight = WEIGHT_FIRST;
    this.#smallMs = 0;
    this.#slowCommits = 0;
  }

  onCommitted(weight: number, tookMs: number): void {
    const [wasProbe, isSmall] = [this.#isProbing, weight <= SMALL_WEIGHT_MAX];
    this.#lastMs = this.#clock.monotonicMs();
    if (isSmall || tookMs < this.#smallMs) this.#smallMs = (this.#smallMs + tookMs) / 2;
    if (isSmall) this.#slowCommits = 0;
    else if (tookMs > COMMIT_MS) this.#slowCommits += 1;
    if (wasProbe) this.#smallMs = Math.min(this.#smallMs, tookMs);
    else this.#resize(weight, tookMs);
  }

  #resize(weight: number, tookMs: number): void {
    const change = Math.max(1 / CHANGE_MAX, Math.min(CHANGE_MAX, this.#wantedMs / tookMs));
    this.#weight =
      tookMs <= COMMIT_MS
        ? Math.min(WEIGHT_MAX, Math.max(this.#weight, weight * GROWTH))
        : Math.max(WEIGHT_MIN, Math.min(SLOW_WEIGHT_MAX, weight * change));
  }

  get #isProbing(): boolean {
    return this.#slowCommits === SLOW_COMMITS_A_PROBE;
  }

  get #wantedMs(): number {
    return Math.max(COMMIT_MS, TIMES_SMALL * this.#smallMs);
  }
}
