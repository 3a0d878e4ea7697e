/** The time that this node has spent listening. While it stands still itself, nobody else grows silent. */
import type { Clock } from "../../ports/clock.js";

/** Between two readings; more than that was not spent listening. */
const STEP_MS_MAX = 1_000;

export class ListeningTime {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #readMs: number;
  #listenedMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#readMs = clock.monotonicMs();
  }

  /** To be read more often than once a second. */
  nowMs(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#listenedMs += Math.min(STEP_MS_MAX, nowMs - this.#readMs);
    this.#readMs = nowMs;
    return this.#listenedMs;
  }
}
