/**
 * A collection too large for one record: an ordered tree of pages that counts what is below each of them. So an item is
 * found by its key or by its position, in the time that a few pages take, however many items there are.
 *
 * The root lies in the key's record. A small collection is a root alone, a leaf; and all items of a collection in a row,
 * of whatever size, are a leaf, too: that is how a whole one travels.
 *
 * A page never changes. A write makes those anew that lead to what it changes (editable-tree.ts), so that a root, once
 * read, shows the collection as it was, as long as its pages are kept.
 */
import { allocUnsafeBytes, type Bytes, EMPTY_BYTES } from "../core/bytes.js";
import { childAt, childFor, STRIDE, separatorBehind } from "./children.js";
import { briefHashedKey, HASH_BYTES, HASHES, hashFrom, hashOf } from "./hashed-keys.js";
import {
  behindItem,
  behindSize,
  behindSpan,
  Cursor,
  compareSpans,
  countAt,
  countOf,
  isLeaf,
  isSameSpan,
  LEVEL_BYTES,
  levelOf,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
  spanOf,
} from "./node.js";

/** Where the pages are. */
export interface PageReader {
  /** Stays as it is until the turn ends; for a command of the log, until the command ends. */
  read(page: number): NodeBytes;
  /** For who loads pages ahead: these items are about to be read. */
  readonly expect?: ((range: ItemRange) => void) | undefined;
}

/** Positions in the tree of that shape; `to` is not among them. */
export interface ItemRange {
  readonly shape: Shape;
  readonly from: number;
  readonly to: number;
}

/** Where a key is, or would be. */
export interface Spot {
  readonly isFound: boolean;
  /** How many items come before it. */
  readonly position: number;
  /** It comes before all other items of its leaf, and not behind those of the leaf before. */
  readonly isAtLeafStart: boolean;
  /** Of the value, when the key is there. */
  readonly value: Span;
  /** Where the item begins in the bytes of its leaf, or would. */
  readonly at: number;
}

const NO_SPAN: Span = { bytes: EMPTY_BYTES, start: 0, end: 0 };

export class Tree {
  readonly shape: Shape;
  readonly #root: NodeBytes;
  readonly #pages: PageReader;
  #size: number | undefined;

  constructor(shape: Shape, root: NodeBytes, pages: PageReader) {
    this.shape = shape;
    this.#root = root;
    this.#pages = pages;
  }

  get root(): NodeBytes {
    return this.#root;
  }

  /** How many items there are. */
  get size(): number {
    this.#size ??= countOf(this.root, this.shape);
    return this.#size;
  }

  /** What was found out about the items holds no longer. `added`: how many more there are, if that is known. */
  protected onChange(added?: number): void {
    this.#size = added === undefined || this.#size === undefined ? undefined : this.#size + added;
  }

  /** A page that is searched. What `seek` and `scan` find lasts as long as it does. */
  protected nodeOf(page: number): NodeBytes {
    return this.#pages.read(page);
  }

  /** A leaf that is walked over: it lasts as long as one that is `read`, or until it is changed. */
  protected leafOf(page: number): NodeBytes {
    return this.#pages.read(page);
  }

  /** For trees with keys. */
  seek(key: Span): Spot {
    const { root, shape } = this;
    if (isLeaf(root)) return seekInLeaf(root, shape, key);
    const order = shape.isHashed ? briefHashedKey(key) : key;
    let node = root;
    let before = 0;
    while (!isLeaf(node)) {
      const child = childFor(node, order);
      before += child.before;
      node = this.nodeOf(pageAt(node.bytes, child.at));
    }
    return seekInLeaf(node, shape, key, before);
  }

