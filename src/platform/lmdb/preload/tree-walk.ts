/**
 * Reads the pages that LMDB will need for a key or a range, so that it finds them in the page cache. It goes by the newest commit,
 * and holds no transaction: a page may be anything by the time it is read. So nothing but time may depend on a walk.
 */
import { allocOwnBytes, type Bytes, type Key } from "../../../core/bytes.js";
import { VALUE_BYTES_MAX } from "../../../storage/tables.js";
import { type MainTree, type ReadableFile, readMainTree } from "../meta-page.js";
import {
  BRANCH,
  childAt,
  type Extent,
  isPage,
  keyAt,
  LEAF,
  nodeBytesAt,
  nodeCount,
  nodesBytes,
  overflowAt,
  search,
} from "./page-layout.js";

/** Of one read; and of the large values of one range, but for its first. */
const READ_BYTES_MAX = 1024 * 1024;
/** Pages with no more between them are read at once: disks count requests, too. */
const GAP_PAGES_MAX = 8;
/** A leaf with less takes from a neighbour, or joins it (mdb.c: `FILL_THRESHOLD`). */
const LEAF_FILL_MIN = 1 / 4;
const ROW_LEAVES_MIN = 3;

/** The leaf that was last deleted from. */
interface Shrunk {
  readonly number: number;
  /** With those right before it that have got too empty. */
  readonly inRow: number;
  leftBytes: number;
}

const NONE_SHRUNK: Shrunk = { number: -1, inRow: 0, leftBytes: 0 };

export class TreeWalk {
  readonly #file: ReadableFile;
  #knownTree: MainTree | undefined;
  /** By height, the page that was read last; leaves have 0. */
  readonly #path: { number: number; readonly bytes: Bytes }[] = [];
  #scratch: Bytes | undefined;
  #shrunk = NONE_SHRUNK;

  constructor(file: ReadableFile) {
    this.#file = file;
  }

  /** There may be a newer commit. `held`: an older one, to go by in its place. */
  refresh(held?: MainTree): void {
    this.#knownTree = held;
    this.#shrunk = NONE_SHRUNK;
    for (const page of this.#path) page.number = -1;
  }

  /** The key's leaf, and up to so many pages of its value. */
  readKey(key: Key, valuePagesMax = Number.POSITIVE_INFINITY): void {
    const [number] = this.#leavesFrom(key, 1);
    const leaf = number === undefined ? undefined : this.#page(number, 0);
    if (leaf === undefined) return;
    const i = search(leaf, key);
    const value = overflowAt(leaf, i);
    if (value !== undefined && keyAt(leaf, i) === key)
      this.#read(value.first, Math.min(value.count, valuePagesMax));
  }

  /** The neighbour of the key's leaf, if that gets too empty without the key (mdb.c: `mdb_rebalance`). Keys come in their order. */
  readBesideDeleted(key: Key): void {
    const [number] = this.#leavesFrom(key, 1);
    const leaf = number === undefined || this.#tree.height === 0 ? undefined : this.#page(number, 0);
    if (leaf === undefined) return;
    const i = search(leaf, key);
    if (keyAt(leaf, i) !== key) return;
    const parent = this.#path[1].bytes;
    const place = search(parent, key);
    const beside = childAt(parent, place === 0 ? 1 : place - 1);
    const bytesMin = LEAF_FILL_MIN * leaf.length;
    const last = this.#shrunk;
    if (last.number !== number) {
      const goesOn = last.leftBytes < bytesMin && (place === 0 || beside === last.number);
      this.#shrunk = { number, leftBytes: nodesBytes(leaf), inRow: goesOn ? last.inRow + 1 : 1 };
      if (this.#shrunk.inRow >= ROW_LEAVES_MIN) this.#readLeavesBehind(key);
    }
    this.#shrunk.leftBytes -= nodeBytesAt(leaf, i);
    if (this.#shrunk.leftBytes < bytesMin) this.#read(beside, 1);
  }

  /** When those before a leaf are gone it is a first child, and takes from the next. That one may be used up, too. */
  #readLeavesBehind(key: Key): void {
    for (const next of this.#leavesFrom(key, 3).slice(1)) this.#read(next, 1);
  }

  /** The leaf of `start` and those that follow. Returns up to which key all is read; undefined when nothing is. */
  readRange(start: Key, leavesMax: number, valuePagesMax: number): Key | undefined {
    const leaves = this.#leavesFrom(start, leavesMax);
    this.#readTogether(leaves.map((first) => ({ first, count: 1 })));
    const values: Extent[] = [];
    let leftPages = Math.min(READ_BYTES_MAX / this.#tree.pageBytes, leavesMax ** 2);
    let last: Key | undefined;
    for (const number of leaves) {
      const leaf = this.#page(number, 0);
      if (leaf === undefined || leftPages <= 0) break;
      let i = search(leaf, start);
      if (keyAt(leaf, i) < start) i += 1;
      for (; i < nodeCount(leaf) && leftPages > 0; i += 1) {
        const value = valuePagesMax === 0 ? undefined : overflowAt(leaf, i);
        if (value === undefined) continue;
        const count = Math.min(value.count, valuePagesMax);
        values.push({ first: value.first, count });
        leftPages -= count;
      }
      last = keyAt(leaf, i - 1);
    }
    this.#readTogether(values);
    return last;
  }

  get #tree(): MainTree {
    return (this.#knownTree ??= readMainTree(this.#file));
  }

  #leavesFrom(start: Key, countMax: number): number[] {
    const leaves: number[] = [];
    /** False: the walk ends. */
    const descend = (number: number, height: number): boolean => {
      if (height === 0) return leaves.push(number) < countMax;
      const branch = this.#page(number, height);
      if (branch === undefined) return false;
      let i = search(branch, start);
      while (descend(childAt(branch, i), height - 1)) if ((i += 1) >= nodeCount(branch)) return true;
      return false;
    };
    descend(this.#tree.root, this.#tree.height);
    return leaves;
  }

  /** Undefined when something else is there. Valid until the next page of that height is read. */
  #page(number: number, height: number): Bytes | undefined {
    const { pageBytes, pages } = this.#tree;
    if (number >= pages) return undefined;
    while (this.#path.length <= height) this.#path.push({ number: -1, bytes: allocOwnBytes(pageBytes) });
    const page = this.#path[height];
    if (page.number !== number) this.#file.read(page.bytes, number * pageBytes);
    page.number = number;
    return isPage(page.bytes, number, height === 0 ? LEAF : BRANCH) ? page.bytes : undefined;
  }

  #readTogether(extents: readonly Extent[]): void {
    let start = 0;
    let end = 0;
    for (const { first, count } of extents.toSorted((a, b) => a.first - b.first)) {
      if (first > end + GAP_PAGES_MAX) {
        this.#read(start, end - start);
        start = first;
      }
      end = Math.max(end, first + count);
    }
    this.#read(start, end - start);
  }

  #read(first: number, count: number): void {
    const { pageBytes, pages } = this.#tree;
    const end = Math.min(Math.min(first + count, pages) * pageBytes, first * pageBytes + VALUE_BYTES_MAX);
    this.#scratch ??= allocOwnBytes(READ_BYTES_MAX);
    for (let at = first * pageBytes; at < end; at += READ_BYTES_MAX)
      this.#file.read(this.#scratch.subarray(0, end - at), at);
  }
}
