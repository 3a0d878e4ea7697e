/** Keys that one command names several times: each naming would cost the work of a whole collection. */
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { listOf } from "../../core/lists.js";
import type { Args } from "../types.js";

/** Arguments in a row that are keys. */
export interface KeyArgs {
  readonly first: number;
  readonly count: number;
}

export const NAMINGS_MAX = 64;

/** For commands whose reply depends on how often a key is named. Throws `BAD_REQUEST`. */
export function checkRepeats(args: Args, { first, count }: KeyArgs): void {
  if (count <= NAMINGS_MAX) return;
  const namings = new Map<Key, number>();
  for (let i = first; i < first + count; i += 1) {
    const key = args.key(i);
    const times = (namings.get(key) ?? 0) + 1;
    if (times > NAMINGS_MAX) {
      throw new MinikeyError("BAD_REQUEST", `this command takes the same key at most ${NAMINGS_MAX} times`);
    }
    namings.set(key, times);
  }
}

/** For the others: each key once, in order. */
export const distinctKeys = (args: Args, { first, count }: KeyArgs): Key[] => [
  ...new Set(listOf(count, (i) => args.key(first + i))),
];
