/** Which child of an inner node a key or a position belongs to. */

import { assert } from "../core/assert.js";
import { type Bytes, copyBytes } from "../core/bytes.js";
import {
  behindChild,
  compareSpans,
  countAt,
  KEYLESS_CHILD_BYTES,
  LEVEL_BYTES,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
  separatorAt,
} from "./node.js";

export interface Child {
  /** Where it begins in its node. */
  readonly at: number;
  /** How many items are below the children before it. */
  readonly before: number;
}

/** A copy of an inner node that knows where its children begin: for one that is searched often. */
export class IndexedNode implements NodeBytes {
  readonly bytes: Bytes;
  readonly start = 0;
  readonly end: number;
  /** `at` and `before` of each child, in turns. */
  readonly #children: Uint32Array;

  constructor({ bytes, start, end }: NodeBytes) {
    this.bytes = copyBytes(bytes, start, end);
    this.end = end - start;
    const children: number[] = [];
    for (let at = LEVEL_BYTES, before = 0; at < this.end; at = behindChild(this.bytes, at)) {
      children.push(at, before);
      before += countAt(this.bytes, at);
    }
    this.#children = Uint32Array.from(children);
  }

  childFor(key: Span): Child {
    const children = this.#children;
    let low = 0;
    let high = children.length / 2 - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (isBehind(this.bytes, children[2 * middle], key)) high = middle - 1;
      else low = middle;
    }
    return { at: children[2 * low], before: children[2 * low + 1] };
  }
}

/** To pass a child, or an item, costs less than to compare its key: at first only one in so many is compared. */
export const STRIDE = 6;

/** The last one whose separator is not behind the key, or the first. */
export function childFor(node: NodeBytes, key: Span): Child {
  if (node instanceof IndexedNode) return node.childFor(key);
  const { bytes, end } = node;
  let at = node.start + LEVEL_BYTES;
  let before = 0;
  for (let stride = STRIDE; stride > 0; ) {
    let next = at;
    let passed = 0;
    for (let i = 0; i < stride && next < end; i += 1) {
      passed += countAt(bytes, next);
      next = behindChild(bytes, next);
    }
    if (next < end && !isBehind(bytes, next, key)) {
      at = next;
      before += passed;
    } else stride = stride === 1 ? 0 : 1;
  }
  return { at, before };
}

/** The one with the item at `position`, of the node's `size`. The children of a list are passed from the nearer end. */
export function childAt(
  { bytes, start, end }: NodeBytes,
  shape: Shape,
  position: number,
  size: number,
): Child {
  assert(position >= 0 && position < size, "a node has the position that is asked for");
  const isFromEnd = !shape.hasKeys && 2 * position > size;
  let at = isFromEnd ? end : start + LEVEL_BYTES;
  let before = isFromEnd ? size : 0;
  if (isFromEnd) {
    while (before > position) {
      at -= KEYLESS_CHILD_BYTES;
      before -= countAt(bytes, at);
    }
  } else {
    for (let behind = countAt(bytes, at); behind <= position; behind += countAt(bytes, at)) {
      before = behind;
      at = behindChild(bytes, at);
    }
  }
  return { at, before };
}

/** Where the child begins that ends at `at`. */
export function childBefore({ bytes, start }: NodeBytes, shape: Shape, at: number): number {
  if (!shape.hasKeys) return at - KEYLESS_CHILD_BYTES;
  let before = start + LEVEL_BYTES;
  for (let child = before; child < at; child = behindChild(bytes, child)) before = child;
  return before;
}

/** The separator of the child behind that at `at`; undefined behind the last. */
export function separatorBehind({ bytes, end }: NodeBytes, at: number): Span | undefined {
  const next = behindChild(bytes, at);
  return next === end ? undefined : { bytes, start: separatorAt(bytes, next), end: behindChild(bytes, next) };
}

/** Of the children before and behind that at `at`, as far as there are any. */
export function pagesBeside({ bytes, start, end }: NodeBytes, at: number): number[] {
  let before = at;
  for (let child = start + LEVEL_BYTES; child < at; child = behindChild(bytes, child)) before = child;
  return [before, behindChild(bytes, at)]
    .filter((child) => child !== at && child < end)
    .map((child) => pageAt(bytes, child));
}

/** Whether the separator of the child at `at` is behind the key. */
function isBehind(bytes: Bytes, at: number, key: Span): boolean {
  return (
    compareSpans(bytes, separatorAt(bytes, at), behindChild(bytes, at), key.bytes, key.start, key.end) > 0
  );
}

/** With the positions of their items. `before`: how many come before the node. */
export function childrenOf(
  { bytes, start, end }: NodeBytes,
  before: number,
): { page: number; from: number; to: number }[] {
  const children = [];
  for (let at = start + LEVEL_BYTES, from = before; at < end; at = behindChild(bytes, at)) {
    const to = from + countAt(bytes, at);
    children.push({ page: pageAt(bytes, at), from, to });
    from = to;
  }
  return children;
}
