/**
 * What all rounds of a keyspace have worked in this turn of the event loop. Each has a limit of its own, and hundreds of pipelines
 * have hundreds of rounds. Not of a node: only within a queue do the oldest come first, so one keyspace could starve another.
 */
import type { Clock } from "../../../ports/clock.js";

/** More than a turn's full number of quick scripts takes. */
const TURN_MS = 50;

export class RoundTime {
  readonly #clock: Pick<Clock, "after">;
  #spentMs = 0;
  readonly #onNextTurn = (): void => {
    this.#spentMs = 0;
  };

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  get isSpent(): boolean {
    return this.#spentMs >= TURN_MS;
  }

  spend(timeMs: number): void {
    if (this.#spentMs === 0 && timeMs > 0) this.#clock.after(0, this.#onNextTurn);
    this.#spentMs += timeMs;
  }
}
