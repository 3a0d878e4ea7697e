/**
 * Changes to a tree. They are gathered in copies of the pages that they touch; `finish` writes these, as new pages, and
 * gives the root for the key's record. Until then nothing has changed, and a change that is given up leaves nothing.
 *
 * Pages are about `PAGE_BYTES_MAX` at most, unless a single item is larger; a page that has become small joins a
 * neighbour. Where items are added at an end again and again, the pages behind that stay full.
 *
 * Where pages are split and joined is a part of the log's format: transactions name pages by their numbers. So is
 * the choice between `drop` and `dropTree`: only the first takes a page off what a transaction counts as written.
 */

import { allocUnsafeBytes, copyInto, EMPTY_BYTES } from "../core/bytes.js";
import { atOnce, repeat, visitAll, type Work } from "../core/work.js";
import { childAt, childBefore } from "./children.js";
import { type Allocate, EditNode } from "./edit-node.js";
import { hashedKey, sortingItems, sortLeaf } from "./hashed-keys.js";
import { LargePages } from "./large-pages.js";
import {
  behindChild,
  behindItem,
  Cursor,
  childBytes,
  countAt,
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
  setCountAt,
  setPageAt,
  spanOf,
  writeChild,
  writeItem,
} from "./node.js";
import { type PageReader, type Spot, Tree } from "./tree.js";

/** Where pages are kept. */
export interface Pages extends PageReader {
  /** Memory for the nodes that are edited, the root too. It may be used again when the command has ended. */
  readonly allocate?: Allocate;
  /** The number of a new page: never used again. */
  newPage(): number;
  /** As `read`, to be used before anything is written. */
  peek(page: number): NodeBytes;
  /** In bytes. Without this the page is read to find out. */
  sizeOf?(page: number): number;
  /** The caller changes the node no more. It may be kept, and handed to readers, for as long as its memory lasts. */
  write(page: number, node: NodeBytes): void;
  drop(page: number): void;
  /** The page, and all below it: they may go one by one, later. `isLeaf`: if that is known. */
  dropTree(page: number, isLeaf?: boolean): void;
}

/** A root, and every page, is split beyond this. */
export const PAGE_BYTES_MAX = 1024;
/** So few children stay together, however long their separators are: else a tree would grow higher without end. */
const CHILDREN_KEPT = 3;
/** A page with less looks for another to join, if both together are no more than `JOINED_BYTES_MAX`. */
const SMALL_BYTES = 256;
export const JOINED_BYTES_MAX = 768;
/** Of a page that is made of many items at once: what comes between them later finds some room. */
const APPENDED_BYTES_MAX = 896;

/** Whether two neighbours of these sizes become one, when either has lost an item. */
export const areJoined = (leftBytes: number, rightBytes: number): boolean =>
  Math.min(leftBytes, rightBytes) <= SMALL_BYTES && leftBytes + rightBytes <= JOINED_BYTES_MAX;

/**
 * Such a root is spread over pages by whoever opens it for a change, unless it is one item. That uses up numbers, also if nothing
 * is changed then.
 */
export const isCutUpOnOpening = (root: NodeBytes): boolean =>
  isLeaf(root) && root.end - root.start > PAGE_BYTES_MAX;

const roomToAppend: Allocate = (sizeBytes) => allocUnsafeBytes(Math.max(sizeBytes, APPENDED_BYTES_MAX));

/** For a position in a leaf: its end, which is found without counting. */
const BEHIND_ALL = -1;

const NO_SPAN: Span = spanOf(EMPTY_BYTES);
/** What a collection without items has for a root. */
export const EMPTY_ROOT: NodeBytes = new EditNode(0, EMPTY_BYTES, 0, 0);

/** Where a node was changed, which tells where to split it: what is added at an end is likely to go on there. */
type Edge = "first" | "last" | "within";

interface Item {
  readonly key: Span;
  readonly value: Span;
}

interface PageAtHand {
  readonly page: number;
  /** Where it is kept. */
  readonly stored: NodeBytes;
  copy: EditNode | undefined;
}

