/**
 * Lets the writer thread do work that nobody is in a hurry for in short slices, with rests between them: a thread that
 * takes a whole processor for seconds makes requests wait for the others. As PostgreSQL spreads its checkpoints.
 *
 * Whoever needs the thread ends the rests at once. Both sides share one word, which counts those who do.
 */

const SLICE_MS = 1;
const REST_TIMES = 4;
/** A slice that took longer was interrupted: by the disk, or as the process stood still. */
const REST_MS_MAX = 50;
/** Steps between two looks at the clock. */
const STEPS_A_LOOK = 32;

/** No work rests until what this returns is called. */
export function hurry(waiters: Int32Array): () => void {
  Atomics.add(waiters, 0, 1);
  Atomics.notify(waiters, 0);
  return () => void Atomics.sub(waiters, 0, 1);
}

/** The thread's side. */
export interface Rests {
  readonly isHurried: boolean;
  /** Blocks the thread for so long, or until it is hurried. */
  take(durationMs: number): void;
}

export const restsAt = (waiters: Int32Array): Rests => ({
  get isHurried() {
    return Atomics.load(waiters, 0) > 0;
  },
  take: (durationMs) => Atomics.wait(waiters, 0, 0, durationMs),
});

/** For one job. */
export class GentleWork {
  readonly #rests: Rests;
  #steps = 0;
  #sinceMs = performance.now();

  constructor(waiters: Int32Array) {
    this.#rests = restsAt(waiters);
  }

  /** After each small piece of the work. May block the thread. */
  step(): void {
    this.#steps += 1;
    if (this.#steps % STEPS_A_LOOK !== 0) return;
    const workedMs = performance.now() - this.#sinceMs;
    if (workedMs < SLICE_MS) return;
    this.#rests.take(Math.min(REST_MS_MAX, REST_TIMES * workedMs));
    this.#sinceMs = performance.now();
  }
}
