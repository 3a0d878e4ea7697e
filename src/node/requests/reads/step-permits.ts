/**
 * The few permits for reads in steps (stepped-reads.ts). Whoever finds none has its reads put off, and tries again when it is called.
 * It may want none by then, so no permit is kept for it: those who wait are called turn by turn, as long as there are free ones.
 */
import { Queue } from "../../../core/queue.js";
import type { TurnClock } from "./put-off-reads.js";
import type { ReplyBudget } from "./reply-budget.js";

export class StepPermits {
  readonly #clock: Pick<TurnClock, "after">;
  readonly #budget: Pick<ReplyBudget, "hold">;
  readonly #freeCount: () => number;
  readonly #waiting = new Queue<{ readonly owner: object; readonly release: () => void }>();
  /** They have waited, and may pass those who still do. */
  readonly #called = new WeakSet<object>();

  constructor(clock: Pick<TurnClock, "after">, budget: Pick<ReplyBudget, "hold">, freeCount: () => number) {
    this.#clock = clock;
    this.#budget = budget;
    this.#freeCount = freeCount;
  }

  /** Whether a read of this owner may begin its steps now. */
  tryTake(owner: object): boolean {
    return this.#freeCount() > 0 && (this.#called.delete(owner) || this.#waiting.length === 0);
  }

  /** Its reads get no turn until it is called. */
  wait(owner: object): void {
    this.#called.delete(owner);
    this.#waiting.push({ owner, release: this.#budget.hold(owner) });
    if (this.#waiting.length === 1) this.#clock.after(0, () => this.#callNext());
  }

  #callNext(): void {
    for (let free = this.#freeCount(); free > 0; free -= 1) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#called.add(next.owner);
      next.release();
    }
    if (this.#waiting.length > 0) this.#clock.after(0, () => this.#callNext());
  }
}