export class EditableTree extends Tree {
  readonly #pages: Pages;
  #top: EditNode;
  /** New pages, to be written. */
  readonly #changed = new Map<number, EditNode>();
  /** To be let go of when these are written: alone, or with all below them. */
  readonly #dropped: number[] = [];
  readonly #droppedTrees: number[] = [];
  /** By level, the page that was read last: what is sought is mostly changed next. */
  readonly #atHand: PageAtHand[] = [];
  /** Searches that go to and fro between large items must not fetch them each time. */
  readonly #peeked = new LargePages({ read: (page) => this.#pages.peek(page) });
  /** The same for walks, whose leaves last longer. */
  #walked: LargePages | undefined;
  /** The latest `seek`: a `put` of its key mostly follows. */
  #sought: { readonly key: Span; readonly spot: Spot } | undefined;

  constructor(shape: Shape, root: NodeBytes, pages: Pages) {
    super(shape, root, pages);
    this.#pages = pages;
    const { bytes, start, end } = root;
    if (!isCutUpOnOpening(root)) this.#top = EditNode.copyOf(root, pages.allocate);
    else if (behindItem(bytes, start + LEVEL_BYTES, shape) === end) this.#top = EditNode.copyOf(root);
    else {
      this.#top = EditNode.copyOf(EMPTY_ROOT);
      this.append({ bytes, start: start + LEVEL_BYTES, end });
    }
  }

  override get root(): NodeBytes {
    return this.#top;
  }

  protected override nodeOf(page: number): NodeBytes {
    return this.#changed.get(page) ?? this.#fetch(page).stored;
  }

