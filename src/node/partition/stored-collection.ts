/** A collection that one command changes where the partition stores it (collections/in-place.ts). */
import type { OpenCollection } from "../../collections/in-place.js";
import type { NodeBytes } from "../../collections/node.js";
import type { StreamId } from "../../collections/stream-id.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { GroupStore, StoredValue } from "../../ports/storage-engine.js";
import { headBytesOf, readType, writeVersion } from "./record.js";
import type { StorePages } from "./store-pages.js";

/** The partition. */
export interface CollectionHost {
  readonly store: GroupStore;
  readonly pages: StorePages;
  /** The key's value has that size now, and the partition's next version. */
  onWritten(key: Key, sizeBytes: number): void;
}

export class StoredCollection implements OpenCollection {
  readonly record: NodeBytes;
  readonly #host: CollectionHost;
  readonly #key: Key;
  readonly #newVersion: number;
  /** Of the stored record, in front of the collection's. */
  readonly #headBytes: number;
  /** Pages beyond it were made by this command. */
  readonly #madeBefore: number;
  readonly #isList: boolean;
  /** With its head, once it is changed. */
  #changed: StoredValue | undefined;

  constructor(host: CollectionHost, key: Key, stored: StoredValue, newVersion: number) {
    this.#headBytes = headBytesOf(stored);
    this.record = { bytes: stored.bytes, start: stored.start + this.#headBytes, end: stored.end };
    this.#host = host;
    this.#key = key;
    this.#newVersion = newVersion;
    this.#madeBefore = host.pages.made;
    this.#isList = readType(stored) === "list";
  }

  read(page: number): NodeBytes {
    return this.#host.pages.peek(page);
  }

  sizeOf(page: number): number {
    return this.#host.pages.sizeOf(page);
  }

  rememberedId(page: number): StreamId {
    return this.#host.pages.rememberedId(page);
  }

  newNumberOf(page: number): number {
    return page > this.#madeBefore ? page : this.#host.pages.newPage();
  }

  splicePage(page: number, newNumber: number, from: number, to: number, sizeBytes: number): NodeBytes {
    // Pops that follow each other go on with a page that none of them has made.
    if (this.#isList) this.#host.pages.holdBack(page);
    return this.#host.pages.splice(page, newNumber, from, to, sizeBytes);
  }

  spliceRecord(from: number, to: number, sizeBytes: number): NodeBytes {
    const head = this.#headBytes;
    const change = { from: head + from, to: head + to, sizeBytes, newKey: this.#key };
    const stored = this.#host.store.splice("data", this.#key, change);
    this.#changed = stored;
    return { bytes: stored.bytes, start: stored.start + head, end: stored.end };
  }

  finish(): void {
    const stored = this.#changed;
    assert(stored !== undefined, "every change reaches the record");
    writeVersion(stored, this.#newVersion);
    this.#host.onWritten(this.#key, stored.end - stored.start - this.#headBytes);
  }
}
