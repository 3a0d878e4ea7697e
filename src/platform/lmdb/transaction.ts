/**
 * A write transaction of any size, on the writer thread (docs/adr/0005).
 *
 * LMDB keeps a transaction's dirty pages in a sorted array, and the library hands out free pages in the opposite order: the time
 * grows with the square of the pages. So writes go in slices, each a nested transaction, whose array is merged into its parent's
 * in one pass. Nothing is durable or visible before the parent commits.
 *
 * The array has room for 131,071 pages. Beyond it a parent spills pages to the disk, and a nested transaction fails.
 */
import { allocOwnBytes, type Bytes, copyBytes, copyInto, isShared, type Key } from "../../core/bytes.js";
import { BLOCK_BYTES_MAX, type RecordBlock } from "../../storage/overlay/records.js";
import type { LmdbStats, LmdbStore } from "./binding.js";
import type { GentleWork } from "./gentle-work.js";
import { SortedWrites } from "./sorted-writes.js";

const WRITES_A_SLICE = 1024;
/** As estimated. The rest of the array is for inner pages of the tree. */
const NESTED_PAGES_MAX = 100_000;
/** How every transaction ends in which a write has failed. */
const MDB_BAD_TXN = -30_782;

/**
 * On disk when this returns, and undone when it throws. `work` runs a second time, without slices, when LMDB has given the first
 * attempt up: the estimate of its pages may have been too low.
 */
export function transact<T>(
  store: LmdbStore,
  work: (transaction: Transaction) => T,
  nestedPagesMax = NESTED_PAGES_MAX,
): T {
  try {
    return store.transactionSync(() => work(new Transaction(store, nestedPagesMax)));
  } catch (error) {
    if ((error as { code?: unknown }).code !== MDB_BAD_TXN) throw error;
    return store.transactionSync(() => work(new Transaction(store, 0)));
  }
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
  apply(blocks: readonly RecordBlock[], gentle?: GentleWork): number {
    const store = this.#store;
    const entriesBefore = store.getStats().entryCount;
    const writes = new SortedWrites(blocks);
    const writeSlice = (): void =>
      writes.visitNext(WRITES_A_SLICE, (key, value) => {
        this.#write(key, value);
        gentle?.step();
      });
    while (!writes.isDone) {
      if (this.#dirtyPages >= WRITES_A_SLICE && this.#dirtyPages < this.#nestedPagesMax)
        store.transactionSync(writeSlice);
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
