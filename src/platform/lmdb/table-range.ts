/** A table's entries in key order: overlays and tree merged, the newest level deciding. */
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { RangeOptions, StoredValue } from "../../ports/storage-engine.js";
import { type Overlay, TOMBSTONE } from "../../storage/overlay/overlay.js";
import type { SortedKeysCursor } from "../../storage/overlay/sorted-keys.js";
import type { RangeBounds } from "../../storage/range-bounds.js";
import { BEHIND_ALL_KEYS, behind, GAP_TOMBSTONES_MIN, type KeyGaps } from "./key-gaps.js";
import type { TreeCursor } from "./reader.js";

/** What a range needs of its table. */
interface RangedTable {
  readonly writes: number;
  visits: number;
}

/** What a range goes through. */
export interface RangeLevels {
  /** The newest first. */
  readonly overlays: readonly Overlay[];
  /** Undefined where the tree is empty or hidden. */
  readonly openTree: ((bounds: RangeBounds) => TreeCursor) | undefined;
  /** It jumps over these, and adds those that it finds. */
  readonly gaps: KeyGaps;
}

export class TableRange implements IterableIterator<[Key, StoredValue]> {
  readonly #table: RangedTable;
  readonly #writesAtStart: number;
  readonly #levels: RangeLevels;
  readonly #start: Key;
  readonly #end: Key | undefined;
  readonly #onDeleted: RangeOptions["onDeleted"];
  /** In the order of the overlays. */
  #cursors: readonly SortedKeysCursor[] = [];
  #treeCursor: TreeCursor | undefined;
  /** Of the entry that `next` has given last. */
  #lastKey: Key | undefined;
  #done = false;

  constructor(
    table: RangedTable,
    levels: RangeLevels,
    bounds: RangeBounds,
    onDeleted?: RangeOptions["onDeleted"],
  ) {
    this.#table = table;
    this.#writesAtStart = table.writes;
    this.#levels = levels;
    this.#start = bounds.exclusive ? behind(bounds.start) : bounds.start;
    this.#end = bounds.end;
    this.#onDeleted = onDeleted;
    if (!this.#jumpFrom(this.#start)) this.#openCursors(bounds);
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<[Key, StoredValue], undefined> {
    assert(this.#table.writes === this.#writesAtStart, "no write to a table between two steps of its range");
    if (this.#done) return this.return();
    for (let tombstones = 0; ; tombstones += 1) {
      const key = this.#smallestKey();
      if (key === undefined || (this.#end !== undefined && key >= this.#end)) {
        this.#noteGap(this.#end ?? BEHIND_ALL_KEYS, tombstones);
        return this.return();
      }
      const value = this.#take(key);
      if (value !== TOMBSTONE) {
        this.#noteGap(key, tombstones);
        this.#lastKey = key;
        return { done: false, value: [key, value] };
      }
      if (this.#onDeleted?.(key) === false) {
        this.#noteGap(behind(key), tombstones + 1);
        return this.return();
      }
      this.#jumpFrom(key);
    }
  }

  return(): IteratorResult<[Key, StoredValue], undefined> {
    this.#done = true;
    this.#closeCursors();
    return { done: true, value: undefined };
  }

  /** Goes on behind the gap that the key is in. False when it is in none. */
  #jumpFrom(key: Key): boolean {
    const start = this.#levels.gaps.endOf(key);
    if (start === undefined) return false;
    this.#closeCursors();
    const end = this.#end;
    if (start < (end ?? BEHIND_ALL_KEYS)) this.#openCursors({ start, exclusive: false, end });
    return true;
  }

  /** `tombstones`: passed since the last value. At the start of a range one is enough: whoever polls a table comes back there. */
  #noteGap(to: Key, tombstones: number): void {
    const last = this.#lastKey;
    if (tombstones < (last === undefined ? 1 : GAP_TOMBSTONES_MIN)) return;
    this.#levels.gaps.add(last === undefined ? this.#start : behind(last), to, tombstones);
  }

  #openCursors(bounds: RangeBounds): void {
    const { overlays, openTree } = this.#levels;
    this.#cursors = overlays.map((overlay) => overlay.keysFrom(bounds.start, bounds.exclusive));
    this.#treeCursor = openTree?.(bounds);
  }

  #closeCursors(): void {
    this.#cursors = [];
    this.#treeCursor?.close();
    this.#treeCursor = undefined;
  }

  #smallestKey(): Key | undefined {
    let smallest = this.#treeCursor?.key;
    for (const cursor of this.#cursors) {
      const key = cursor.key;
      if (key !== undefined && (smallest === undefined || key < smallest)) smallest = key;
    }
    return smallest;
  }

  /** The value of the smallest key, from the newest level that has it; all levels move past it. */
  #take(key: Key): StoredValue {
    let value: StoredValue | undefined;
    for (let level = 0; level < this.#cursors.length; level += 1) {
      const cursor = this.#cursors[level];
      if (cursor.key !== key) continue;
      value ??= this.#levels.overlays[level].get(key);
      cursor.advance();
      this.#table.visits += 1;
    }
    const treeCursor = this.#treeCursor;
    if (treeCursor !== undefined && treeCursor.key === key) {
      value ??= treeCursor.value;
      treeCursor.advance();
      this.#table.visits += 1;
    }
    assert(value !== undefined, "the smallest key is in one of the levels");
    return value;
  }
}
