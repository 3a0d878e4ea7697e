/**
 * What a key's record holds of a collection: the roots of its trees.
 *
 * ```
 *  one tree   its root                                    (hash, list, set, stream, small sorted set)
 *  several    ┌──────┬───────────┬──────┬───────────┬──────┐
 *             │ 0xff │ size      │ root │ size      │ root │ …    (sorted set)
 *             │      │ u32       │      │ u32       │      │
 *             └──────┴───────────┴──────┴───────────┴──────┘
 * ```
 * A *whole* collection is a record of one leaf with all of its items, however many: so it travels to another partition,
 * into a backup and to those who ask for a value. `buildRecord` makes a record of it, with pages.
 */

import { allocUnsafeBytes, copyInto, EMPTY_BYTES } from "../core/bytes.js";
import type { CollectionType } from "../core/value-types.js";
import { atOnce, countSized, type Work } from "../core/work.js";
import { EditNode } from "./edit-node.js";
import { EditableTree, EMPTY_ROOT, PAGE_BYTES_MAX, type Pages } from "./editable-tree.js";
import {
  behindChild,
  Cursor,
  copyOfSpan,
  countOf,
  isEmpty,
  isLeaf,
  itemBytes,
  LEVEL_BYTES,
  levelOf,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
  setPageAt,
  spanOf,
  writeItem,
} from "./node.js";
import { EditableSortedSet, ORDER_SHAPE } from "./sorted-set.js";
import { STREAM_SHAPE } from "./stream-layout.js";
import { type PageReader, Tree } from "./tree.js";

/** Of the tree that holds the items in order. */
export const SHAPES: Readonly<Record<CollectionType, Shape>> = {
  hash: { hasKeys: true, hasValues: true, isHashed: true },
  list: { hasKeys: false, hasValues: true, isHashed: false },
  set: { hasKeys: true, hasValues: false, isHashed: true },
  zset: ORDER_SHAPE,
  stream: STREAM_SHAPE,
};

const NO_VALUE = spanOf(EMPTY_BYTES);

/** No tree has so many levels. */
const SEVERAL = 0xff;
const SIZE_BYTES = 4;

export function rootsOf(record: NodeBytes): readonly NodeBytes[] {
  const { bytes, start, end } = record;
  if (bytes[start] !== SEVERAL) return [record];
  const roots: NodeBytes[] = [];
  for (let at = start + 1; at < end; ) {
    const rootStart = at + SIZE_BYTES;
    at = rootStart + bytes.readUInt32LE(at);
    roots.push({ bytes, start: rootStart, end: at });
  }
  return roots;
}

/** Whether the record is less than the whole collection. */
export const hasPages = (record: NodeBytes): boolean => !isLeaf(record);

export function recordOf(roots: readonly NodeBytes[]): NodeBytes {
  if (roots.length === 1) return roots[0];
  const sizeBytes = roots.reduce((sum, { start, end }) => sum + SIZE_BYTES + end - start, 1);
  const record = allocUnsafeBytes(sizeBytes);
  record[0] = SEVERAL;
  let at = 1;
  for (const { bytes, start, end } of roots) {
    record.writeUInt32LE(end - start, at);
    copyInto(record, at + SIZE_BYTES, bytes, start, end);
    at += SIZE_BYTES + end - start;
  }
  return spanOf(record);
}

/** The record of a collection with these items, as leaves have them. `record`: of one that they are added to, at its end. */
export const buildRecord = (type: CollectionType, items: Span, pages: Pages, record?: NodeBytes): NodeBytes =>
  atOnce(buildingRecord(type, items, pages, record));

/** As `buildRecord`. The pages are written in its last step. */
export function* buildingRecord(
  type: CollectionType,
  items: Span,
  pages: Pages,
  record: NodeBytes = EMPTY_ROOT,
): Work<NodeBytes> {
  // A small hash keeps the order of its fields.
  const isSmall = isEmpty(record) && LEVEL_BYTES + items.end - items.start <= PAGE_BYTES_MAX;
  if (isSmall) return new EditNode(0, items.bytes, items.start, items.end);
  if (type === "zset") {
    const set = new EditableSortedSet(rootsOf(record), pages);
    yield* set.appending(items);
    return recordOf(set.finish());
  }
  const tree = new EditableTree(SHAPES[type], record, pages);
  yield* tree.appending(items);
  return tree.finish();
}

