/** Takes `Rounds` to their ends. All together work for a few milliseconds before the event loop has a turn; owners take turns. */
import { Queue } from "../../core/queue.js";
import type { Clock } from "../../ports/clock.js";
import type { Preload, Preloader, PreloadOwner } from "../../ports/preloader.js";
import type { Rounds } from "./rounds.js";

const TURN_MS = 4;
const SLICE_MS = 1;

interface Task {
  isDone: boolean;
  readonly rounds: Rounds;
  readonly owner: PreloadOwner;
  readonly onDone: () => void;
}

export class RoundRunner {
  readonly preloader: Preloader;
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  /** For time, not for the disk. No queue is empty; the first owner is next. */
  readonly #waiting = new Map<PreloadOwner, Queue<Task>>();
  /** Since the last pause. */
  #workedMs = 0;
  #isPaused = false;

  constructor(preloader: Preloader, clock: Pick<Clock, "after" | "monotonicMs">) {
    this.preloader = preloader;
    this.#clock = clock;
  }

  /** As `Preloader.preload`. The rest is given up when the store is warm. */
  start(rounds: Rounds, owner: PreloadOwner, onDone: () => void): Preload {
    const task = { isDone: false, rounds, owner, onDone };
    this.#offer(task);
    return task;
  }

  #offer(task: Task): void {
    if (this.#workedMs >= TURN_MS || this.#isPaused) this.#enqueue(task);
    else this.#advance(task);
  }

  #advance(task: Task): void {
    const beganMs = this.#clock.monotonicMs();
    let goesOn = this.#step(task);
    while (goesOn && this.#clock.monotonicMs() < beganMs + SLICE_MS) goesOn = this.#step(task);
    this.#workedMs += this.#clock.monotonicMs() - beganMs;
    if (goesOn) this.#enqueue(task);
  }

  /** False when it has ended, or waits for the disk. */
  #step(task: Task): boolean {
    const keys = this.preloader.isCold ? task.rounds.next().value : undefined;
    task.isDone = keys === undefined;
    if (keys === undefined) return false;
    return keys.length === 0 || this.preloader.preload(keys, task.owner, () => this.#onLoaded(task)).isDone;
  }

  #onLoaded(task: Task): void {
    this.#offer(task);
    if (task.isDone) task.onDone();
  }

  #enqueue(task: Task): void {
    const own = this.#waiting.get(task.owner) ?? new Queue<Task>();
    own.push(task);
    this.#waiting.set(task.owner, own);
    if (!this.#isPaused) this.#pause();
  }

  #pause(): void {
    this.#isPaused = true;
    this.#clock.after(0, () => this.#resume());
  }

  /** What is begun meanwhile waits its turn. */
  #resume(): void {
    const endMs = this.#clock.monotonicMs() + TURN_MS;
    this.#workedMs = 0;
    for (const [owner, own] of this.#waiting) {
      const task = own.shift();
      this.#waiting.delete(owner);
      if (own.length > 0) this.#waiting.set(owner, own);
      if (task !== undefined) this.#advance(task);
      if (task?.isDone === true) task.onDone();
      if (this.#clock.monotonicMs() >= endMs) break;
    }
    this.#isPaused = false;
    if (this.#waiting.size > 0) this.#pause();
  }
}
