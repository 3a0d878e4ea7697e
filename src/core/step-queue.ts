/** Runs work in the background: a few steps in each turn of the event loop, however many jobs there are. Jobs take turns. */
import type { TimerClock } from "./pause.js";
import type { Work } from "./work.js";

/** Small, so that many short jobs share a turn. */
export const ITEMS_A_QUEUED_STEP = 128;
export const STEPS_A_TURN = 8;

export class StepQueue {
  readonly #clock: TimerClock;
  /** The first has the next step. */
  readonly #jobs = new Set<Work>();
  #isDue = false;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  /** Its first step is in a later turn. It must not throw. */
  start(work: Work): void {
    this.#jobs.add(work);
    this.#schedule();
  }

  /** As `start`, with the work's result or what it throws. */
  run<Result>(work: Work<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.start(settling(work, resolve, reject));
    });
  }

  #schedule(): void {
    if (this.#isDue || this.#jobs.size === 0) return;
    this.#isDue = true;
    this.#clock.after(0, () => this.#onTurn());
  }

  #onTurn(): void {
    let stepsLeft = STEPS_A_TURN;
    for (const job of this.#jobs) {
      this.#jobs.delete(job);
      if (job.next().done !== true) this.#jobs.add(job);
      stepsLeft -= 1;
      if (stepsLeft === 0) break;
    }
    this.#isDue = false;
    this.#schedule();
  }
}

function* settling<Result>(
  work: Work<Result>,
  resolve: (result: Result) => void,
  reject: (error: unknown) => void,
): Work {
  try {
    resolve(yield* work);
  } catch (error) {
    reject(error);
  }
}
