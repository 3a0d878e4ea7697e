/**
 * A change to one item that neither splits nor joins pages, made where the collection is stored. Nothing is copied: the leaf is
 * changed, and each page on the way to it gets its new number and count.
 *
 * Invariant: it leaves the bytes and numbers that editable-tree.ts would. Each replica chooses between the two by itself.
 */
import type { Bytes } from "../core/bytes.js";
import { childBefore } from "./children.js";
import { areJoined, JOINED_BYTES_MAX, PAGE_BYTES_MAX } from "./editable-tree.js";
import { hasItem, type ItemPath, type Step } from "./item-path.js";
import {
  behindChild,
  bytesIn,
  countAt,
  itemBytes,
  LEVEL_BYTES,
  type NodeBytes,
  pageAt,
  type Span,
  setCountAt,
  setPageAt,
  writeItem,
} from "./node.js";
import type { StreamId } from "./stream-id.js";
import type { PageReader } from "./tree.js";

/**
 * A stored collection that nobody reads as it was, for one command. What is read lasts until the first change. A change puts room
 * for `sizeBytes` in the place of `[from, to)`, and returns the whole, to be written to before the next one.
 */
export interface OpenCollection extends PageReader {
  readonly record: NodeBytes;
  /** Of a page, in bytes. */
  sizeOf(page: number): number;
  /** `rememberedIdBelow` the first child of a stream's root. */
  rememberedId(page: number): StreamId;
  /** The number that the page has once it is changed: a command gives it one new number. */
  newNumberOf(page: number): number;
  splicePage(page: number, newNumber: number, from: number, to: number, sizeBytes: number): NodeBytes;
  spliceRecord(from: number, to: number, sizeBytes: number): NodeBytes;
  /** After the last change. */
  finish(): void;
}

// --- Whether it can be done ---

/** Whether the item can be put at the end of the path, in the place of what is there. */
export function canPut({ shape, steps, leaf, from, to }: ItemPath, key: Span, value: Span): boolean {
  const leafBytes = bytesIn(leaf) + Math.max(0, itemBytes(shape, key, value) - (to - from));
  return leafBytes <= PAGE_BYTES_MAX && steps.every(isUsual);
}

const isUsual = ({ node }: Step): boolean => bytesIn(node) <= PAGE_BYTES_MAX;

/** Whether the item can go, and leave all pages and levels there. */
export function canRemove(collection: OpenCollection, path: ItemPath): boolean {
  const { steps, leaf, from, to } = path;
  let childBytes = bytesIn(leaf) - (to - from);
  if (childBytes === LEVEL_BYTES || bytesIn(leaf) > PAGE_BYTES_MAX) return false;
  for (let i = steps.length - 1; i >= 0; i -= 1) {
    if (childBytes <= JOINED_BYTES_MAX && joinsNeighbour(collection, path, steps[i], childBytes))
      return false;
    childBytes = bytesIn(steps[i].node);
  }
  return steps.length === 0 || hasSeveralChildren(steps[0].node);
}

function joinsNeighbour(
  collection: OpenCollection,
  { shape }: ItemPath,
  step: Step,
  childBytes: number,
): boolean {
  const { node, offset } = step;
  const at = node.start + offset;
  if (offset > LEVEL_BYTES) {
    const before = pageAt(node.bytes, childBefore(node, shape, at));
    if (areJoined(collection.sizeOf(before), childBytes)) return true;
  }
  const behind = behindChild(node.bytes, at);
  return behind < node.end && areJoined(childBytes, collection.sizeOf(pageAt(node.bytes, behind)));
}

const hasSeveralChildren = ({ bytes, start, end }: NodeBytes): boolean =>
  behindChild(bytes, start + LEVEL_BYTES) < end;

// --- Doing it ---

/** What becomes of a root's child. */
interface ChangedChild {
  /** In the record. */
  readonly offset: number;
  readonly page: number;
  added: number;
}

/** The changes of one command. All paths are found before the first; the roots are written last, and once. */
export class InPlaceEdit {
  readonly #collection: OpenCollection;
  readonly #children: ChangedChild[] = [];

  constructor(collection: OpenCollection) {
    this.#collection = collection;
  }

  /** `key` and `value` lie outside the collection. */
  put(path: ItemPath, key: Span, value: Span): void {
    const { shape } = path;
    const leaf = this.#splice(path, itemBytes(shape, key, value), hasItem(path) ? 0 : 1);
    writeItem(leaf.bytes, leaf.start + path.from, shape, key, value);
  }

  remove(path: ItemPath): void {
    this.#splice(path, 0, -1);
  }

  finish(): void {
    if (this.#children.length > 0) {
      const { bytes, start } = this.#collection.spliceRecord(0, 0, 0);
      for (const { offset, page, added } of this.#children) changeChild(bytes, start + offset, page, added);
    }
    this.#collection.finish();
  }

  /** Returns the leaf, with room for `sizeBytes` in the item's place. A root that is a leaf is the whole record. */
  #splice({ steps, from, to }: ItemPath, sizeBytes: number, added: number): NodeBytes {
    const collection = this.#collection;
    if (steps.length === 0) return collection.spliceRecord(from, to, sizeBytes);
    const offset = steps[0].node.start - collection.record.start + steps[0].offset;
    const earlier = this.#children.find((child) => child.offset === offset);
    let page = earlier?.page ?? steps[0].page;
    let newNumber = collection.newNumberOf(page);
    if (earlier === undefined) this.#children.push({ offset, page: newNumber, added });
    else earlier.added += added;
    for (let depth = 1; depth < steps.length; depth += 1) {
      const { bytes, start } = collection.splicePage(page, newNumber, 0, 0, 0);
      const at = start + steps[depth].offset;
      page = pageAt(bytes, at);
      newNumber = collection.newNumberOf(page);
      changeChild(bytes, at, newNumber, added);
    }
    return collection.splicePage(page, newNumber, from, to, sizeBytes);
  }
}

function changeChild(bytes: Bytes, at: number, page: number, added: number): void {
  setPageAt(bytes, at, page);
  setCountAt(bytes, at, countAt(bytes, at) + added);
}

// --- A command's only change: false when nothing is done ---

export function tryPut(collection: OpenCollection, path: ItemPath, key: Span, value: Span): boolean {
  if (!canPut(path, key, value)) return false;
  const edit = new InPlaceEdit(collection);
  edit.put(path, key, value);
  edit.finish();
  return true;
}

export function tryRemove(collection: OpenCollection, path: ItemPath): boolean {
  if (!canRemove(collection, path)) return false;
  const edit = new InPlaceEdit(collection);
  edit.remove(path);
  edit.finish();
  return true;
}
