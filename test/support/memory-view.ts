/** A partition of a `MemoryDatabase`. */
import { isEmpty, type NodeBytes } from "../../src/collections/node.js";
import { writePatch } from "../../src/collections/page-patch.js";
import { buildRecord, itemsOfWhole } from "../../src/collections/record.js";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import type { StagedWrite } from "../../src/commands/transactions/draft.js";
import type { Collections, Entry, KeyValueView, ValueType } from "../../src/commands/types.js";
import type { Bytes, Key } from "../../src/core/bytes.js";
import { isCollection } from "../../src/core/value-types.js";
import { MemoryPages } from "./memory-pages.js";

/** One partition: a map, and its keys in order while nobody adds or removes one. */
export class MemoryView implements KeyValueView {
  readonly #entries = new Map<Key, Entry>();
  readonly valueBytesMax: number;
  nowMs = 0;
  readonly pages = new MemoryPages();
  readonly collections: Collections = {
    pagesOf: () => this.pages,
    put: (key, type, record, expiresAtMs) => {
      if (isEmpty(record)) this.#remove(key);
      else this.#put(key, type, record, expiresAtMs);
    },
    rename: (from, to) => {
      const entry = this.#entries.get(from)!;
      this.#remove(from);
      this.#put(to, entry.type, entry, entry.expiresAtMs);
    },
  };
  #version = 0;
  #sorted: Key[] | undefined;
  /** When each key was removed last. */
  readonly #removedAt = new Map<Key, number>();

  constructor(valueBytesMax = DEFAULT_VALUE_BYTES_MAX) {
    this.valueBytesMax = valueBytesMax;
  }

  get(key: Key): Entry | undefined {
    const entry = this.#entries.get(key);
    return entry === undefined || this.#isExpired(entry) ? undefined : entry;
  }

  absenceOf(key: Key): readonly [since: number, now: number] {
    return [this.#removedAt.get(key) ?? 0, this.#version];
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    if (!isCollection(type)) return this.#put(key, type, { bytes, start, end }, expiresAtMs);
    const record = buildRecord(type, itemsOfWhole({ bytes, start, end }), this.pages);
    return this.#put(key, type, record, expiresAtMs);
  }

  #put(key: Key, type: ValueType, { bytes, start, end }: NodeBytes, expiresAtMs: number): number {
    if (!this.#entries.has(key)) this.#sorted = undefined;
    this.#version += 1;
    this.#entries.set(key, { type, bytes, start, end, expiresAtMs, version: this.#version });
    return this.#version;
  }

  /** A transaction's write. */
  make(write: StagedWrite): void {
    const { key } = write;
    if (write.action === "delete") this.delete(key);
    else if (write.action === "put")
      this.set(key, write.type, write.value.bytes, write.value.start, write.value.end, write.expiresAtMs);
    else {
      this.#put(key, write.type, writePatch(write.patch, this.pages), write.expiresAtMs);
      for (const page of write.patch.dropped) this.pages.drop(page);
      for (const page of write.patch.droppedTrees) this.pages.dropTree(page);
    }
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    const entry = this.#entries.get(key)!;
    return this.#put(key, entry.type, entry, expiresAtMs);
  }

  delete(key: Key): boolean {
    return this.has(key) && this.#remove(key);
  }

  purge(key: Key): boolean {
    const entry = this.#entries.get(key);
    return entry !== undefined && this.#isExpired(entry) && this.#remove(key);
  }

  clear(): void {
    for (const key of this.#entries.keys()) this.#remove(key);
    this.#sorted = undefined;
  }

  count(): number {
    return this.#entries.size;
  }

  *keys({
    after,
    prefix = "",
  }: {
    after?: Key | undefined;
    prefix?: Key | undefined;
  }): IterableIterator<Key> {
    this.#sorted ??= [...this.#entries.keys()].sort();
    const sorted = this.#sorted;
    const start = after === undefined || after < prefix ? prefix : after;
    for (let i = lowerBound(sorted, start); i < sorted.length && sorted[i].startsWith(prefix); i += 1) {
      if (sorted[i] !== after && this.has(sorted[i])) yield sorted[i];
    }
  }

  /** In milliseconds, of the keys that expire. */
  timesToLive(nowMs: number): number[] {
    return [...this.#entries.values()]
      .filter((entry) => entry.expiresAtMs > nowMs)
      .map((entry) => entry.expiresAtMs - nowMs);
  }

  /** Removes what has expired, as a node does in the background. */
  purgeAll(): void {
    for (const key of this.#entries.keys()) this.purge(key);
  }

  #isExpired(entry: Entry): boolean {
    return entry.expiresAtMs !== 0 && entry.expiresAtMs <= this.nowMs;
  }

  #remove(key: Key): boolean {
    this.#sorted = undefined;
    this.#version += 1;
    this.#removedAt.set(key, this.#version);
    return this.#entries.delete(key);
  }
}

function lowerBound(sorted: readonly Key[], key: Key): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
