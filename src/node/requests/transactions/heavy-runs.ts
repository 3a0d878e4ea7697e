/**
 * Runs of transactions whose commands or scripts have more work than one turn of the event loop may do (docs/adr/0041). A
 * node has a few at a time, which share the time of one: each holds copies of its pages, and has a limit of time.
 */
import type { Work } from "../../../core/work.js";
import type { Clock } from "../../../ports/clock.js";

const RUNS_MAX = 4;
const TURN_MS = 10;

/** Whose run it is. The same for all runs of one transaction, which begins anew after each fetch. */
export interface HeavyRunHost {
  /** It waits for no other run: its keys are locked. */
  readonly isUrgent: boolean;
  nextTurn(): Promise<void>;
}

export class HeavyRuns {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #turnMs: number;
  readonly #running = new Set<HeavyRunHost>();
  readonly #waiting: { readonly host: HeavyRunHost; readonly goOn: () => void }[] = [];

  /** `turnMs`: as `NodeOptions` has it. */
  constructor(clock: Pick<Clock, "monotonicMs">, turnMs = TURN_MS) {
    this.#clock = clock;
    this.#turnMs = turnMs;
  }

  /** Rejects as the steps and `nextTurn` do. The host has its place among the few until it leaves. */
  async run<T>(steps: Work<T>, host: HeavyRunHost): Promise<T> {
    if (host.isUrgent || this.#running.size < RUNS_MAX) this.#running.add(host);
    else if (!this.#running.has(host)) {
      await new Promise<void>((goOn) => {
        this.#waiting.push({ host, goOn });
      });
    }
    return await this.#takeSteps(steps, host);
  }

  /** It has no run under way, and will have none. */
  leave(host: HeavyRunHost): void {
    this.#running.delete(host);
    const next = this.#running.size < RUNS_MAX ? this.#waiting.shift() : undefined;
    if (next === undefined) return;
    this.#running.add(next.host);
    next.goOn();
  }

  async #takeSteps<T>(steps: Work<T>, host: HeavyRunHost): Promise<T> {
    const clock = this.#clock;
    for (;;) {
      await host.nextTurn();
      const endMs = clock.monotonicMs() + this.#turnMs / this.#running.size;
      do {
        const step = steps.next();
        if (step.done === true) return step.value;
      } while (clock.monotonicMs() < endMs);
    }
  }
}
