/** Clients that wait for the same thing ask for it together: a round costs as much as there are things, however many wait. */
import { Queue } from "../../../core/queue.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";

export const POLL_MS = 200;
/** Each looks for itself then. */
const WOKEN_A_TURN = 32;

export interface Obstacle {
  /** The same for all whom `isGone` would tell the same. */
  readonly name: string;
  isGone(): boolean;
}

export class SharedPolls {
  readonly #clock: Pick<Clock, "after">;
  readonly #byName = new Map<string, { readonly obstacle: Obstacle; readonly wakes: Set<() => void> }>();
  readonly #due = new Queue<() => void>();
  #cancelRound: CancelTimer | undefined;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /** Returns what ends the wait. One that is about to be woken is woken all the same. */
  wait(obstacle: Obstacle, wake: () => void): () => void {
    const poll = this.#byName.get(obstacle.name) ?? { obstacle, wakes: new Set() };
    this.#byName.set(obstacle.name, poll);
    poll.wakes.add(wake);
    this.#schedule();
    return () => {
      if (poll.wakes.delete(wake) && poll.wakes.size === 0) this.#byName.delete(obstacle.name);
      this.#schedule();
    };
  }

  /** A round is due while somebody waits, and no longer. */
  #schedule(): void {
    if (this.#byName.size > 0) this.#cancelRound ??= this.#clock.after(POLL_MS, () => this.#poll());
    else {
      this.#cancelRound?.();
      this.#cancelRound = undefined;
    }
  }

  #poll(): void {
    this.#cancelRound = undefined;
    const isWaking = this.#due.length > 0;
    for (const [name, { obstacle, wakes }] of this.#byName) {
      if (!obstacle.isGone()) continue;
      this.#byName.delete(name);
      for (const wake of wakes) this.#due.push(wake);
      wakes.clear();
    }
    this.#schedule();
    if (!isWaking) this.#wakeSome();
  }

  #wakeSome(): void {
    for (let i = 0; i < WOKEN_A_TURN; i += 1) this.#due.shift()?.();
    if (this.#due.length > 0) this.#clock.after(0, () => this.#wakeSome());
  }
}
