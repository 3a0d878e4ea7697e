/**
 * What is in a tree, as far as it was written or read lately, so that it does not go through LMDB again: about a
 * quarter of a microsecond in place of one and a half. Keys that are not there are kept, too: of those that a path
 * may mean most do not exist.
 *
 * The writes that the last checkpoint saved stay here until the next one has saved others. Of what is read, two
 * generations are kept: the younger takes what is read; when it is full it becomes the older one, and what was
 * older and not asked for meanwhile is gone. Of values too large for these, the last few are kept as they were read: a command
 * searches a collection's pages first, and asks for them again to change them.
 *
 * Invariant: what is read is what the tree holds, or hidden by a newer write in `#saved`.
 */
import { type Bytes, copyInto, type Key } from "../../core/bytes.js";
import type { StoredValue } from "../../ports/storage-engine.js";
import { BELOW_ABSENT, Overlay, type OverlayParts, TOMBSTONE } from "../../storage/overlay/overlay.js";

/** One generation of one table: so many values, or so much memory with their keys. */
const GENERATION_VALUES = 8_192;
const GENERATION_BYTES = 2 * 1024 * 1024;
/** Larger values cost more to copy than to find. */
const VALUE_BYTES_MAX = 512;
/** The pages on the ways to three leaves of a large collection, and a record with two roots. */
const LATEST_COUNT = 16;
const LATEST_BYTES_MAX = 2_200;

export class ReadCache {
  #saved: Overlay | undefined;
  #young: Overlay;
  #old: Overlay;
  /** A ring. */
  readonly #latestKeys: Key[] = [];
  readonly #latestValues: StoredValue[] = [];
  #nextLatest = 0;

  constructor(parts: OverlayParts) {
    this.#young = new Overlay(parts);
    this.#old = new Overlay(parts);
  }

  /** The value, `TOMBSTONE` when it is known that there is none, or undefined when the tree must be asked. */
  get(key: Key): StoredValue | undefined {
    const saved = this.#saved?.get(key);
    if (saved !== undefined) return saved;
    const value = this.#young.get(key);
    if (value !== undefined) return value;
    const older = this.#old.get(key);
    if (older === undefined) return this.#getLatest(key);
    if (older === TOMBSTONE) this.addAbsent(key);
    else this.#keep(key, older);
    return older;
  }

  #getLatest(key: Key): StoredValue | undefined {
    const at = this.#latestKeys.indexOf(key);
    return at < 0 ? undefined : this.#latestValues[at];
  }

  /** As `get`, among the writes of the last checkpoint alone, and where they lie. */
  peekSaved(key: Key): StoredValue | undefined {
    return this.#saved?.peek(key);
  }

  /** As `Overlay.prefetch`. The generations are small, and hardly wait for memory. */
  prefetch(bytes: Bytes, spans: readonly number[], from: number, to: number): void {
    this.#saved?.prefetch(bytes, spans, from, to);
  }

  /** As `get`, without the value, and without a look at the last few larger ones. */
  has(key: Key): boolean | undefined {
    return this.#saved?.has(key) ?? this.#young.has(key) ?? this.#old.has(key);
  }

  /** Takes what was read from the tree, whose bytes never change. */
  add(key: Key, value: StoredValue): void {
    const sizeBytes = value.end - value.start;
    if (sizeBytes <= VALUE_BYTES_MAX) this.#keep(key, value);
    else if (sizeBytes <= LATEST_BYTES_MAX) {
      this.#latestKeys[this.#nextLatest] = key;
      this.#latestValues[this.#nextLatest] = value;
      this.#nextLatest = (this.#nextLatest + 1) % LATEST_COUNT;
    }
  }

  /** The tree has no such key. */
  addAbsent(key: Key): void {
    this.#makeRoom();
    this.#young.addTombstone(key, BELOW_ABSENT);
  }

  /** Nothing of what the last checkpoint saved is kept: the next one begins, and needs the memory. */
  dropSaved(): void {
    this.#saved?.release();
    this.#saved = undefined;
  }

  /** The tree has changed by `saved`, which is kept, or, without it, in ways that are not known. */
  onTreeChanged(saved: Overlay | undefined): void {
    this.dropSaved();
    this.#saved = saved;
    this.#young.release();
    this.#old.release();
    this.#latestKeys.length = 0;
    this.#latestValues.length = 0;
    this.#nextLatest = 0;
  }

  #keep(key: Key, value: StoredValue): void {
    this.#makeRoom();
    const room = this.#young.add(key, value.end - value.start, BELOW_ABSENT);
    copyInto(room.bytes, room.start, value.bytes, value.start, value.end);
  }

  /** For one more. */
  #makeRoom(): void {
    if (this.#young.size >= GENERATION_VALUES || this.#young.sizeBytes >= GENERATION_BYTES) {
      const oldest = this.#old;
      oldest.release();
      this.#old = this.#young;
      this.#young = oldest;
    }
  }
}
