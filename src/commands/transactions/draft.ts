/**
 * Changes to keys of any partitions that are not committed yet: what staged views (staged-view.ts) are applied to on the node
 * that was asked. Several may be, one after the other, and each sees what those before it have written.
 *
 * For each key it tells the version that all rests on, and the writes that make the key what it is here. Of a large
 * collection it reads and writes only the pages that commands have touched.
 */
import { isEmpty, type NodeBytes, type Span, spanOf } from "../../collections/node.js";
import { DraftPages, type PagePatch } from "../../collections/page-patch.js";
import { hasPages } from "../../collections/record.js";
import { assert } from "../../core/assert.js";
import { type Bytes, type Key, pooledCopy } from "../../core/bytes.js";
import { type CollectionType, isCollection, type ValueType } from "../../core/value-types.js";
import type { Collections, Entry } from "../types.js";
import { NO_VERSION, type StagingBase } from "./staged-view.js";

/** Not a `MinikeyError`: no command may take it for an outcome. */
export class NotAtHand extends Error {
  readonly key: Key;
  /** Of the key's collection; undefined when it is the entry that is missing. */
  readonly page: number | undefined;

  constructor(key: Key, page?: number) {
    super("what is read is not at hand");
    this.key = key;
    this.page = page;
  }
}

/** Where the data is. Both may throw `NotAtHand`; what they give must never change. */
export interface DraftSource {
  /** Undefined when there is no such key. */
  entry(key: Key): Entry | undefined;
  page(key: Key, page: number): NodeBytes;
}

/** One change to one key. Its bytes stay as they are. */
export type StagedWrite =
  | { readonly action: "delete"; readonly key: Key }
  /** A collection comes as a whole: one leaf. */
  | {
      readonly action: "put";
      readonly key: Key;
      readonly type: ValueType;
      readonly expiresAtMs: number;
      readonly value: Span;
    }
  | {
      readonly action: "patch";
      readonly key: Key;
      readonly type: CollectionType;
      readonly expiresAtMs: number;
      readonly patch: PagePatch;
    };

/** Of a key that was only written. */
export const ANY_VERSION = -1;

export class Draft implements StagingBase {
  readonly collections: Collections;
  copiedBytes = 0;
  readonly #source: DraftSource;
  /** What the source has said. */
  readonly #read = new Map<Key, Entry | undefined>();
  /** Undefined for a key that is deleted. */
  readonly #written = new Map<Key, Entry | undefined>();
  readonly #pages = new Map<Key, DraftPages>();
  readonly #total = { sizeBytes: 0 };

  constructor(source: DraftSource) {
    this.#source = source;
    this.collections = {
      pagesOf: (key) => this.#pagesOf(key),
      put: (key, type, record, expiresAtMs) => this.#putRecord(key, type, record, expiresAtMs),
      rename: (from, to) => this.#rename(from, to),
    };
  }

  // --- What came of it ---

  /** That the key had when it was read: 0 when it was not there. */
  versionOf(key: Key): number {
    return this.#read.get(key)?.version ?? (this.#read.has(key) ? 0 : ANY_VERSION);
  }

  get hasWrites(): boolean {
    return this.#written.size > 0;
  }

  isWritten(key: Key): boolean {
    return this.#written.has(key);
  }

  get writtenKeys(): Iterable<Key> {
    return this.#written.keys();
  }

  /** About what all writes take: what has been replaced does not count, but for the pages of a deleted collection. */
  get writtenBytes(): number {
    return this.#total.sizeBytes;
  }

  /** In their order; none of a key that was only read. A large collection that is new comes in its pages: no replica builds it. */
  writesOf(key: Key): readonly StagedWrite[] {
    if (!this.#written.has(key)) return [];
    const entry = this.#written.get(key);
    if (entry === undefined) return [{ action: "delete", key }];
    const { type, expiresAtMs, bytes, start, end } = entry;
    if (!isCollection(type) || !hasPages(entry)) {
      return [{ action: "put", key, type, expiresAtMs, value: spanOf(pooledCopy(bytes, start, end)) }];
    }
    const before = this.#read.get(key);
    const { patch, isWhole } = this.#pagesOf(key).patch(before, entry);
    const write: StagedWrite = { action: "patch", key, type, expiresAtMs, patch };
    return isWhole ? [{ action: "delete", key }, write] : [write];
  }

  // --- As staged views see it ---

  get(key: Key): Entry | undefined {
    return this.#written.has(key) ? this.#written.get(key) : this.original(key);
  }

  /** As the source has it, whatever has been written here. */
  original(key: Key): Entry | undefined {
    if (this.#read.has(key)) return this.#read.get(key);
    const entry = this.#source.entry(key);
    this.#read.set(key, entry);
    this.copiedBytes += sizeOf(entry);
    return entry;
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    this.#write(key, { type, bytes, start, end, expiresAtMs, version: NO_VERSION });
    return NO_VERSION;
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    const entry = this.get(key);
    if (entry !== undefined) this.#write(key, { ...entry, expiresAtMs, version: NO_VERSION });
    return NO_VERSION;
  }

  delete(key: Key): boolean {
    const wasThere = this.get(key) !== undefined;
    this.#write(key, undefined);
    return wasThere;
  }

  #write(key: Key, entry: Entry | undefined): void {
    this.#total.sizeBytes += sizeOf(entry) - sizeOf(this.#written.get(key));
    this.#written.set(key, entry);
  }

  #pagesOf(key: Key): DraftPages {
    let pages = this.#pages.get(key);
    if (pages !== undefined) return pages;
    pages = new DraftPages({ read: (page) => this.#source.page(key, page) }, this.#total);
    this.#pages.set(key, pages);
    return pages;
  }

  #putRecord(key: Key, type: CollectionType, record: NodeBytes, expiresAtMs: number): void {
    if (isEmpty(record)) this.#write(key, undefined);
    else this.set(key, type, record.bytes, record.start, record.end, expiresAtMs);
  }

  #rename(from: Key, to: Key): void {
    const entry = this.get(from);
    if (entry === undefined) return;
    assert(!isCollection(entry.type) || !hasPages(entry), "pages belong to their key");
    this.#write(from, undefined);
    this.#write(to, { ...entry, version: NO_VERSION });
  }
}

const sizeOf = (entry: Entry | undefined): number => (entry === undefined ? 0 : entry.end - entry.start);
