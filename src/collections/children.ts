/** Which child of an inner node a key belongs to. */
import { type Bytes, copyBytes } from "../core/bytes.js";
import { Cursor, compareSpans, countAt, LEVEL_BYTES, type NodeBytes, type Span } from "./node.js";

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
    const cursor = new Cursor();
    for (let at = LEVEL_BYTES, before = 0; at < this.end; at = cursor.next) {
      cursor.readChild(this.bytes, at);
      children.push(at, before);
      before += countAt(this.bytes, at);
    }
    this.#children = Uint32Array.from(children);
  }

  childFor(key: Span): Child {
    const children = this.#children;
    const cursor = new Cursor();
    let low = 0;
    let high = children.length / 2 - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      cursor.readChild(this.bytes, children[2 * middle]);
      if (isBehind(this.bytes, cursor, key)) high = middle - 1;
      else low = middle;
    }
    return { at: children[2 * low], before: children[2 * low + 1] };
  }
}

/** The last one whose separator is not behind the key, or the first. */
export function childFor(node: NodeBytes, key: Span): Child {
  if (node instanceof IndexedNode) return node.childFor(key);
  const { bytes, end } = node;
  const cursor = new Cursor();
  let at = node.start + LEVEL_BYTES;
  let before = 0;
  cursor.readChild(bytes, at);
  for (let next = cursor.next; next < end; next = cursor.next) {
    cursor.readChild(bytes, next);
    if (isBehind(bytes, cursor, key)) break;
    before += countAt(bytes, at);
    at = next;
  }
  return { at, before };
}

/** The separator of the child behind that at `at`; undefined behind the last. */
export function separatorBehind({ bytes, end }: NodeBytes, at: number): Span | undefined {
  const cursor = new Cursor();
  cursor.readChild(bytes, at);
  if (cursor.next === end) return undefined;
  cursor.readChild(bytes, cursor.next);
  return { bytes, start: cursor.keyStart, end: cursor.keyEnd };
}

const isBehind = (bytes: Bytes, { keyStart, keyEnd }: Cursor, key: Span): boolean =>
  compareSpans(bytes, keyStart, keyEnd, key.bytes, key.start, key.end) > 0;
