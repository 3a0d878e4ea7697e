/** Preloading where each round shows what the next one needs, as on the way down a tree (docs/adr/0053). */
import type { GroupKey } from "../../ports/preloader.js";

/** Is resumed when what it has yielded is loaded, maybe in a later turn. No keys: a place to pause. */
export type Rounds<T = void> = Generator<readonly GroupKey[], T, undefined>;

/** Enough to keep the disk busy. */
export const TOGETHER_MAX = 32;
const NO_KEYS: readonly GroupKey[] = [];

/** Side by side, a few at a time. */
export function* together(all: Iterable<Rounds<unknown>>): Rounds {
  const running = new Set<Rounds<unknown>>();
  for (const rounds of all) {
    running.add(rounds);
    while (running.size === TOGETHER_MAX) yield* nextRound(running);
  }
  while (running.size > 0) yield* nextRound(running);
}

/** Takes those out that end. */
function* nextRound(running: Set<Rounds<unknown>>): Rounds {
  const wanted: (readonly GroupKey[])[] = [];
  for (const rounds of running) {
    let step = rounds.next();
    for (; step.done !== true && step.value.length === 0; step = rounds.next()) yield NO_KEYS;
    if (step.done === true) running.delete(rounds);
    else wanted.push(step.value);
    yield NO_KEYS;
  }
  yield wanted.flat();
}
