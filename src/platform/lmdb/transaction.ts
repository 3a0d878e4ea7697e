/**
 * A write transaction of any size, on the writer thread (docs/adr/0005).
 *
 * LMDB keeps a transaction's dirty pages in a sorted array, and the library hands out free pages in the opposite order: the time
 * grows with the square of the pages. So writes go in slices, each a nested transaction, whose array is merged into its parent's
 * in one pass. Nothing is durable or visible before the parent commits. There are two traps:
 *
 * - The array has room for 131,071 pages. Beyond it a parent spills pages to the disk, and a nested transaction fails.
 * - When there is no memory for a nested transaction, the library commits the parent in its place. So they are only for systems
 *   whose allocations do not fail (memory-limits.ts), and a store is marked until the last write: a part is never taken for all.
 */
import { assert } from "../../core/assert.js";
import { allocOwnBytes, type Bytes, copyBytes, copyInto, isShared, type Key } from "../../core/bytes.js";
import { BLOCK_BYTES_MAX, type RecordBlock } from "../../storage/overlay/records.js";
import type { LmdbStats, LmdbStore } from "./binding.js";
import { endPrintedLine } from "./full-disk.js";
import { encodeFormat, FORMAT_KEY, FORMAT_VERSION, UNFINISHED } from "./layout.js";
import { SortedWrites } from "./sorted-writes.js";

const WRITES_A_SLICE = 1024;
/** Slices are nested between so many dirty pages, as estimated. The rest of the array is for inner pages of the tree. */
const NESTED_PAGES_MIN = 1024;
export const NESTED_PAGES_MAX = 100_000;
/** Of a full array. Some of the library's binaries tell of no failed write, only of the commit that cannot follow it. */
const MDB_TXN_FULL = -30_788;
const MDB_BAD_TXN = -30_782;

/**
 * On disk when this returns, and undone when it throws. `work` runs a second time, with nothing nested, when LMDB has given the
 * first attempt up: the estimate of its pages may have been too low.
 */
export function transact<T>(
  store: LmdbStore,
  nestedPagesMax: number,
  work: (transaction: Transaction) => T,
): T {
  try {
    return store.transactionSync(() =>
      whileMarked(store, () => work(new Transaction(store, nestedPagesMax))),
    );
  } catch (error) {
    const { code } = error as { code?: unknown };
    if (nestedPagesMax === 0 || (code !== MDB_TXN_FULL && code !== MDB_BAD_TXN)) throw error;
    endPrintedLine(error);
    return transact(store, 0, work);
  }
}

function whileMarked<T>(store: LmdbStore, work: () => T): T {
  assert(store.getBinaryFast(FORMAT_KEY)?.readUInt32LE(0) !== UNFINISHED, "no transaction is saved in part");
  store.put(FORMAT_KEY, encodeFormat(UNFINISHED));
  const result = work();
  store.put(FORMAT_KEY, encodeFormat(FORMAT_VERSION));
  return result;
}

export class Transaction {
  readonly #store: LmdbStore;
  readonly #nestedPagesMax: number;
  readonly #before: LmdbStats;
  readonly #scratch = allocOwnBytes(BLOCK_BYTES_MAX);
  /** At most: one for a put, and its neighbour as well for a delete. */
  #touchedLeaves = 0;
  /** Each has pages of its own, which count as one. */
  #largeValues = 0;
  /** By estimate. Never shrinks: no slice is nested after pages were spilled. */
  #dirtyPages = 0;

  constructor(store: LmdbStore, nestedPagesMax: number) {
    this.#store = store;
    this.#nestedPagesMax = nestedPagesMax;
    this.#before = store.getStats();
  }

  /** Returns by how many keys the store grew. */
  apply(blocks: readonly RecordBlock[], beforeWrite?: (key: Key, isDelete: boolean) => void): number {
    const store = this.#store;
    const entriesBefore = store.getStats().entryCount;
    const writes = new SortedWrites(blocks);
    const writeSlice = (): void =>
      writes.visitNext(WRITES_A_SLICE, (key, value) => {
        beforeWrite?.(key, value === undefined);
        this.#write(key, value);
      });
    while (!writes.isDone) {
      const isNested = this.#dirtyPages >= NESTED_PAGES_MIN && this.#dirtyPages < this.#nestedPagesMax;
      if (isNested) store.transactionSync(writeSlice);
      else writeSlice();
      this.#dirtyPages = Math.max(this.#dirtyPages, this.#estimateDirtyPages());
    }
    return store.getStats().entryCount - entriesBefore;
  }

  #estimateDirtyPages(): number {
    const oldLeaves = this.#before.treeLeafPageCount;
    const newLeaves = Math.max(0, this.#store.getStats().treeLeafPageCount - oldLeaves);
    return Math.min(this.#touchedLeaves, oldLeaves) + newLeaves + this.#largeValues;
  }

  #write(key: Key, value: Bytes | undefined): void {
    if (value === undefined) {
      this.#touchedLeaves += 2;
      this.#store.remove(key);
      return;
    }
    this.#touchedLeaves += 1;
    if (key.length + value.length > this.#before.pageSize / 3) this.#largeValues += 1;
    this.#store.put(key, this.#own(value));
  }

  /** The same bytes in memory that is not shared, which the library asks for; valid until the next call. */
  #own(value: Bytes): Bytes {
    if (value.length > this.#scratch.length) return isShared(value) ? copyBytes(value) : value;
    copyInto(this.#scratch, 0, value, 0, value.length);
    return this.#scratch.subarray(0, value.length);
  }
}
