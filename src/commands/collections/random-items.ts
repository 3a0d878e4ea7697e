/** Items chosen at random, the same ones wherever the seed is the same. Source: Redis 7.0, `hrandfieldWithCountCommand`. */
import { ByteStrings } from "../../collections/byte-strings.js";
import type { Tree } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import { listOf } from "../../core/lists.js";
import { countSized, TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { nextRandom } from "../listing/random-key.js";
import { checkItemCount, checkReplyBytes } from "./reply-size.js";

/** Walking over so many items costs no more than a search from the root. */
const NEAR = 64;

/** Gives a number below the bound each time. */
export function randomNumbers(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state = nextRandom(state);
    return state % bound;
  };
}

/** So many different positions below `size`, in order. Throws `VALUE_TOO_LARGE` for too many. */
export function choosePositions(size: number, count: number, seed: number): readonly number[] {
  checkItemCount(Math.min(count, size));
  if (count >= size) return listOf(size, (i) => i);
  const below = randomNumbers(seed);
  // Floyd's: each step adds one that is not there.
  const chosen = positionSet(size, count);
  for (let last = size - count; last < size; last += 1) {
    const position = below(last + 1);
    chosen.add(chosen.has(position) ? last : position);
  }
  return chosen.inOrder();
}

interface PositionSet {
  has(position: number): boolean;
  add(position: number): void;
  inOrder(): number[];
}

/** For up to `count` positions below `size`. */
export const positionSet = (size: number, count: number): PositionSet =>
  count * DENSE_FROM < size ? new SparsePositions() : new DensePositions(size);

class SparsePositions extends Set<number> implements PositionSet {
  inOrder(): number[] {
    return [...this].sort((a, b) => a - b);
  }
}

/** A mark for each position: cheaper than a `Set` where one in so many is chosen. */
const DENSE_FROM = 64;

class DensePositions implements PositionSet {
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

interface Shown {
  readonly withValues?: boolean;
  /** What a key has before the item's name, and does not count towards the size of a reply. */
  readonly headBytes?: number;
}

/**
 * Copies of the keys at these positions, each with its value behind it if that is wanted. The positions are in order: those near
 * each other are found by one walk. Throws `VALUE_TOO_LARGE`.
 */
export function* itemsAt(tree: Tree, positions: readonly number[], shown: Shown = {}): Work<ByteStrings> {
  const { withValues = false, headBytes = 0 } = shown;
  const items = new ByteStrings(withValues ? 2 * positions.length : positions.length);
  let walk = tree.walk(positions[0]);
  const take = (i: number): number => {
    if (positions[i] - walk.position > NEAR) walk = tree.walk(positions[i]);
    while (walk.position < positions[i]) assert(walk.advance(), "there is an item at %", positions[i]);
    items.push(walk.bytes, walk.keyStart, walk.keyEnd);
    if (withValues) items.push(walk.bytes, walk.valueStart, walk.valueEnd);
    checkReplyBytes(i + 1, items.sizeBytes - (i + 1) * headBytes);
    return walk.valueEnd - walk.keyStart;
  };
  yield* countSized(positions.length, take, TREE_ITEMS_A_STEP);
  return items;
}
