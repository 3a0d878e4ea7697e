/**
 * How long this node's commits have lately taken. The times by which nodes share contended keys suit commits of milliseconds. Over
 * long distances, on slow disks or busy processors they would end amid a round, and so are stretched (docs/adr/0032).
 */

/** Up to here nothing is stretched. */
const QUICK_MS = 25;
const STRETCH_MAX = 3;
/** Their median counts: a fail-over, or one large commit, changes nothing. */
const SAMPLES = 5;
const QUICK_PAUSE_MS = 20;
/** Two who are in each other's way meet again unless their pauses differ by more than a commit takes. */
const PAUSE_COMMITS = 4;
const PAUSE_MS_MAX = 1_000;

export class CommitPace {
  readonly #latestMs: number[] = [];

  /** Of the votes for a commit or a lock, of a commit in one partition, or what a shipment tells of these. */
  note(tookMs: number): void {
    if (this.#latestMs.push(tookMs) > SAMPLES) this.#latestMs.shift();
  }

  /** What those times are multiplied by. */
  get stretch(): number {
    return Math.min(Math.max(1, this.#usualMs / QUICK_MS), STRETCH_MAX);
  }

  /** A try in vain costs more than a latch does. */
  get isSlow(): boolean {
    return this.#usualMs >= 2 * QUICK_MS;
  }

  /** Before the next try, a whole number. */
  get pauseMsMax(): number {
    const beyondMs = Math.max(0, Math.floor(this.#usualMs - QUICK_MS));
    return Math.min(QUICK_PAUSE_MS + PAUSE_COMMITS * beyondMs, PAUSE_MS_MAX);
  }

  get #usualMs(): number {
    const sorted = this.#latestMs.toSorted((a, b) => a - b);
    return sorted.at((sorted.length - 1) >> 1) ?? 0;
  }
}
