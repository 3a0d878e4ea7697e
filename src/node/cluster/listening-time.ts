/** The time that this node has spent listening. While it stands still itself, nobody else grows silent. */
import type { Clock } from "../../ports/clock.js";

export class ListeningTime {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #stepMsMax: number;
  #readMs: number;
  #listenedMs = 0;

  /** `stepMsMax`: between two readings; more than that was not spent listening. */
  constructor(clock: Pick<Clock, "monotonicMs">, stepMsMax = 1_000) {
    this.#stepMsMax = stepMsMax;
    this.#clock = clock;
    this.#readMs = clock.monotonicMs();
  }

  /** To be read more often than that. */
  nowMs(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#listenedMs += Math.min(this.#stepMsMax, nowMs - this.#readMs);
    this.#readMs = nowMs;
    return this.#listenedMs;
  }
}
