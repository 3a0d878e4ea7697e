/**
 * How fast a node copies partitions that are split: one step at a time, and then it rests for some times as long as the
 * step took. Where processors or disks are busy, steps take longer, and come less often.
 */
import type { Clock } from "../../../ports/clock.js";

const REST_TIMES = 4;
/** Longer is no rest but an interruption. */
const REST_MS_MAX = 1_000;

export class CopyPace {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  #isTaken = false;
  #waiting: (() => void)[] = [];

  constructor(clock: Pick<Clock, "monotonicMs" | "after">) {
    this.#clock = clock;
  }

  /** Carries `step` out after those before it. There is no rest behind one that is urgent. */
  async inTurn<T>(isUrgent: boolean, step: () => Promise<T>): Promise<T> {
    if (this.#isTaken) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    this.#isTaken = true;
    const startedMs = this.#clock.monotonicMs();
    try {
      return await step();
    } finally {
      const restMs = isUrgent ? 0 : REST_TIMES * (this.#clock.monotonicMs() - startedMs);
      this.#clock.after(Math.min(REST_MS_MAX, restMs), () => this.#giveTurn());
    }
  }

  /** Clients wait for what is copied: all steps that wait for their turn have it. */
  hurry(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const start of waiting) start();
  }

  #giveTurn(): void {
    const next = this.#waiting.shift();
    this.#isTaken = next !== undefined;
    next?.();
  }
}
