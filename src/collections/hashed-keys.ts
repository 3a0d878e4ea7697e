/**
 * The order of hashes and sets: by a hash of their keys, and by the keys where that is the same. So whoever goes through
 * them needs to remember no more than a number, and no pattern in the keys makes the tree's separators long.
 *
 * A leaf has its items in the order in which they came, until it is split.
 */
import { allocOwnBytes, allocUnsafeBytes, type Bytes, copyInto } from "../core/bytes.js";
import { float64s, uint32s } from "../core/columns.js";
import { sortedPlaces } from "../core/merge-sort.js";
import { atOnce, countSized, repeat, type Work } from "../core/work.js";
import type { EditNode } from "./edit-node.js";
import { behindItem, Cursor, compareSpans, LEVEL_BYTES, type Shape, type Span } from "./node.js";

export const HASH_BYTES = 6;
/** All hashes are below it. */
export const HASHES = 2 ** (8 * HASH_BYTES);
const HASH_HIGH_MASK = 0xffff;

/** Of what is on disk: it never changes. */
export function hashOf(bytes: Bytes, start: number, end: number): number {
  let low = 0x811c9dc5;
  let high = 0x2545f491;
  for (let i = start; i < end; i += 1) {
    low = Math.imul(low ^ bytes[i], 0x01000193);
    high = Math.imul(high ^ bytes[i], 0x9e3779b1);
  }
  low = mix(low ^ (high >>> 15));
  high = mix(high ^ (low >>> 13)) & HASH_HIGH_MASK;
  return high * 2 ** 32 + (low >>> 0);
}

/** The finalizer of MurmurHash3. */
function mix(value: number): number {
  let x = value;
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return x ^ (x >>> 16);
}

/** What the tree is ordered by: the hash, and the key. */
export const hashedKey = (key: Span): Span =>
  writeHashedKey(allocUnsafeBytes(HASH_BYTES + key.end - key.start), key);

const scratch = allocOwnBytes(256);

/** As `hashedKey`, valid until the next call. */
export const briefHashedKey = (key: Span): Span =>
  HASH_BYTES + key.end - key.start <= scratch.length ? writeHashedKey(scratch, key) : hashedKey(key);

function writeHashedKey(target: Bytes, { bytes, start, end }: Span): Span {
  const hash = hashOf(bytes, start, end);
  const high = Math.floor(hash / 2 ** 24);
  for (let i = 0; i < 3; i += 1) {
    target[2 - i] = high >>> (8 * i);
    target[5 - i] = hash >>> (8 * i);
  }
  copyInto(target, HASH_BYTES, bytes, start, end);
  return { bytes: target, start: 0, end: HASH_BYTES + end - start };
}

/** The smallest hash of what is not before a separator. */
export function hashFrom({ bytes, start, end }: Span): number {
  let hash = 0;
  for (let i = 0; i < HASH_BYTES; i += 1) hash = hash * 256 + (start + i < end ? bytes[start + i] : 0);
  return hash;
}

/** Puts the items of a leaf in order. */
export function sortLeaf(leaf: EditNode, shape: Shape): void {
  const { bytes, end } = leaf;
  // One item, which may be large.
  if (behindItem(bytes, LEVEL_BYTES, shape) === end) return;
  const sorted = allocUnsafeBytes(end);
  let at = LEVEL_BYTES;
  for (const item of sortedItems({ bytes, start: LEVEL_BYTES, end }, shape)) {
    copyInto(sorted, at, bytes, item.start, item.end);
    at += item.end - item.start;
  }
  sorted.copy(bytes, LEVEL_BYTES, LEVEL_BYTES, end);
}

/** Where the items lie that are in a row, in the order of the tree. */
export const sortedItems = (items: Span, shape: Shape): IterableIterator<Span> =>
  atOnce(sortingItems(items, shape));

/** As `sortedItems`. There may be millions: none is an object for long. */
export function* sortingItems({ bytes, start, end }: Span, shape: Shape): Work<IterableIterator<Span>> {
  let count = 0;
  let at = start;
  yield* repeat(() => {
    if (at >= end) return false;
    at = behindItem(bytes, at, shape);
    count += 1;
    return true;
  });
  const starts = uint32s(count + 1);
  const hashes = float64s(count);
  const [item, other] = [new Cursor(), new Cursor()];
  starts[0] = start;
  yield* countSized(count, (i) => {
    item.readItem(bytes, starts[i], shape);
    starts[i + 1] = item.next;
    hashes[i] = hashOf(bytes, item.keyStart, item.keyEnd);
    return item.keyEnd - item.keyStart;
  });
  const places = yield* sortedPlaces(hashes, (a, b) => {
    item.readItem(bytes, starts[a], shape);
    other.readItem(bytes, starts[b], shape);
    return compareSpans(bytes, item.keyStart, item.keyEnd, bytes, other.keyStart, other.keyEnd);
  });
  return itemsAt(places, bytes, starts);
}

function* itemsAt(places: Uint32Array, bytes: Bytes, starts: Uint32Array): IterableIterator<Span> {
  for (const i of places) yield { bytes, start: starts[i], end: starts[i + 1] };
}
