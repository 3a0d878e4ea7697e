/** The writes of a job, made in LMDB tree by tree and in key order, in as many transactions as the caller likes. */

import { allocOwnBytes, type Bytes, copyBytes, copyInto, isShared, type Key } from "../../core/bytes.js";
import { BLOCK_BYTES_MAX, type RecordBlock } from "../../storage/overlay/records.js";
import type { LmdbStore } from "./binding.js";
import { COMPLETE } from "./reader.js";
import { type SlicedJob } from "./sliced-commits.js";
import { SortedWrites } from "./sorted-writes.js";

/** A write weighs one, and one more for so many bytes: about the requests that a disk gets for it at most. */
const WEIGHT_BYTES = 8_192;

export interface JobWritesParts {
  readonly store: LmdbStore;
  /** Of the store's key encoder. */
  readonly scope: { tree: number };
  readonly beforeWrite: (tree: number, key: Key, isDelete: boolean) => void;
  /** In the transaction of the last write. */
  readonly afterAll: (deltas: ReadonlyMap<number, number>) => void;
}

export class JobWrites implements SlicedJob {
  readonly weight: number = 0;
  writtenWeight = 0;
  /** By how many keys each tree has grown. */
  readonly deltas = new Map<number, number>();
  readonly #parts: JobWritesParts;
  readonly #left = new Map<number, SortedWrites>();
  readonly #scratch = allocOwnBytes(BLOCK_BYTES_MAX);

  constructor(parts: JobWritesParts, byTree: Iterable<readonly [number, readonly RecordBlock[]]>) {
    this.#parts = parts;
    for (const [tree, blocks] of byTree) {
      const writes = new SortedWrites(blocks);
      this.#left.set(tree, writes);
      this.weight += writes.count + writes.valueBytes / WEIGHT_BYTES;
    }
  }

  writeNext(weight: number): boolean {
    const untilWeight = this.writtenWeight + weight;
    for (const [tree, writes] of this.#left) {
      this.#writeTo(tree, writes, untilWeight);
      if (!writes.isDone) return false;
      this.#left.delete(tree);
    }
    this.#parts.afterAll(this.deltas);
    return true;
  }

  #writeTo(tree: number, writes: SortedWrites, untilWeight: number): void {
    const { store, scope, beforeWrite } = this.#parts;
    const entriesBefore = store.getStats().entryCount;
    const write = (key: Key, value: Bytes | undefined): void => {
      beforeWrite(tree, key, value === undefined);
      if (value === undefined) store.remove(key);
      else store.put(key, this.#own(value));
      this.writtenWeight += 1 + (value?.length ?? 0) / WEIGHT_BYTES;
    };
    scope.tree = tree;
    try {
      while (!writes.isDone && this.writtenWeight < untilWeight) writes.visitNext(write);
    } finally {
      scope.tree = COMPLETE;
    }
    this.deltas.set(tree, (this.deltas.get(tree) ?? 0) + store.getStats().entryCount - entriesBefore);
  }

  /** The same bytes in memory that is not shared, which the library asks for; valid until the next call. */
  #own(value: Bytes): Bytes {
    if (value.length > this.#scratch.length) return isShared(value) ? copyBytes(value) : value;
    copyInto(this.#scratch, 0, value, 0, value.length);
    return this.#scratch.subarray(0, value.length);
  }
}
