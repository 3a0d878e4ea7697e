/**
 * The pages of a partition's large collections, in the store's `meta` table.
 *
 * | key | |
 * | --- | --- |
 * | `p` page | the page |
 * | `x` page | it is dropped, and kept for somebody who reads the collection as it was |
 * | `t` page | so are it and all below it: they go a few at a time, as a large collection would hold everybody up |
 *
 * `page`: u48, big-endian. The numbers of pages are the same on all replicas; when a dropped one goes is each replica's
 * own affair. So is whether it stores the pages of the next entry ahead (precomputation.ts): nothing leads to those, and a replica
 * that finds some in a checkpoint or a snapshot removes them.
 */

import { PAGE_BYTES_MAX, type Pages } from "../../collections/editable-tree.js";
import { copyOfSpan, type NodeBytes } from "../../collections/node.js";
import { dropChildren } from "../../collections/record.js";
import { rememberedIdBelow } from "../../collections/stream-end.js";
import type { StreamId } from "../../collections/stream-id.js";
import { assert } from "../../core/assert.js";
import { copyInto, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import type { GroupStore, StoredValue } from "../../ports/storage-engine.js";
import { FreshPages } from "./fresh-pages.js";
import { InnerPageRoom, InnerPages } from "./inner-pages.js";
import { PageCopies } from "./page-copies.js";
import { PageFacts } from "./page-facts.js";
import type { ReadLimit } from "./read-limit.js";

const PAGE = "p";
const DROPPED = "x";
const DROPPED_TREE = "t";
const BEFORE_MARKS = DROPPED_TREE;
/** Listed at most: beyond that they are looked for in the store. */
const MARKS_MAX = 65_536;
/** Dropped pages that are removed for each new one: so they never pile up. */
export const SWEPT_A_PAGE = 2;
/** A page may be one item of megabytes, and is read to find those below it. A sweep ends once it has read this on top of 1 KiB a page. */
export const SWEPT_BYTES_MAX = 4 * 1024 * 1024;
const NO_VALUE: StoredValue = { bytes: EMPTY_BYTES, start: 0, end: 0 };

export class StorePages implements Pages {
  /** Pages made so far: the latest one's number. A part of the replicated state. */
  made = 0;
  /** Of all pages that this process has made. */
  writtenBytes = 0;
  /** How many these are, without those that were stored ahead. */
  writtenAtOnce = 0;
  /** While it holds pages back, the store lacks them. */
  readonly fresh = new FreshPages((page, node) => this.#put(page, node));
  readonly allocate = this.fresh.allocate;
  /** Set during a read that is to stop when it turns out long. */
  readLimit: ReadLimit | undefined = undefined;
  readonly #store: GroupStore;
  readonly #inner: InnerPages;
  #sizes: PageFacts<number> | undefined;
  #rememberedIds: PageFacts<StreamId> | undefined;
  #readers = 0;
  /**
   * Marks that are still to be removed. The store keeps the places of what was removed for a while, and would go through them
   * each time that it is asked for the next.
   */
  readonly #marks: Key[] = [];
  /** Those of them that lead to no others: they go unread. */
  readonly #markedLeaves = new Set<number>();
  /** The store may have others behind this key; undefined when it has none. */
  #unlistedAfter: Key | undefined = BEFORE_MARKS;

  /** The store may have pages whose numbers are beyond `made`. */
  #mayHaveAhead = false;
  readonly #copies = new Set<PageCopies>();
  #areLasting = true;
  #isClosed = false;

  constructor(store: GroupStore, room = new InnerPageRoom()) {
    this.#store = store;
    this.#inner = new InnerPages(room);
  }

  /** Goes on from a state in which so many had been made. */
  resumeAt(made: number): void {
    this.made = made;
    // A snapshot may still be installed while its replica is being closed.
    this.#areLasting = !this.#isClosed;
    this.#mayHaveAhead = true;
    this.#sizes = undefined;
    this.#rememberedIds = undefined;
    this.#inner.clear();
    this.#forgetMarks();
  }

  /** A page whose number is not given yet. It stays if `adoptAhead` comes before `removeAhead`, `newPage` and `sweep`. */
  storeAhead(page: number, node: NodeBytes): void {
    this.#mayHaveAhead = true;
    this.#put(page, node);
  }

  /** The numbers up to `made` are given, and what was stored ahead, of that size, counts as written. */
  adoptAhead(made: number, sizeBytes: number): void {
    this.#mayHaveAhead = false;
    this.made = made;
    this.writtenBytes += sizeBytes;
  }

  removeAhead(): void {
    if (!this.#mayHaveAhead) return;
    this.#mayHaveAhead = false;
    const range = { prefix: PAGE, start: keyOf(PAGE, this.made), exclusive: true };
    const keys = Array.from(this.#store.range("meta", range), ([key]) => key);
    for (const key of keys) this.#store.delete("meta", key);
  }

  newPage(): number {
    this.removeAhead();
    this.made += 1;
    return this.made;
  }

  /** Of a page that is read without the store. */
  copyOf(page: number): NodeBytes | undefined {
    return this.fresh.get(page) ?? this.#inner.get(page);
  }

  get expect(): Pages["expect"] {
    return this.readLimit?.expect;
  }

  read(page: number): NodeBytes {
    const node = this.copyOf(page) ?? this.#readStored(page);
    this.readLimit?.onRead(node);
    return node;
  }

  #readStored(page: number): NodeBytes {
    const node = this.#found(page, this.find(page));
    this.#inner.noteRead(page, node);
    return node;
  }

  peek(page: number): NodeBytes {
    return this.fresh.get(page) ?? this.#found(page, this.#store.peek("meta", keyOf(PAGE, page)));
  }

  sizeOf(page: number): number {
    this.#sizes ??= new PageFacts((asked) => {
      const { start, end } = this.peek(asked);
      return end - start;
    });
    return this.#sizes.of(page);
  }

  /** As `OpenCollection` has it. */
  rememberedId(page: number): StreamId {
    this.#rememberedIds ??= new PageFacts((asked) =>
      rememberedIdBelow(this.peek(asked), { read: (below) => this.peek(below) }),
    );
    return this.#rememberedIds.of(page);
  }

  #found(page: number, node: NodeBytes | undefined): NodeBytes {
    assert(node !== undefined, "group %: page % is missing", this.#store.group, page);
    return node;
  }

  /** Undefined when it is gone, or not made yet: for readers of a collection as it was, or is elsewhere. */
  find(page: number): NodeBytes | undefined {
    if (page > this.made) return undefined;
    return this.fresh.get(page) ?? this.#store.get("meta", keyOf(PAGE, page));
  }

  /** As `find`, for a reader of many turns: the store may have been closed since its last. */
  findKept(page: number): NodeBytes | undefined {
    return this.#areLasting ? this.find(page) : undefined;
  }

  /** As `find`, to be used before anything is written. */
  glance(page: number): NodeBytes | undefined {
    if (page > this.made) return undefined;
    return this.copyOf(page) ?? this.#store.peek("meta", keyOf(PAGE, page));
  }

  write(page: number, node: NodeBytes): void {
    this.writtenBytes += node.end - node.start;
    this.writtenAtOnce += 1;
    this.fresh.add(page, node);
  }

  #put(page: number, { bytes, start, end }: NodeBytes): void {
    const room = this.#store.reserveBrief("meta", keyOf(PAGE, page), end - start);
    copyInto(room.bytes, room.start, bytes, start, end);
  }

  /** Whether a page may be changed where it lies: nobody reads collections as they were. */
  get isUnread(): boolean {
    return this.#readers === 0 && this.#copies.size === 0;
  }

  /** As `OpenCollection.splicePage`, while `isUnread`. It counts as `drop` and `write` of the page do, once a command. */
  splice(page: number, newNumber: number, from: number, to: number, sizeBytes: number): NodeBytes {
    const node =
      this.fresh.splice(page, newNumber, from, to, sizeBytes) ??
      this.#spliceStored(page, newNumber, from, to, sizeBytes);
    if (newNumber === page) this.writtenBytes += sizeBytes - (to - from);
    else {
      this.#inner.forget(page);
      this.writtenBytes += node.end - node.start;
      this.writtenAtOnce += 1;
    }
    return node;
  }

  #spliceStored(page: number, newNumber: number, from: number, to: number, sizeBytes: number): NodeBytes {
    const key = keyOf(PAGE, page);
    const newKey = newNumber === page ? key : keyOf(PAGE, newNumber);
    return this.#store.splice("meta", key, { from, to, sizeBytes, newKey });
  }

  /** Before `splice`, of a page that the next commands on its key will change as well. */
  holdBack(page: number): void {
    if (!this.fresh.lacks(page)) return;
    this.fresh.takeOver(page, this.peek(page));
    this.#store.delete("meta", keyOf(PAGE, page));
  }

  drop(page: number): void {
    if (this.#readers === 0 && this.fresh.remove(page)) return;
    this.#inner.forget(page);
    // Now, though it may be kept: when it goes, it would take the room of readers that have begun since and never need it.
    if (this.#copies.size > 0) this.#copyForReaders(page);
    if (this.#readers === 0) this.#store.delete("meta", keyOf(PAGE, page));
    else this.#mark(DROPPED, page);
  }

  #copyForReaders(page: number): void {
    const readers = [...this.#copies].filter((copies) => copies.wants(page));
    const node = readers.length > 0 ? this.find(page) : undefined;
    if (node === undefined) return;
    const copy = copyOfSpan(node);
    for (const copies of readers) copies.add(page, copy);
  }

  /** For a reader of some seconds. Those that `keep` pages would never let the store lose one while they overlap. */
  copyWhatGoes(): PageCopies {
    const copies: PageCopies = new PageCopies(this, () => this.#copies.delete(copies));
    this.#copies.add(copies);
    return copies;
  }

  /** The same of the pages that are there now, between two commands and while they `areLasting`. */
  copyPresent(onEnding: () => void): PageCopies {
    // One that is held back would go without a copy.
    this.fresh.release();
    const copies = this.copyWhatGoes();
    copies.limitToPresent();
    copies.onEnding = onEnding;
    return copies;
  }

  /** False from `beginToEnd` until `resumeAt`, and for good after `close`. */
  get areLasting(): boolean {
    return this.#areLasting;
  }

  /** The store is about to be replaced or closed, in a later turn perhaps. */
  beginToEnd(): void {
    this.#areLasting = false;
    this.#endReaders();
  }

  #endReaders(): void {
    for (const copies of this.#copies) copies.onEnding?.();
  }

  dropTree(page: number, isLeaf = false): void {
    if (isLeaf) this.#markedLeaves.add(page);
    this.#mark(DROPPED_TREE, page);
  }

  #mark(kind: string, page: number): void {
    const mark = keyOf(kind, page);
    this.#store.put("meta", mark, NO_VALUE);
    if (this.#marks.push(mark) > MARKS_MAX) this.#forgetMarks();
  }

  #forgetMarks(): void {
    this.#marks.length = 0;
    this.#markedLeaves.clear();
    this.#unlistedAfter = BEFORE_MARKS;
  }

  /** Keeps all pages that are there until the function is called that it returns. */
  keep(): () => void {
    this.#readers += 1;
    let isKept = true;
    return () => {
      if (isKept) this.#readers -= 1;
      isKept = false;
    };
  }

  /** Removes up to so many pages that were dropped, and those that are stored ahead. */
  sweep(countMax: number): void {
    this.removeAhead();
    this.removeDropped(countMax);
  }

  /**
   * Removes up to so many pages that were dropped, at any time between two entries. Returns how much of `countMax` it has used:
   * a few large pages use all of it.
   */
  removeDropped(countMax: number): number {
    if (this.#readers > 0) return 0;
    const bytesMax = SWEPT_BYTES_MAX + countMax * PAGE_BYTES_MAX;
    for (let count = 0, readBytes = 0; count < countMax && readBytes < bytesMax; count += 1) {
      if (this.#marks.length === 0) this.#listMarks(countMax - count);
      const mark = this.#marks.pop();
      if (mark === undefined) return count;
      readBytes += this.#remove(mark);
    }
    return countMax;
  }

  #listMarks(countMax: number): void {
    const start = this.#unlistedAfter;
    if (start === undefined) return;
    for (const [mark] of this.#store.range("meta", { start, exclusive: true })) {
      if (this.#marks.push(mark) === countMax) break;
    }
    this.#unlistedAfter = this.#marks.at(-1);
  }

  /** Returns how much it has read. */
  #remove(mark: Key): number {
    const page = pageOf(mark);
    const goesUnread = this.#markedLeaves.delete(page) && this.#copies.size === 0;
    const node = mark.startsWith(DROPPED_TREE) && !goesUnread ? this.find(page) : undefined;
    this.#inner.forget(page);
    if (node !== undefined && this.#copies.size > 0) this.#copyForReaders(page);
    this.#store.delete("meta", keyOf(PAGE, page));
    this.#store.delete("meta", mark);
    if (node !== undefined) dropChildren(node, this);
    return node === undefined ? 0 : node.end - node.start;
  }

  /** The replica is gone, and other partitions can have the room of its copies. */
  close(): void {
    this.#isClosed = true;
    this.beginToEnd();
    this.#inner.clear();
  }

  /** All collections are gone. */
  clear(): void {
    this.#endReaders();
    if (this.made > 0) this.#store.clear("meta");
    this.fresh.clear();
    this.#inner.clear();
    this.#forgetMarks();
  }
}

export const keyOfPage = (page: number): Key => keyOf(PAGE, page);

/** So that pages made one after another lie beside each other. */
function keyOf(kind: string, page: number): Key {
  const high = Math.floor(page / 2 ** 24);
  return String.fromCharCode(
    kind.charCodeAt(0),
    high >>> 16,
    (high >>> 8) & 0xff,
    high & 0xff,
    (page >>> 16) & 0xff,
    (page >>> 8) & 0xff,
    page & 0xff,
  );
}

function pageOf(key: Key): number {
  let page = 0;
  for (let i = 1; i < key.length; i += 1) page = page * 256 + key.charCodeAt(i);
  return page;
}
