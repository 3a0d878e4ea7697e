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
import { HASH_BYTES, HASHES, hashedKey, hashFrom, hashOf } from "./hashed-keys.js";
import {
  Cursor,
  compareSpans,
  countAt,
  countOf,
  isLeaf,
  LEVEL_BYTES,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
  spanOf,
} from "./node.js";

/** Where the pages are. */
export interface PageReader {
  /** Stays as it is until the turn ends. */
  read(page: number): NodeBytes;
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
}

const NO_SPAN: Span = { bytes: EMPTY_BYTES, start: 0, end: 0 };

export class Tree {
  readonly shape: Shape;
  readonly #root: NodeBytes;
  readonly #pages: PageReader;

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
    return countOf(this.root, this.shape);
  }

  protected nodeOf(page: number): NodeBytes {
    return this.#pages.read(page);
  }

  /** For trees with keys. */
  seek(key: Span): Spot {
    if (isLeaf(this.root)) return this.#seekInLeaf(this.root, key, 0);
    const { leaf, before } = this.#leafOf(this.shape.isHashed ? hashedKey(key) : key);
    return this.#seekInLeaf(leaf, key, before);
  }

  /** Where a key belongs, or what a hashed one is ordered by. */
  #leafOf(key: Span): { leaf: NodeBytes; before: number; next: Span | undefined } {
    const cursor = new Cursor();
    let node = this.root;
    let before = 0;
    let next: Span | undefined;
    while (!isLeaf(node)) {
      const { bytes, end } = node;
      let chosen = node.start + LEVEL_BYTES;
      cursor.readChild(bytes, chosen);
      let behind = countAt(bytes, chosen);
      for (let at = cursor.next; at < end; at = cursor.next) {
        cursor.readChild(bytes, at);
        const { keyStart, keyEnd } = cursor;
        if (compareSpans(bytes, keyStart, keyEnd, key.bytes, key.start, key.end) > 0) {
          next = { bytes, start: keyStart, end: keyEnd };
          break;
        }
        before += behind;
        behind = countAt(bytes, at);
        chosen = at;
      }
      node = this.nodeOf(pageAt(bytes, chosen));
    }
    return { leaf: node, before, next };
  }

  #seekInLeaf({ bytes, start, end }: NodeBytes, key: Span, before: number): Spot {
    const cursor = new Cursor();
    const first = start + LEVEL_BYTES;
    let position = before;
    for (let at = first; at < end; at = cursor.next) {
      cursor.readItem(bytes, at, this.shape);
      const order = compareSpans(bytes, cursor.keyStart, cursor.keyEnd, key.bytes, key.start, key.end);
      if (order === 0) {
        const value = { bytes, start: cursor.valueStart, end: cursor.valueEnd };
        return { isFound: true, position, isAtLeafStart: false, value };
      }
      if (order > 0 && !this.shape.isHashed) {
        return { isFound: false, position, isAtLeafStart: at === first, value: NO_SPAN };
      }
      position += 1;
    }
    return { isFound: false, position, isAtLeafStart: false, value: NO_SPAN };
  }

  /**
   * Goes through the items of a hashed tree, at least so many, from where a cursor leads: 0 at first. Returns the next
   * cursor, 0 at the end. What is there from the first call to the last is found, whatever changes in between.
   */
  scan(from: number, countMin: number, onItem: (item: Cursor, bytes: Bytes) => void): number {
    if (from >= HASHES) return 0;
    const item = new Cursor();
    const start = allocUnsafeBytes(HASH_BYTES);
    start.writeUIntBE(from, 0, HASH_BYTES);
    let count = 0;
    for (let next: Span | undefined = spanOf(start); next !== undefined; ) {
      const found = this.#leafOf(next);
      const { bytes, end } = found.leaf;
      for (let at = found.leaf.start + LEVEL_BYTES; at < end; at = item.next) {
        item.readItem(bytes, at, this.shape);
        if (hashOf(bytes, item.keyStart, item.keyEnd) < from) continue;
        onItem(item, bytes);
        count += 1;
      }
      next = found.next;
      // A cursor cannot lead between keys with the same hash.
      if (next !== undefined && count >= countMin && next.end - next.start <= HASH_BYTES)
        return hashFrom(next);
    }
    return 0;
  }

  /** The leaf with the item at `position`, and how many items come before that leaf. */
  leafAt(position: number): { leaf: NodeBytes; before: number } {
    let node = this.root;
    let before = 0;
    const cursor = new Cursor();
    while (!isLeaf(node)) {
      const { bytes } = node;
      let at = node.start + LEVEL_BYTES;
      for (;;) {
        const count = countAt(bytes, at);
        if (position < before + count) break;
        before += count;
        cursor.readChild(bytes, at);
        at = cursor.next;
      }
      node = this.nodeOf(pageAt(bytes, at));
    }
    return { leaf: node, before };
  }

  /** Goes through the items from `position` on, forwards or backwards. The tree must not change meanwhile. */
  walk(position: number, direction: 1 | -1 = 1): Walk {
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

/** The items of a tree, one after another. */
export class Walk extends Cursor {
  /** Holds the key and the value of the current item. */
  bytes: Bytes = EMPTY_BYTES;
  readonly #tree: Tree;
  readonly #size: number;
  readonly #direction: 1 | -1;
  #position: number;
  /** Where the items of the leaf begin, and how many come before it. */
  #starts: number[] = [];
  #before = 0;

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
    const isInLeaf = position >= this.#before && position < this.#before + this.#starts.length;
    if (!isInLeaf) this.#enterLeaf(position);
    this.readItem(this.bytes, this.#starts[position - this.#before], this.#tree.shape);
    return true;
  }

  #enterLeaf(position: number): void {
    const { leaf, before } = this.#tree.leafAt(position);
    this.bytes = leaf.bytes;
    this.#before = before;
    this.#starts = [];
    for (let at = leaf.start + LEVEL_BYTES; at < leaf.end; at = this.next) {
      this.#starts.push(at);
      this.readItem(leaf.bytes, at, this.#tree.shape);
    }
  }
}
