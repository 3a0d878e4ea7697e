/**
 * Comes before each use of LMDB's map, on the thread that uses it. While the store is beyond memory, it reads the pages that are
 * needed: for a fault, Linux would read 128 KiB to several MiB around each (docs/adr/0053).
 */

import type { Key } from "../../../core/bytes.js";
import { treeKey } from "../layout.js";
import { type MainTree, readMainTree } from "../meta-page.js";
import { type CacheSizes, CacheWatch } from "./cache-watch.js";
import { DataFile } from "./data-file.js";
import { RecentKeys } from "./recent-keys.js";
import { TreeWalk } from "./tree-walk.js";

/** Is told where a cursor is, before each step. `position` has its tree in front. */
export type BeforeStep = (position: Key, isExclusive: boolean) => void;

/** Leaves that are read ahead of a cursor: twice as many each time. The first may end at its position. */
const LEAVES_MIN = 2;
const LEAVES_MAX = 16;

export class ExactReads {
  readonly watch: CacheWatch;
  readonly recent = new RecentKeys({ monotonicMs: () => performance.now() });
  readonly #file: DataFile;
  readonly #walk: TreeWalk;

  constructor(path: string, sizes: CacheSizes | undefined) {
    this.#file = new DataFile(path);
    this.#walk = new TreeWalk(this.#file);
    this.watch = new CacheWatch(this.#file, sizes);
  }

  /** There may be a newer commit. */
  refresh(): void {
    this.#walk.refresh();
  }

  newestTree(): MainTree {
    return readMainTree(this.#file);
  }

  beforeLookup(tree: number, key: Key, valuePagesMax?: number): void {
    this.watch.noteLookup();
    if (!this.watch.isBeyondMemory) return;
    const stored = treeKey(tree, key);
    if (!this.recent.has(stored)) this.#walk.readKey(stored, valuePagesMax);
  }

  /** After `beforeLookup` of that key. */
  beforeDelete(tree: number, key: Key): void {
    if (this.watch.isBeyondMemory) this.#walk.readBesideDeleted(treeKey(tree, key));
  }

  forCursor(valuePagesMax: number): BeforeStep {
    let readUpTo = "";
    let leaves = LEAVES_MIN;
    return (position, isExclusive) => {
      this.watch.noteLookup();
      if (!this.watch.isBeyondMemory || position < readUpTo) return;
      readUpTo = this.#walk.readRange(isExclusive ? `${position}\0` : position, leaves, valuePagesMax) ?? "";
      leaves = Math.min(2 * leaves, LEAVES_MAX);
    };
  }

  close(): void {
    this.#file.close();
  }
}