  /** Not where it is kept: that memory may be another page's after `finish`. */
  protected override leafOf(page: number): NodeBytes {
    const changed = this.#changed.get(page);
    if (changed !== undefined) return changed;
    const { start, end } = this.#fetch(page).stored;
    // A single item may have megabytes: it gets a copy of its own here only to be changed.
    if (end - start <= PAGE_BYTES_MAX) return this.#copyOf(page);
    return (this.#walked ??= new LargePages(this.#pages)).read(page);
  }

  #fetch(page: number): PageAtHand {
    for (const known of this.#atHand) if (known?.page === page) return known;
    const fetched = { page, stored: this.#peeked.read(page), copy: undefined };
    this.#atHand[levelOf(fetched.stored)] = fetched;
    return fetched;
  }

  #copyOf(page: number): EditNode {
    const fetched = this.#fetch(page);
    fetched.copy ??= EditNode.copyOf(fetched.stored, this.#pages.allocate);
    return fetched.copy;
  }

  /** Writes the new pages ahead of `finish`, which alone may follow. */
  *writingPages(): Work {
    yield* visitAll(this.#changed.entries(), ([page, node]) => this.#pages.write(page, node));
    this.#changed.clear();
  }

  /** Writes the new pages. The root belongs to the caller; the tree must not be used any more. */
  finish(): NodeBytes {
    // Drops come first, so that the new pages can take their memory.
    for (const page of this.#dropped) this.#pages.drop(page);
    for (const [page, node] of this.#changed) this.#pages.write(page, node);
    for (const page of this.#droppedTrees) this.#pages.dropTree(page);
    return this.#top;
  }

  protected override onChange(added?: number): void {
    super.onChange(added);
    this.#sought = undefined;
  }

  // --- By key ---

  /** The key's bytes must stay as they are. The value that is found lasts until the tree is changed, or any page is written. */
  override seek(key: Span): Spot {
    if (this.#sought?.key !== key) this.#sought = { key, spot: super.seek(key) };
    return this.#sought.spot;
  }

  /** Returns whether the key is new. */
  put(key: Span, value: Span): boolean {
    const spot = this.seek(key);
    if (spot.isFound) this.replaceAt(spot.position, { key, value });
    else this.insertAt(spot.position, { key, value }, spot.isAtLeafStart);
    return !spot.isFound;
  }

  /** Returns whether the key was there. */
  remove(key: Span): boolean {
    const { isFound, position } = this.seek(key);
    if (isFound) this.removeRange(position, position + 1);
    return isFound;
  }

  // --- By position ---

  /** Puts an item before the one at `position`. `isAtLeafStart`: as `seek` says it, for trees with keys. */
  insertAt(position: number, { key = NO_SPAN, value = NO_SPAN }: Partial<Item>, isAtLeafStart = false): void {
    const edge = this.#edgeAt(position);
    this.#put(this.#top, position, { key, value }, false, isAtLeafStart, edge);
    this.#fitTop(edge);
    this.onChange(1);
  }

  #edgeAt(position: number): Edge {
    if (this.shape.isHashed) return "within";
    return position === 0 ? "first" : position === this.size ? "last" : "within";
  }

  replaceAt(position: number, { key = NO_SPAN, value = NO_SPAN }: Partial<Item>): void {
    this.#put(this.#top, position, { key, value }, true, true, "within");
    this.#fitTop("within");
    this.onChange(0);
  }

  /** Removes the items from `from` to before `to`. What lies between goes page by page, unread. */
  removeRange(from: number, to: number): void {
    const end = Math.min(to, this.size);
    if (from >= end) return;
    this.#removeBelow(this.#top, this.size, from, end);
    this.#lowerTop();
    this.onChange(from - end);
  }

  /** Adds items as they lie in leaves, behind all others in the order of the tree. */
  append(items: Span): void {
    atOnce(this.appending(items));
  }

  /** As `append`. */
  *appending(items: Span): Work {
    const { shape } = this;
    const inOrder = shape.isHashed ? yield* sortingItems(items, shape) : itemsIn(items, shape);
    let leaf = new EditNode(0, EMPTY_BYTES, 0, 0);
    let separator: Span | undefined;
    let last = NO_SPAN;
    yield* repeat(() => {
      const next = inOrder.next();
      if (next.done === true) return false;
      const { bytes, start, end } = next.value;
      if (leaf.end > LEVEL_BYTES && leaf.end + end - start > APPENDED_BYTES_MAX) {
        this.#appendLeaf(leaf, separator);
        separator = this.#separatorOf(last, next.value);
        leaf = new EditNode(0, EMPTY_BYTES, 0, 0, roomToAppend);
      }
      const at = leaf.end;
      leaf.splice(at, at, end - start);
      copyInto(leaf.bytes, at, bytes, start, end);
      last = next.value;
      return end - start;
    });
    if (leaf.end > LEVEL_BYTES) this.#appendLeaf(leaf, separator);
    this.onChange();
  }

  // --- Below ---

  /** The child at `at` of a node, to be changed. */
  #own(parent: EditNode, at: number): EditNode {
    const page = pageAt(parent.bytes, at);
    const changed = this.#changed.get(page);
    if (changed !== undefined) return changed;
    const copy = this.#copyOf(page);
    this.#dropped.push(page);
    setPageAt(parent.bytes, at, this.#add(copy));
    return copy;
  }

  #add(node: EditNode): number {
    const page = this.#pages.newPage();
    this.#changed.set(page, node);
    return page;
  }

  #put(
    node: EditNode,
    position: number,
    item: Item,
    replaces: boolean,
    isAtLeafStart: boolean,
    edge: Edge,
  ): void {
    const { shape } = this;
    if (isLeaf(node)) {
      const at = position === BEHIND_ALL ? node.end : node.offsetOf(position, shape);
      const end = replaces ? behindItem(node.bytes, at, shape) : at;
      node.splice(at, end, itemBytes(shape, item.key, item.value));
      writeItem(node.bytes, at, shape, item.key, item.value);
      return;
    }
    let at = edge === "last" ? node.lastChild(shape) : LEVEL_BYTES;
    let rest = edge === "last" ? countAt(node.bytes, at) : position;
    for (;;) {
      const count = countAt(node.bytes, at);
      const next = behindChild(node.bytes, at);
      const isHere = rest < count || (rest === count && !isAtLeafStart) || next === node.end;
      if (isHere) break;
      rest -= count;
      at = next;
    }
    const child = this.#own(node, at);
    const isBehindAll = isLeaf(child) && rest === countAt(node.bytes, at);
    this.#put(child, isBehindAll ? BEHIND_ALL : rest, item, replaces, isAtLeafStart, edge);
    if (!replaces) setCountAt(node.bytes, at, countAt(node.bytes, at) + 1);
    this.#split(node, at, child, edge);
  }

  /** Gives a part of the child at `at` to a new one behind it, when it is too large. */
  #split(parent: EditNode, at: number, child: EditNode, edge: Edge): void {
    const cut = this.#cutOf(child, edge);
    if (cut === undefined) return;
    const { bytes } = child;
    const separator = this.#separatorAt(child, cut);
    const right = new EditNode(child.level, bytes, cut, child.end, this.#pages.allocate);
    child.splice(cut, child.end, 0);
    setCountAt(parent.bytes, at, countOf(child, this.shape));
    this.#putChild(parent, behindChild(parent.bytes, at), right, separator);
  }

  /** Where a node that is too large is to be cut; undefined for others, and for a single item or few children. */
  #cutOf(node: EditNode, edge: Edge): number | undefined {
    if (node.end <= PAGE_BYTES_MAX) return undefined;
    if (isLeaf(node) && this.shape.isHashed) sortLeaf(node, this.shape);
    const [, ...all] = node.starts(this.shape);
    if (!isLeaf(node) && all.length < CHILDREN_KEPT) return undefined;
    if (edge === "last") return all.at(-1);
    if (edge === "first") return all.at(0);
    const cuts = isLeaf(node) ? all : all.slice(1, -1);
    const middle = node.end / 2;
    const behind = cuts.findIndex((cut) => cut >= middle);
    if (behind <= 0) return cuts.at(behind);
    return middle - cuts[behind - 1] < cuts[behind] - middle ? cuts[behind - 1] : cuts[behind];
  }

  /** What tells the keys before `cut` from those behind it: no longer than it must be. */
  #separatorAt(node: EditNode, cut: number): Span {
    const { bytes } = node;
    const { shape } = this;
    const cursor = new Cursor();
    if (!isLeaf(node)) {
      cursor.readChild(bytes, cut);
      return { bytes, start: cursor.keyStart, end: cursor.keyEnd };
    }
    let last = LEVEL_BYTES;
    for (cursor.next = last; cursor.next < cut; cursor.readItem(bytes, last, shape)) last = cursor.next;
    return this.#separatorOf({ bytes, start: last, end: cut }, { bytes, start: cut, end: node.end });
  }

  /** What tells the item at the start of one span from that at the start of another, which comes next. */
  #separatorOf(before: Span, behind: Span): Span {
    const left = this.#orderOf(before);
    const right = this.#orderOf(behind);
    let shared = 0;
    while (
      left.start + shared < left.end &&
      left.bytes[left.start + shared] === right.bytes[right.start + shared]
    )
      shared += 1;
    return { ...right, end: Math.min(right.start + shared + 1, right.end) };
  }

  /** What the item at the start of a span is ordered by. */
  #orderOf({ bytes, start }: Span): Span {
    if (!this.shape.hasKeys) return NO_SPAN;
    const cursor = new Cursor();
    cursor.readItem(bytes, start, this.shape);
    const key = { bytes, start: cursor.keyStart, end: cursor.keyEnd };
    return this.shape.isHashed ? hashedKey(key) : key;
  }