/** The items of a whole collection. */
export const itemsOfWhole = ({ bytes, start, end }: NodeBytes): Span => ({
  bytes,
  start: start + LEVEL_BYTES,
  end,
});

/** So many items that are keys alone: a set's members, or a sorted set's with their scores. */
export function* itemsOfKeys(count: number, keyAt: (i: number) => Span): Work<Span> {
  const leaf = new EditNode(0, EMPTY_BYTES, 0, 0);
  yield* countSized(count, (i) => {
    const key = keyAt(i);
    const at = leaf.end;
    leaf.splice(at, at, itemBytes(SHAPES.set, key, NO_VALUE));
    writeItem(leaf.bytes, at, SHAPES.set, key, NO_VALUE);
    return leaf.end - at;
  });
  return itemsOfWhole(leaf);
}

/** The record of the same collection in new pages of `target`. No item is looked at. */
export function* copyingRecord(record: NodeBytes, source: Pages, target: Pages): Work<NodeBytes> {
  const copy = copyOfSpan(record);
  for (const root of rootsOf(copy)) if (!isLeaf(root)) yield* copyingChildren(root, source, target);
  return copy;
}

/** `node` leads to the copies afterwards. */
function* copyingChildren(node: NodeBytes, source: Pages, target: Pages): Work {
  const { bytes, start, end } = node;
  for (let at = start + LEVEL_BYTES; at < end; at = behindChild(bytes, at)) {
    const child = copyOfSpan(source.peek(pageAt(bytes, at)));
    if (!isLeaf(child)) yield* copyingChildren(child, source, target);
    const page = target.newPage();
    target.write(page, child);
    setPageAt(bytes, at, page);
  }
  yield;
}

/** The tree that holds the items in order. */
export const itemTree = (type: CollectionType, record: NodeBytes, pages: PageReader): Tree =>
  new Tree(SHAPES[type], rootsOf(record)[0], pages);

/** The collection as one leaf, whatever its size. */
export function wholeOf(type: CollectionType, record: NodeBytes, pages: PageReader): NodeBytes {
  const [root] = rootsOf(record);
  if (isLeaf(root)) return root;
  const [{ leaf }] = partsOf(type, record, pages, Number.POSITIVE_INFINITY);
  return leaf;
}

/** Some items of a collection in a row, as a leaf. */
export interface CollectionPart {
  readonly leaf: NodeBytes;
  /** How many items come before them. */
  readonly after: number;
}

/**
 * A whole collection in parts of about `sizeBytes`, or of one item: at least one part. The next may be asked for in a later
 * turn: no page's memory is held meanwhile.
 */
export function partsOf(
  type: CollectionType,
  record: NodeBytes,
  pages: PageReader,
  sizeBytes: number,
): IterableIterator<CollectionPart> {
  return partsOfTree(itemTree(type, record, pages), sizeBytes);
}

/** As `partsOf`, of one of its trees. */
export function* partsOfTree(tree: Tree, sizeBytes: number): IterableIterator<CollectionPart> {
  const { shape } = tree;
  let leaf = new EditNode(0, EMPTY_BYTES, 0, 0);
  let after = 0;
  for (const { bytes, start, end } of tree.leaves()) {
    const full = leaf.end > LEVEL_BYTES && leaf.end + end - start > sizeBytes ? leaf : undefined;
    if (full !== undefined) leaf = new EditNode(0, EMPTY_BYTES, 0, 0);
    const at = leaf.end;
    leaf.splice(at, at, end - start);
    copyInto(leaf.bytes, at, bytes, start, end);
    if (full === undefined) continue;
    const count = countOf(full, shape);
    yield { leaf: full, after };
    after += count;
  }
  yield { leaf, after };
}

/** Lets go of all pages of a collection. */
export function dropPages(record: NodeBytes, pages: Pages): void {
  for (const root of rootsOf(record)) dropChildren(root, pages);
}

export function dropChildren(node: NodeBytes, pages: Pages): void {
  const areLeaves = levelOf(node) === 1;
  for (const page of childPages(node)) pages.dropTree(page, areLeaves);
}

/** The pages that a node leads to. */
export function childPages(node: NodeBytes): number[] {
  const pages: number[] = [];
  if (isLeaf(node)) return pages;
  const cursor = new Cursor();
  for (let at = node.start + LEVEL_BYTES; at < node.end; at = cursor.next) {
    cursor.readChild(node.bytes, at);
    pages.push(pageAt(node.bytes, at));
  }
  return pages;
}
