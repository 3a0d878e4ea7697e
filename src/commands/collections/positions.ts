/** Positions of items, as commands name them: from 0, or from the end where they are negative. */
import type { EditableTree } from "../../collections/editable-tree.js";
import { repeat, TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { numberArg } from "../spec.js";
import type { Args } from "../types.js";

export interface PositionRange {
  readonly from: number;
  /** Exclusive; `from` when there is nothing. */
  readonly to: number;
}

/** Of arguments i and i + 1, the first position and the last, in a collection of that size. */
export function rangeArgs(args: Args, i: number, size: number): PositionRange {
  const from = Math.max(0, positionOf(numberArg(args, i), size));
  const to = Math.min(size, positionOf(numberArg(args, i + 1), size) + 1);
  return from < to ? { from, to } : { from: 0, to: 0 };
}

export function checkRangeArgs(args: Args, i: number): void {
  numberArg(args, i);
  numberArg(args, i + 1);
}

/** Below 0 when it is before the first. */
export const positionOf = (index: number, size: number): number => (index < 0 ? size + index : index);

/** Removes the items at these positions, which are in order. */
export function removingAt(tree: EditableTree, positions: readonly number[]): Work {
  let end = positions.length;
  return repeat(() => {
    if (end === 0) return false;
    const last = positions[end - 1];
    do end -= 1;
    while (end > 0 && positions[end - 1] === positions[end] - 1);
    tree.removeRange(positions[end], last + 1);
    return true;
  }, TREE_ITEMS_A_STEP);
}