  #putChild(parent: EditNode, at: number, child: EditNode, separator: Span): void {
    const count = countOf(child, this.shape);
    parent.splice(at, at, childBytes(separator));
    writeChild(parent.bytes, at, this.#add(child), count, separator);
  }

  /** Puts a level above the root when that is too large for a record. */
  #fitTop(edge: Edge): void {
    while (this.#cutOf(this.#top, edge) !== undefined) {
      const below = this.#top;
      this.#top = new EditNode(below.level + 1, EMPTY_BYTES, 0, 0);
      this.#putChild(this.#top, LEVEL_BYTES, below, NO_SPAN);
      this.#split(this.#top, LEVEL_BYTES, below, edge);
    }
  }

  /** Takes levels away that lead to one node, or to none. */
  #lowerTop(): void {
    while (!isLeaf(this.#top)) {
      if (isEmpty(this.#top)) {
        this.#top = new EditNode(0, EMPTY_BYTES, 0, 0);
        return;
      }
      if (behindChild(this.#top.bytes, LEVEL_BYTES) < this.#top.end) return;
      const page = pageAt(this.#top.bytes, LEVEL_BYTES);
      this.#top = EditNode.copyOf(this.nodeOf(page));
      this.#drop(page);
    }
  }

  #drop(page: number): void {
    if (!this.#changed.delete(page)) this.#dropped.push(page);
  }

  #dropBelow(page: number): void {
    const changed = this.#changed.get(page);
    if (changed === undefined) {
      this.#droppedTrees.push(page);
      return;
    }
    this.#changed.delete(page);
    if (isLeaf(changed)) return;
    for (const at of changed.starts(this.shape)) this.#dropBelow(pageAt(changed.bytes, at));
  }

  #removeBelow(node: EditNode, size: number, from: number, to: number): void {
    const { shape } = this;
    if (isLeaf(node)) {
      const start = node.offsetOf(from, shape);
      node.splice(start, node.offsetOf(to - from, shape, start), 0);
      return;
    }
    let joinable = 0;
    for (let { at, before } = childAt(node, shape, from, size); at < node.end && before < to; ) {
      const next = behindChild(node.bytes, at);
      const count = countAt(node.bytes, at);
      const first = Math.max(from - before, 0);
      const last = Math.min(to - before, count);
      before += count;
      if (last - first === count) {
        this.#dropBelow(pageAt(node.bytes, at));
        node.splice(at, next, 0);
        continue;
      }
      const child = this.#own(node, at);
      this.#removeBelow(child, count, first, last);
      setCountAt(node.bytes, at, count - (last - first));
      joinable = child.end <= JOINED_BYTES_MAX ? at : 0;
      at = next;
    }
    if (joinable > 0) this.#joinSmall(node, joinable);
  }

  /** Joins the child at `at` with the one before or behind it, when either is small. */
  #joinSmall(node: EditNode, at: number): void {
    if (at > LEVEL_BYTES && this.#join(node, childBefore(node, this.shape, at), at)) return;
    const behind = behindChild(node.bytes, at);
    if (behind < node.end) this.#join(node, at, behind);
  }

  #join(node: EditNode, leftAt: number, rightAt: number): boolean {
    const leftBytes = this.#sizeOf(pageAt(node.bytes, leftAt));
    const rightBytes = this.#sizeOf(pageAt(node.bytes, rightAt));
    if (!areJoined(leftBytes, rightBytes)) return false;
    const right = this.nodeOf(pageAt(node.bytes, rightAt));
    const joined = this.#own(node, leftAt);
    const cursor = new Cursor();
    cursor.readChild(node.bytes, rightAt);
    this.#takeAll(joined, right, { bytes: node.bytes, start: cursor.keyStart, end: cursor.keyEnd });
    const count = countAt(node.bytes, leftAt) + countAt(node.bytes, rightAt);
    this.#drop(pageAt(node.bytes, rightAt));
    setCountAt(node.bytes, leftAt, count);
    node.splice(rightAt, cursor.next, 0);
    return true;
  }

  #sizeOf(page: number): number {
    if (this.#pages.sizeOf !== undefined && !this.#changed.has(page)) return this.#pages.sizeOf(page);
    const { start, end } = this.nodeOf(page);
    return end - start;
  }

  /** Adds all of `from`, whose keys begin at `separator`, to the end of `node`. */
  #takeAll(node: EditNode, from: NodeBytes, separator: Span): void {
    const { bytes, end } = from;
    let rest = from.start + LEVEL_BYTES;
    if (!isLeaf(from)) {
      // Its first child had no use for a separator until now.
      const cursor = new Cursor();
      cursor.readChild(bytes, rest);
      const at = node.end;
      node.splice(at, at, childBytes(separator));
      writeChild(node.bytes, at, pageAt(bytes, rest), countAt(bytes, rest), separator);
      rest = cursor.next;
    }
    const at = node.end;
    node.splice(at, at, end - rest);
    bytes.copy(node.bytes, at, rest, end);
  }

  /** `known`: what it begins at, if known. */
  #appendLeaf(leaf: EditNode, known: Span | undefined): void {
    const top = this.#top;
    if (top.end === LEVEL_BYTES) {
      this.#top = leaf;
      return;
    }
    const separator = known ?? this.#orderOf({ bytes: leaf.bytes, start: LEVEL_BYTES, end: leaf.end });
    if (isLeaf(top)) {
      this.#top = new EditNode(1, EMPTY_BYTES, 0, 0);
      this.#putChild(this.#top, LEVEL_BYTES, top, NO_SPAN);
    }
    this.#appendBelow(this.#top, leaf, separator);
    this.#fitTop("last");
  }

  #appendBelow(node: EditNode, leaf: EditNode, separator: Span): void {
    if (node.level === 1) {
      this.#putChild(node, node.end, leaf, separator);
      return;
    }
    const at = node.lastChild(this.shape);
    const child = this.#own(node, at);
    this.#appendBelow(child, leaf, separator);
    setCountAt(node.bytes, at, countOf(child, this.shape));
    this.#split(node, at, child, "last");
  }
}

/** Where the items lie that are in a row. */
function* itemsIn({ bytes, start, end }: Span, shape: Shape): IterableIterator<Span> {
  const cursor = new Cursor();
  for (let at = start; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, shape);
    yield { bytes, start: at, end: cursor.next };
  }
}
