/**
 * How soon what eventual partitions have for the log follows what they gave it before. A write of the log costs a node
 * as much as dozens of commands do. So while much is written, the next one waits for a few turns of the event loop, and
 * more of them share it (PostgreSQL's `commit_delay`, though without a time: turns are as short as there is little to
 * do). A write that the log makes in any case is waited for by nobody.
 *
 * ```
 *   log      ▕ a b c … ▏    turn    turn ▕ d e f g h … ▏    turn    turn ▕ …
 *                      durable
 * ```
 */
import type { Clock } from "../../../ports/clock.js";

/** Ends of turns: of the one in which the log's last write came back, and of the next. */
export const TURNS_WAITED = 2;

export class LogPace {
  readonly #clock: Clock;
  readonly #flush: () => void;
  /** Before more may be given. */
  #turnsLeft = 0;
  #isCounting = false;

  /** @param flush has the log ask for more, when it was told to wait */
  constructor(clock: Clock, flush: () => void) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** The log has nothing else to write: whether it is to wait for more. */
  mustWait(): boolean {
    if (this.#turnsLeft === 0) return false;
    if (!this.#isCounting) this.#count();
    return true;
  }

  /** Something was given to the log; `isCalm`: little is written. */
  onGiven(isCalm: boolean): void {
    this.#turnsLeft = isCalm ? 0 : TURNS_WAITED;
  }

  #count(): void {
    this.#isCounting = true;
    this.#clock.after(0, () => {
      this.#isCounting = false;
      if (this.#turnsLeft > 0) this.#turnsLeft -= 1;
      if (this.#turnsLeft === 0) this.#flush();
      else this.#count();
    });
  }
}
