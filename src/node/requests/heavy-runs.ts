/**
 * Runs of transactions whose commands have more work, by their data, than one turn of the event loop may do (docs/adr/0041). A
 * node has a few at a time, which share the time of one: each holds copies of its pages, and has a limit of time.
 */
import type { Reply } from "../../commands/reply.js";
import type { Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";

const RUNS_MAX = 4;
const TURN_MS = 10;

/** Whose run it is. */
export interface HeavyRunHost {
  /** It waits for no other run: its keys are locked, or its time is running. */
  readonly isUrgent: boolean;
  nextTurn(): Promise<void>;
}

export class HeavyRuns {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #turnMs: number;
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  /** `turnMs`: as `NodeOptions` has it. */
  constructor(clock: Pick<Clock, "monotonicMs">, turnMs = TURN_MS) {
    this.#clock = clock;
    this.#turnMs = turnMs;
  }

  /** Rejects as the steps and `nextTurn` do. */
  async run(steps: Work<Reply>, host: HeavyRunHost): Promise<Reply> {
    if (host.isUrgent || this.#running < RUNS_MAX) this.#running += 1;
    else {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    try {
      return await this.#takeSteps(steps, host);
    } finally {
      const next = this.#running > RUNS_MAX ? undefined : this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }

  async #takeSteps(steps: Work<Reply>, host: HeavyRunHost): Promise<Reply> {
    const clock = this.#clock;
    for (;;) {
      await host.nextTurn();
      const endMs = clock.monotonicMs() + this.#turnMs / this.#running;
      do {
        const step = steps.next();
        if (step.done === true) return step.value;
      } while (clock.monotonicMs() < endMs);
    }
  }
}
