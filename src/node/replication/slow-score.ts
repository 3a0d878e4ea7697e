/**
 * Whether a node is too slow to lead, by what it has seen of its disk and its event loop each second. Pure.
 *
 * A bad second adds more than a good one takes away, and between `SLOW_AT` and 0 the answer stays as it was. So one hiccup
 * moves nothing, a node that is slow by turns leads nothing, and one that is well again has its share back within a minute.
 *
 * ```
 *   bad   +10 ──▶ 50: slow        100 at most
 *   good   −2 ──▶  0: not slow
 * ```
 * After the scores of TiKV and CockroachDB for slow stores.
 */

/** What a follower waits for, too: two writes of the log, the one under way and the next. */
const DISK_MS_MAX = 200;
/** Of a second in which the event loop should have gone on. */
const STALLED_MS_MAX = 400;
const BAD = 10;
/** A stall counts for each second that it lasts, up to so many: one alone, however long, is a hiccup. */
const STALLED_SECONDS_MAX = 3;
const GOOD = 2;
const SLOW_AT = 50;
const SCORE_MAX = 100;

export interface Second {
  /** Until a write of the log was durable, or so far; 0 when nothing was written. */
  readonly diskMs: number;
  /** That timers were late, all together; more than a second when this one ended late. */
  readonly stalledMs: number;
}

export class SlowScore {
  #score = 0;
  #isSlow = false;

  get isSlow(): boolean {
    return this.#isSlow;
  }

  add({ diskMs, stalledMs }: Second): void {
    const isBad = diskMs > DISK_MS_MAX || stalledMs > STALLED_MS_MAX;
    const seconds = Math.min(STALLED_SECONDS_MAX, Math.max(1, Math.round(stalledMs / 1_000)));
    this.#score = isBad ? Math.min(SCORE_MAX, this.#score + seconds * BAD) : Math.max(0, this.#score - GOOD);
    if (this.#score >= SLOW_AT) this.#isSlow = true;
    else if (this.#score === 0) this.#isSlow = false;
  }
}
