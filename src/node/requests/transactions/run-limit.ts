/** How long one run of a transaction may take that goes over many turns of the event loop. */
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import { ABANDONED_AFTER_MS } from "./abandoned-transactions.js";

const RUN_MS_MAX = 20_000;

export class RunLimit {
  deadlineMs: number;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #isHolding: boolean;

  /** From now on. `isHolding`: its keys are locked. */
  constructor(clock: Pick<Clock, "monotonicMs">, isHolding: boolean) {
    this.#clock = clock;
    this.#isHolding = isHolding;
    this.deadlineMs = clock.monotonicMs() + this.#limitMs;
  }

  get #limitMs(): number {
    return this.#isHolding ? ABANDONED_AFTER_MS : RUN_MS_MAX;
  }

  get spentMs(): number {
    return this.#limitMs - (this.deadlineMs - this.#clock.monotonicMs());
  }

  /** The run has waited for so long, which does not count. */
  extend(waitedMs: number): this {
    this.deadlineMs += waitedMs;
    return this;
  }

  /** Throws `VALUE_TOO_LARGE` when the time is over. */
  check(): void {
    if (this.#clock.monotonicMs() <= this.deadlineMs) return;
    const why = this.#isHolding ? ", and others write its keys" : "";
    throw notCarriedOut(`it takes more than ${this.#limitMs / 1_000} s${why}`);
  }
}

export const notCarriedOut = (why: string): MinikeyError =>
  new MinikeyError("VALUE_TOO_LARGE", `nothing is carried out: ${why}`);
