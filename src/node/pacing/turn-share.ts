/**
 * How much of each turn of the event loop one kind of background work gets. It is owed the time that the foreground has while
 * it waits, and is paid a part of that a turn: one long turn, as of a pause of the process, is not followed by another.
 */
export const TURN_MS = 10;
/** A share lies within these multiples of a turn's time. */
const TURNS_MIN = 0.5;
const TURNS_MAX = 10;
const PAID_PART = 1 / 4;

export class TurnShare {
  readonly #foregroundMs: () => number;
  readonly #turnMs: number;
  #sinceMs = 0;
  #owedMs = 0;

  constructor(foregroundMs: () => number, turnMs: number) {
    this.#foregroundMs = foregroundMs;
    this.#turnMs = turnMs;
  }

  /** The work waits from now on. */
  beginWait(): void {
    this.#sinceMs = this.#foregroundMs();
  }

  /** How long it may run now. */
  takeMs(): number {
    const waitedMs = this.#foregroundMs() - this.#sinceMs;
    const owedMs = Math.min(this.#owedMs + waitedMs, (TURNS_MAX * this.#turnMs) / PAID_PART);
    const shareMs = Math.max(owedMs * PAID_PART, TURNS_MIN * this.#turnMs);
    this.#owedMs = Math.max(owedMs - shareMs, 0);
    return shareMs;
  }
}
