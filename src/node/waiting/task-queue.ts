/**
 * Work about waiting clients, done strictly in the order in which it came. It is done at once, but after so many steps the rest
 * waits for the next turn of the event loop: a crowd that comes, goes or changes its leader holds up nobody else.
 */
import type { Work } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";

/** A step is about one client's wait for one key, and takes some microseconds. */
export const STEPS_A_TURN = 512;
/** A turn has at most so many steps more than the one before it. */
const STEPS_GROWTH = 128;

export class TaskQueue {
  readonly #clock: Pick<Clock, "after">;
  readonly #tasks = new Set<Work>();
  /** Not counted anew in each turn, which would take a timer for each. */
  #stepsLeft = STEPS_A_TURN;
  /** Tasks are being done, or go on in the next turn. */
  #isBusy = false;
  /** Since the queue was last empty. */
  #turnsBehind = 0;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  add(work: Work): void {
    this.#tasks.add(work);
    if (!this.#isBusy) this.#run();
  }

  /** A step has led to so much more work. */
  charge(steps: number): void {
    this.#stepsLeft -= steps;
  }

  #run(): void {
    this.#isBusy = true;
    try {
      for (const task of this.#tasks) {
        if (!this.#advance(task)) break;
        this.#tasks.delete(task);
      }
    } finally {
      // After a throw the other tasks are still owed.
      this.#isBusy = this.#tasks.size > 0;
      if (this.#isBusy) this.#clock.after(0, () => this.#onTurn());
      else this.#turnsBehind = 0;
    }
  }

  /** False when the turn's steps are spent first. */
  #advance(task: Work): boolean {
    for (; this.#stepsLeft > 0; this.#stepsLeft -= 1) if (task.next().done === true) return true;
    return false;
  }

  #onTurn(): void {
    // Nothing slows down the nodes that send: a queue that stays long gets longer turns, or it would fill the memory. They grow
    // bit by bit, so a single burst is over before they are long.
    this.#turnsBehind += 1;
    this.#stepsLeft = Math.max(STEPS_A_TURN, Math.min(this.#tasks.size, this.#turnsBehind * STEPS_GROWTH));
    this.#run();
  }
}
