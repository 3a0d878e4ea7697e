/** A store that is cold at times: preloads take a while, and end in any order. */
import {
  type GroupKey,
  NOTHING_TO_PRELOAD,
  type Preload,
  type Preloader,
} from "../../src/ports/preloader.js";
import type { Random } from "../../src/ports/random.js";
import type { SimProcess } from "../world/world.js";

const DELAYS_MS = [0, 0, 0.1, 0.5, 0.5, 2, 8];
/** One such time in four is warm. */
const PHASE_MS = 300;

/** For two lives of 33. */
export const preloaderFor = (seed: number, process: SimProcess, random: Random): Preloader | undefined =>
  [10, 21].includes(seed % 33) ? new SimPreloader(process, random) : undefined;

class SimPreloader implements Preloader {
  readonly #process: SimProcess;
  readonly #random: Random;

  constructor(process: SimProcess, random: Random) {
    this.#process = process;
    this.#random = random;
  }

  get isCold(): boolean {
    return Math.floor(this.#process.clock.monotonicMs() / PHASE_MS) % 4 !== 0;
  }

  holds(): boolean {
    return true;
  }

  lacks(): boolean {
    return this.#random.below(3) === 0;
  }

  preload(keys: readonly GroupKey[], _owner: unknown, onDone: () => void): Preload {
    const delayMs = DELAYS_MS[this.#random.below(DELAYS_MS.length)];
    if (keys.length === 0 || delayMs === 0) return NOTHING_TO_PRELOAD;
    const preload = { isDone: false };
    this.#process.later(delayMs, () => {
      preload.isDone = true;
      onDone();
    });
    return preload;
  }
}
