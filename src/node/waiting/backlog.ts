/**
 * Work about waiting clients, done strictly in the order in which it came. It is done at once, but after so many steps the rest
 * waits for the next turn of the event loop: a crowd that comes, goes or changes its leader holds up nobody else.
 */
import type { Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";

/** A step is about one client's wait for one key, and takes some microseconds. */
export const STEPS_A_TURN = 512;

export class Backlog {
  readonly #clock: Pick<Clock, "after">;
  readonly #jobs = new Set<Work>();
  /** Not counted anew in each turn, which would take a timer for each. */
  #stepsLeft = STEPS_A_TURN;
  /** Jobs are being done, or go on in the next turn. */
  #isBusy = false;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  add(work: Work): void {
    this.#jobs.add(work);
    if (!this.#isBusy) this.#run();
  }

  /** A step has led to so much more work. */
  charge(steps: number): void {
    this.#stepsLeft -= steps;
  }

  #run(): void {
    this.#isBusy = true;
    try {
      for (const job of this.#jobs) {
        if (!this.#advance(job)) break;
        this.#jobs.delete(job);
      }
    } finally {
      // After a throw the other jobs are still owed.
      this.#isBusy = this.#jobs.size > 0;
      if (this.#isBusy) this.#clock.after(0, () => this.#onTurn());
    }
  }

  /** False when the turn's steps are spent first. */
  #advance(job: Work): boolean {
    for (; this.#stepsLeft > 0; this.#stepsLeft -= 1) if (job.next().done === true) return true;
    return false;
  }

  #onTurn(): void {
    // Nothing slows down the nodes that send: a backlog that grows gets longer turns, or it would fill the memory.
    this.#stepsLeft = Math.max(STEPS_A_TURN, this.#jobs.size);
    this.#run();
  }
}