  /** The leaf that a hashed key belongs to, how many items come before it, and the separator of the next. */
  #leafFor(order: Span): { leaf: NodeBytes; before: number; next: Span | undefined } {
    let before = 0;
    let node = this.root;
    let next: Span | undefined;
    while (!isLeaf(node)) {
      const { at, before: passed } = childFor(node, order);
      before += passed;
      next = separatorBehind(node, at) ?? next;
      node = this.nodeOf(pageAt(node.bytes, at));
    }
    return { leaf: node, before, next };
  }

  /**
   * Goes through the items of a hashed tree from where a cursor leads: 0 at first. Returns the next cursor, 0 at the
   * end. What is there from the first call to the last is found, whatever changes in between. `isEnough` is asked
   * behind a leaf, so each call gets further.
   */
  scan(from: number, isEnough: () => boolean, onItem: (item: Cursor, bytes: Bytes) => void): number {
    if (from >= HASHES) return 0;
    const item = new Cursor();
    let isFirstLeaf = true;
    for (let next: Span | undefined = orderOfCursor(from); next !== undefined; ) {
      const found = this.#leafFor(next);
      const { bytes, end } = found.leaf;
      for (let at = found.leaf.start + LEVEL_BYTES; at < end; at = item.next) {
        item.readItem(bytes, at, this.shape);
        if (isFirstLeaf && hashOf(bytes, item.keyStart, item.keyEnd) < from) continue;
        onItem(item, bytes);
      }
      isFirstLeaf = false;
      next = found.next;
      // A cursor cannot lead between keys with the same hash.
      if (next !== undefined && next.end - next.start <= HASH_BYTES && isEnough()) return hashFrom(next);
    }
    return 0;
  }

  /** The leaf with the item at `position`, and how many items come before that leaf. */
  leafAt(position: number): { leaf: NodeBytes; before: number } {
    let node = this.root;
    let before = 0;
    let { size } = this;
    while (!isLeaf(node)) {
      const child = childAt(node, this.shape, position - before, size);
      before += child.before;
      size = countAt(node.bytes, child.at);
      const page = pageAt(node.bytes, child.at);
      node = levelOf(node) === 1 ? this.leafOf(page) : this.nodeOf(page);
    }
    return { leaf: node, before };
  }

  /** A hint: a `scan` from that cursor will go through about so many items, or bytes. */
  expectScan(cursor: number, countMax: number, bytesMax: number): void {
    if (this.#pages.expect === undefined || cursor >= HASHES) return;
    const { leaf, before } = this.#leafFor(orderOfCursor(cursor));
    const inLeaf = countOf(leaf, this.shape);
    const count = Math.min(countMax, Math.ceil((inLeaf * bytesMax) / (leaf.end - leaf.start)));
    this.#pages.expect({ shape: this.shape, from: before, to: before + inLeaf + count });
  }

  /**
   * Goes through the items from `position` on, forwards or backwards. The tree must not change meanwhile. `count`: a hint, of how many.
   */
  walk(position: number, direction: 1 | -1 = 1, count = 0): Walk {
    const from = direction === 1 ? position : position + 1 - count;
    this.#pages.expect?.({ shape: this.shape, from, to: from + count });
    return new Walk(this, position, direction);
  }

  /** The items in order, as they lie in the leaves: of all these spans in a row, and a level of 0, is the whole tree. */
  *leaves(): IterableIterator<Span> {
    const { size } = this;
    for (let position = 0; position < size; ) {
      const { leaf, before } = this.leafAt(position);
      // Before the yield: the leaf's memory may be gone after it.
      position = before + countOf(leaf, this.shape);
      yield { bytes: leaf.bytes, start: leaf.start + LEVEL_BYTES, end: leaf.end };
    }
  }
}

function orderOfCursor(cursor: number): Span {
  const hash = allocUnsafeBytes(HASH_BYTES);
  hash.writeUIntBE(cursor, 0, HASH_BYTES);
  return spanOf(hash);
}

function foundAt(position: number, bytes: Bytes, at: number, { hasValues }: Shape): Spot {
  const keyEnd = behindSpan(bytes, at);
  const value = hasValues
    ? { bytes, start: behindSize(bytes, keyEnd), end: behindSpan(bytes, keyEnd) }
    : NO_SPAN;
  return { isFound: true, position, isAtLeafStart: false, value, at };
}

