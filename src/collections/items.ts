/** The items of a leaf (node.ts) for those outside the database: taken apart, put together, and compared. */
import { allocOwnBytes, type Bytes, concatBytes, EMPTY_BYTES } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { CollectionType } from "../core/value-types.js";
import { sortedItems } from "./hashed-keys.js";
import { Cursor, itemBytes, LEVEL_BYTES, type NodeBytes, type Span, spanOf, writeItem } from "./node.js";
import { itemsIn } from "./parts.js";
import { itemsOfWhole, SHAPES } from "./record.js";
import { orderKey, readScore, SCORE_BYTES } from "./sorted-set.js";
import { isStreamItem } from "./stream-layout.js";

const NO_SPAN: Span = spanOf(EMPTY_BYTES);

/**
 * What an item is made of. `name`: a hash's field, a member of a set or a sorted set. `value`: of a field, or a list's
 * element. What its type does not have is empty, and 0.
 */
export interface Item {
  readonly name: Span;
  readonly value: Span;
  readonly score: number;
}

/** An item as it is put into a leaf: parts that its type does not have may be left out. */
export type NewItem = Partial<Item>;

export function* itemsOf(type: CollectionType, leaf: NodeBytes): IterableIterator<Item> {
  const { bytes, start, end } = leaf;
  const shape = SHAPES[type];
  const headBytes = type === "zset" ? SCORE_BYTES : 0;
  const cursor = new Cursor();
  for (let at = start + LEVEL_BYTES; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, shape);
    const { keyStart, keyEnd, valueStart, valueEnd } = cursor;
    yield {
      name: { bytes, start: keyStart + headBytes, end: keyEnd },
      value: { bytes, start: valueStart, end: valueEnd },
      score: headBytes === 0 ? 0 : readScore(bytes, keyStart),
    };
  }
}

/** Items one after the other, as a leaf that grows. */
export class LeafWriter {
  readonly #type: CollectionType;
  #bytes: Bytes = allocOwnBytes(1024);
  #end = LEVEL_BYTES;

  constructor(type: CollectionType) {
    this.#type = type;
    this.#bytes[0] = 0;
  }

  /** Of the leaf; an empty one has 1. */
  get sizeBytes(): number {
    return this.#end;
  }

  get isEmpty(): boolean {
    return this.#end === LEVEL_BYTES;
  }

  add({ name = NO_SPAN, value = NO_SPAN, score = 0 }: NewItem): void {
    const shape = SHAPES[this.#type];
    const key = this.#type === "zset" ? orderKey(score, name) : name;
    const end = this.#end + itemBytes(shape, key, value);
    if (end > this.#bytes.length) {
      const larger = allocOwnBytes(Math.max(end, 2 * this.#bytes.length));
      this.#bytes.copy(larger, 0, 0, this.#end);
      this.#bytes = larger;
    }
    this.#end = writeItem(this.#bytes, this.#end, shape, key, value);
  }

  /** The leaf; what is added from now on begins another one. */
  take(): Bytes {
    const leaf = this.#bytes.subarray(0, this.#end);
    this.#bytes = allocOwnBytes(1024);
    this.#bytes[0] = 0;
    this.#end = LEVEL_BYTES;
    return leaf;
  }
}

const partsOf = (
  { keyStart, keyEnd, valueStart, valueEnd }: Cursor,
  bytes: Bytes,
): [key: Span, value: Span] => [
  { bytes, start: keyStart, end: keyEnd },
  { bytes, start: valueStart, end: valueEnd },
];

/** Throws `BAD_REQUEST` for what is no leaf of such items, or has none. */
export function checkLeaf(type: CollectionType, { bytes, start, end }: NodeBytes): void {
  const malformed = new MinikeyError("BAD_REQUEST", `these are no items of a ${type}`);
  if (end - start <= LEVEL_BYTES || bytes[start] !== 0) throw malformed;
  const shape = SHAPES[type];
  const cursor = new Cursor();
  for (let at = start + LEVEL_BYTES; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, shape);
    // A size of hundreds of bytes reads as NaN.
    if (!(cursor.next <= end)) throw malformed;
    if (type === "stream" && !isStreamItem(...partsOf(cursor, bytes))) throw malformed;
    if (type !== "zset") continue;
    const hasScore = cursor.keyEnd - cursor.keyStart >= SCORE_BYTES;
    if (!hasScore || Number.isNaN(readScore(bytes, cursor.keyStart))) throw malformed;
  }
}

/** The same leaf for the same collection: hashes and sets are in no order, so their items are sorted. */
export function sortedLeaf(type: CollectionType, leaf: Bytes): Bytes {
  const shape = SHAPES[type];
  if (!shape.isHashed) return leaf;
  const sorted = sortedItems(itemsOfWhole(spanOf(leaf)), shape);
  return concatBytes([
    leaf.subarray(0, LEVEL_BYTES),
    ...Array.from(sorted, ({ start, end }) => leaf.subarray(start, end)),
  ]);
}

/** A whole collection in leaves of about `sizeBytes`, each with the number of items before it: cut as by parts.ts. */
export function* cutLeaf(
  type: CollectionType,
  leaf: Bytes,
  sizeBytes: number,
): IterableIterator<{ readonly after: number; readonly leaf: Bytes }> {
  let after = 0;
  let count = 0;
  let start = LEVEL_BYTES;
  const cut = (end: number): Bytes => concatBytes([leaf.subarray(0, LEVEL_BYTES), leaf.subarray(start, end)]);
  for (const item of itemsIn(itemsOfWhole(spanOf(leaf)), SHAPES[type])) {
    if (item.start > start && LEVEL_BYTES + item.end - start > sizeBytes) {
      yield { after, leaf: cut(item.start) };
      after = count;
      ({ start } = item);
    }
    count += 1;
  }
  yield { after, leaf: start === LEVEL_BYTES ? leaf : cut(leaf.length) };
}
