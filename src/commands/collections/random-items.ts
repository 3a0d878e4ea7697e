/** Items chosen at random, the same ones wherever the seed is the same. Source: Redis 7.0, `hrandfieldWithCountCommand`. */
import { MinikeyError } from "../../core/errors.js";
import { listOf } from "../../core/lists.js";
import { nextRandom } from "../random-key.js";
import { numberArg } from "../spec.js";
import type { Args } from "../types.js";
import { checkItemCount, REPLY_ITEMS_MAX } from "./reply-size.js";

/** Argument i: so many different items, or, when it is negative, so many that may be the same. */
export function randomCountArg(args: Args, i: number): number {
  const count = numberArg(args, i);
  if (count >= -REPLY_ITEMS_MAX) return count;
  throw new MinikeyError(
    "OUT_OF_RANGE",
    `value is out of range, value must between -${REPLY_ITEMS_MAX} and 2^63 - 1`,
  );
}

/** Positions below `size`; different ones, in order, unless `count` is negative. Throws `VALUE_TOO_LARGE` for too many. */
export function choosePositions(size: number, count: number, seed: number): readonly number[] {
  let state = seed;
  const below = (bound: number): number => {
    state = nextRandom(state);
    return state % bound;
  };
  if (size === 0) return [];
  if (count < 0) return Array.from({ length: -count }, () => below(size));
  checkItemCount(Math.min(count, size));
  if (count >= size) return listOf(size, (i) => i);
  // Floyd's: each step adds one that is not there.
  const chosen = count * DENSE_FROM < size ? new Set<number>() : new DensePositions(size);
  for (let last = size - count; last < size; last += 1) {
    const position = below(last + 1);
    chosen.add(chosen.has(position) ? last : position);
  }
  return chosen instanceof Set ? [...chosen].sort((a, b) => a - b) : chosen.inOrder();
}

/** A mark for each position: cheaper than a `Set` where one in so many is chosen. */
const DENSE_FROM = 64;

class DensePositions {
  readonly #marks: Uint8Array;

  constructor(size: number) {
    this.#marks = new Uint8Array(size);
  }

  has(position: number): boolean {
    return this.#marks[position] === 1;
  }

  add(position: number): void {
    this.#marks[position] = 1;
  }

  inOrder(): number[] {
    const positions: number[] = [];
    for (let at = this.#marks.indexOf(1); at >= 0; at = this.#marks.indexOf(1, at + 1)) positions.push(at);
    return positions;
  }
}

/** An item that is chosen again is not read again: each reading may copy its page. */
export function itemsAt<Item>(positions: readonly number[], read: (position: number) => Item): Item[] {
  const known = new Map<number, Item>();
  return positions.map((position) => {
    const item = known.get(position) ?? read(position);
    known.set(position, item);
    return item;
  });
}