const missingAt = (position: number, at: number, isAtLeafStart: boolean): Spot => ({
  isFound: false,
  position,
  isAtLeafStart,
  value: NO_SPAN,
  at,
});

/** `before`: how many items come before the leaf. */
export function seekInLeaf(leaf: NodeBytes, shape: Shape, key: Span, before = 0): Spot {
  return shape.isHashed ? seekAmong(leaf, shape, key, before) : seekInOrder(leaf, shape, key, before);
}

/** In a leaf whose items are in the order of their keys. */
function seekInOrder({ bytes, start, end }: NodeBytes, shape: Shape, key: Span, before: number): Spot {
  let position = before;
  // The items before `at` are smaller than the key.
  for (let at = start + LEVEL_BYTES, stride = STRIDE; at < end; ) {
    let item = at;
    let next = behindItem(bytes, item, shape);
    let passed = 0;
    for (; passed + 1 < stride && next < end; passed += 1) {
      item = next;
      next = behindItem(bytes, item, shape);
    }
    const keyEnd = behindSpan(bytes, item);
    const order = compareSpans(bytes, behindSize(bytes, item), keyEnd, key.bytes, key.start, key.end);
    if (order === 0) return foundAt(position + passed, bytes, item, shape);
    if (order < 0) {
      at = next;
      position += passed + 1;
    } else if (passed > 0) stride = 1;
    else return missingAt(position, at, position === before);
  }
  return missingAt(position, end, false);
}

/** In a leaf whose items are in no order. A new one belongs behind them. */
function seekAmong({ bytes, start, end }: NodeBytes, shape: Shape, key: Span, before: number): Spot {
  const { hasValues } = shape;
  // An empty key ends with its size.
  const lastByte = key.end > key.start ? key.bytes[key.end - 1] : 0;
  let position = before;
  for (let at = start + LEVEL_BYTES; at < end; position += 1) {
    const keyEnd = behindSpan(bytes, at);
    if (bytes[keyEnd - 1] === lastByte && isSameSpan(bytes, behindSize(bytes, at), keyEnd, key)) {
      return foundAt(position, bytes, at, shape);
    }
    at = hasValues ? behindSpan(bytes, keyEnd) : keyEnd;
  }
  return missingAt(position, end, false);
}

/** The items of a tree, one after another. */
export class Walk extends Cursor {
  /** Holds the key and the value of the current item. */
  bytes: Bytes = EMPTY_BYTES;
  readonly #tree: Tree;
  readonly #size: number;
  readonly #direction: 1 | -1;
  #position: number;
  #leafEnd = 0;
  /** Backwards: where the items of the leaf begin that are still to come. */
  readonly #starts: number[] = [];

  constructor(tree: Tree, position: number, direction: 1 | -1) {
    super();
    this.#tree = tree;
    this.#size = tree.size;
    this.#direction = direction;
    this.#position = position - direction;
  }

  /** How many items come before the current one. */
  get position(): number {
    return this.#position;
  }

  /** Goes to the next item; false at the end. */
  advance(): boolean {
    const position = this.#position + this.#direction;
    if (position < 0 || position >= this.#size) return false;
    this.#position = position;
    const at = this.#nextInLeaf() ?? this.#enterLeaf(position);
    this.readItem(this.bytes, at, this.#tree.shape);
    return true;
  }

  #nextInLeaf(): number | undefined {
    if (this.#direction === -1) return this.#starts.pop();
    return this.next < this.#leafEnd ? this.next : undefined;
  }

  /** Returns where the item at `position` begins. */
  #enterLeaf(position: number): number {
    const { leaf, before } = this.#tree.leafAt(position);
    this.bytes = leaf.bytes;
    this.#leafEnd = leaf.end;
    let at = leaf.start + LEVEL_BYTES;
    for (let passed = before; passed < position; passed += 1) {
      if (this.#direction === -1) this.#starts.push(at);
      at = behindItem(leaf.bytes, at, this.#tree.shape);
    }
    return at;
  }
}
