/**
 * Writes to one table that lie over a slower, ordered base: the newest value of each written key, or a
 * tombstone. An overlay is written to (active), then only read (frozen, while it is being saved), then
 * dropped once the base holds its content.
 *
 * A hash table with open addressing leads to records (records.ts). Its places hold pairs of a key's hash and
 * the position of its newest record, so that most searches touch two lines of memory and no object:
 *
 *     ┌──────┬──────────────┬──────┬──────────────┐
 *     │ hash │ position + 1 │ hash │ 0: free      │ …
 *     └──────┴──────────────┴──────┴──────────────┘
 *
 * A small value is replaced in place, and therefore copied out when it is read; the bytes of a larger one
 * are never written over, and it is read where it lies.
 *
 * An unsaved key is one that is known to be in no level below, like a lock that was just taken. It leaves no tombstone when it is
 * deleted. A small record that it leaves is used again, unless keys have been sorted for a range since it was made.
 *
 * The overlay knows its effect on the number of entries without asking the base for every write: of each key it
 * notes whether the levels below have it, when the writer happens to know; the others are asked about once,
 * when somebody counts.
 *
 * Invariants:
 * - a key has one record that is not `OUTDATED`, and one that is not `AGAIN`, the oldest;
 * - `live` is the number of keys whose newest value is no tombstone;
 * - `below` is the number of keys that the levels below have, without those still in doubt;
 * - a cleared overlay hides everything below, so `below` is 0 and nothing is in doubt.
 */

import type { BlockCopies } from "../../core/block-copies.js";
import { type Bytes, copyInto, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import type { Splice, StoredValue } from "../../ports/storage-engine.js";
import type { BlockPool } from "./block-pool.js";
import type { KeyHash } from "./key-hash.js";
import { PrefetchedKeys } from "./prefetched-keys.js";
import {
  AGAIN,
  DELETED,
  FORGOTTEN,
  OUTDATED,
  type RecordBlock,
  Records,
  RecordWalk,
  roundedRoom,
  UNSAVED,
} from "./records.js";
import { SortedKeys, type SortedKeysCursor } from "./sorted-keys.js";

/** Stands for a deleted key; compared by identity. */
export const TOMBSTONE: StoredValue = { bytes: EMPTY_BYTES, start: 0, end: 0 };

/** Whether the levels below an overlay have a key. */
export const BELOW_ABSENT = 0;
export const BELOW_PRESENT = 1;
export const BELOW_UNKNOWN = 2;
export type Below = typeof BELOW_ABSENT | typeof BELOW_PRESENT | typeof BELOW_UNKNOWN;

/** Records with room for so much are written in place: a collection's page fits. */
const IN_PLACE_BYTES_MAX = 1152;
/** A value that outgrew its room gets so much more, as it may go on growing. */
const GROWTH = 1.25;
/** The same of one that grows piece by piece, as a page does, up to what is still written in place when it is rounded up. */
const SPLICED_GROWTH = 2;
const SPLICED_ROOM_MAX = 1024;
const NO_KEY: Key = "";
const FIRST_PLACES = 16;
/** Of the places, so many are used at most: then their number doubles. */
const USED_PART_MAX = 0.6;

/** The levels below an overlay. */
export interface LevelsBelow {
  has(key: Key): boolean;
}

/** What the overlays of an engine share. */
export interface OverlayParts {
  readonly hash: KeyHash;
  /** Of values that are read: where they lie may change before the turn ends. */
  readonly copies: BlockCopies;
  readonly pool: BlockPool;
}

export class Overlay {
  readonly #hash: KeyHash;
  readonly #copies: BlockCopies;
  #places = new Int32Array(2 * FIRST_PLACES);
  /** Number of places − 1. */
  #mask = FIRST_PLACES - 1;
  readonly #records: Records;
  #size = 0;
  /** Of the longest key; 0 without any. What a path may mean is mostly longer, and is not searched for. */
  #keyLengthMax = 0;
  readonly #sorted = new SortedKeys();
  /** Where the records end whose keys are in `#sorted`. */
  #sortedEnd = 0;
  /** Positions of keys. */
  #inDoubt: number[] = [];
  #below = 0;
  #live = 0;
  #cleared = false;
  readonly #prefetched: PrefetchedKeys;
  /** The key that was sought or written last, and where it is: a command asks for its key several times. */
  #soughtKey = NO_KEY;
  #soughtPosition = -1;

  constructor({ hash, copies, pool }: OverlayParts) {
    this.#hash = hash;
    this.#prefetched = new PrefetchedKeys(hash);
    this.#copies = copies;
    this.#records = new Records(pool);
  }

  /** Whether the levels below are hidden. */
  get cleared(): boolean {
    return this.#cleared;
  }

  /** Keys written, tombstones included. */
  get size(): number {
    return this.#size;
  }

  get isEmpty(): boolean {
    return this.#records.sizeBytes === 0 && !this.#cleared;
  }

  /** Some key's newest value is no tombstone. */
  get hasValues(): boolean {
    return this.#live > 0;
  }

  /** Keys that the next count has to ask about. */
  get doubts(): number {
    return this.#inDoubt.length;
  }

  /** Memory taken. */
  get sizeBytes(): number {
    return this.#records.sizeBytes + this.#places.byteLength;
  }

  /** The newest value, `TOMBSTONE`, or undefined when the levels below decide (none when `cleared`). */
  get(key: Key): StoredValue | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const records = this.#records;
    if ((records.flags(position) & DELETED) !== 0) return TOMBSTONE;
    const value = records.value(position);
    if (records.room(position) > IN_PLACE_BYTES_MAX) return value;
    return this.#copies.of(value.bytes, value.start, value.end);
  }

  /** As `get`, where it lies: until the next write. */
  peek(key: Key): StoredValue | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const records = this.#records;
    return (records.flags(position) & DELETED) === 0 ? records.value(position) : TOMBSTONE;
  }

  /** Whether the newest value is one, or a tombstone; undefined when the levels below decide. */
  has(key: Key): boolean | undefined {
    const position = this.#find(key);
    return position < 0 ? undefined : (this.#records.flags(position) & DELETED) === 0;
  }

  /** A hint: the keys `bytes[spans[2i], spans[2i + 1])`, `from` ≤ i < `to`, are about to be written, in order. */
  prefetch(bytes: Bytes, spans: readonly number[], from: number, to: number): void {
    if (this.#size === 0) return;
    this.#remember(NO_KEY, -1);
    this.#prefetched.searchFor(this.#places, this.#records, this.#keyLengthMax, bytes, spans, from, to);
  }

  /** Room for the new value of a key that is in the overlay already; undefined, and nothing done, when it is not. */
  replace(key: Key, sizeBytes: number): StoredValue | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const records = this.#records;
    const flags = records.flags(position);
    if ((flags & DELETED) !== 0) this.#live += 1;
    const room = records.room(position);
    if (sizeBytes <= room && room <= IN_PLACE_BYTES_MAX) {
      if ((flags & DELETED) !== 0) records.setFlags(position, flags & ~DELETED);
      return records.reserve(position, sizeBytes);
    }
    if (records.renew(position, key, sizeBytes, flags & ~DELETED))
      return records.reserve(position, sizeBytes);
    const isSmall = sizeBytes * GROWTH <= IN_PLACE_BYTES_MAX;
    const newest = this.#supersede(key, position, isSmall ? Math.floor(sizeBytes * GROWTH) : sizeBytes);
    return records.reserve(newest, sizeBytes);
  }

  /** Gives a key a new record with that room, and returns its position. The old one keeps its value until another is added. */
  #supersede(key: Key, position: number, room: number): number {
    const records = this.#records;
    const flags = records.flags(position);
    const isUnsaved = (flags & UNSAVED) !== 0;
    const newest = records.add(key, room, isUnsaved ? UNSAVED : AGAIN);
    if (isUnsaved) this.#dropRecord(key, position);
    else records.setFlags(position, flags | OUTDATED);
    this.#places[2 * this.#placeOf(this.#hash.of(key), position) + 1] = newest + 1;
    this.#remember(key, newest);
    return newest;
  }

  /** As `GroupStore.splice`, of a small value that is here; else undefined, and nothing is done. */
  splice(key: Key, { from, to, sizeBytes, newKey }: Splice): StoredValue | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const records = this.#records;
    const { bytes, start, end } = records.value(position);
    const newBytes = end - start + sizeBytes - (to - from);
    const room = records.room(position);
    if (Math.max(newBytes, room) > IN_PLACE_BYTES_MAX) return undefined;
    if (newKey !== key && !this.#tryRename(key, position, newKey)) return undefined;
    if (newBytes <= room) {
      if (newBytes !== end - start) records.move(position, start + from + sizeBytes, start + to, end);
      return records.reserve(position, newBytes);
    }
    const newRoom = Math.max(
      newBytes,
      roundedRoom(newKey, Math.min(SPLICED_GROWTH * newBytes, SPLICED_ROOM_MAX)),
    );
    const larger = records.reserve(this.#supersede(newKey, position, newRoom), newBytes);
    copyInto(larger.bytes, larger.start, bytes, start, start + from);
    copyInto(larger.bytes, larger.start + from + sizeBytes, bytes, start + to, end);
    return larger;
  }

  /** Gives an unsaved record to a key that has none, as if one were deleted and the other added. */
  #tryRename(key: Key, position: number, newKey: Key): boolean {
    const isFree = (this.#records.flags(position) & UNSAVED) !== 0 && position >= this.#sortedEnd;
    if (!isFree || newKey.length !== key.length) return false;
    const place = this.#placeOf(this.#hash.of(key), position);
    if (this.#search(newKey) >= 0) return false;
    this.#vacate(place);
    this.#records.setKey(position, newKey);
    this.#occupy(this.#hash.of(newKey), position);
    this.#remember(newKey, position);
    return true;
  }

  /** Room for the value of a key that is not in the overlay yet. */
  add(key: Key, sizeBytes: number, below: Below): StoredValue {
    this.#live += 1;
    const position = this.#records.add(key, sizeBytes, below === BELOW_ABSENT ? UNSAVED : 0);
    this.#enter(key, position, below);
    return this.#records.reserve(position, sizeBytes);
  }

  /** As `add` of an unsaved key that is likely to go soon, in a record that will fit many others. */
  addBrief(key: Key, sizeBytes: number): StoredValue {
    this.#live += 1;
    const position = this.#records.add(key, roundedRoom(key, sizeBytes), UNSAVED);
    this.#enter(key, position, BELOW_ABSENT);
    return this.#records.reserve(position, sizeBytes);
  }

  /** Deletes a key that is in the overlay already; returns false, and does nothing, when it is not. */
  bury(key: Key): boolean {
    const position = this.#find(key);
    if (position < 0) return false;
    const flags = this.#records.flags(position);
    if ((flags & DELETED) === 0) this.#live -= 1;
    if ((flags & UNSAVED) !== 0) this.#forget(key, position);
    else this.#records.setFlags(position, flags | DELETED);
    return true;
  }

  /** Deletes a key that is not in the overlay yet. */
  addTombstone(key: Key, below: Below): void {
    this.#enter(key, this.#records.add(key, 0, DELETED), below);
  }

  #enter(key: Key, position: number, below: Below): void {
    if (this.#size >= USED_PART_MAX * (this.#mask + 1)) this.#grow();
    this.#occupy(this.#hash.of(key), position);
    this.#remember(key, position);
    this.#size += 1;
    this.#keyLengthMax = Math.max(this.#keyLengthMax, key.length);
    if (below === BELOW_PRESENT && !this.#cleared) this.#below += 1;
    if (below === BELOW_UNKNOWN && !this.#cleared) this.#inDoubt.push(position);
  }

  /** As if the key had never been written. */
  #forget(key: Key, position: number): void {
    this.#vacate(this.#placeOf(this.#hash.of(key), position));
    this.#dropRecord(key, position);
    this.#remember(key, -1);
    this.#size -= 1;
  }

  /** Of an unsaved key. */
  #dropRecord(key: Key, position: number): void {
    const records = this.#records;
    records.setFlags(position, FORGOTTEN);
    // A new key in a record before that end would never be sorted.
    if (position < this.#sortedEnd) this.#sorted.delete(key);
    // A large value is read where it lies, so its place is never another's.
    else if (records.room(position) <= IN_PLACE_BYTES_MAX) records.free(position, key);
  }

  /** Hides everything below and forgets what was written. */
  clear(): void {
    this.release();
    this.#cleared = true;
  }

  /** Forgets what was written, and gives the memory back. */
  release(): void {
    this.#places = new Int32Array(2 * FIRST_PLACES);
    this.#mask = FIRST_PLACES - 1;
    this.#records.release();
    this.#prefetched.clear();
    this.#remember(NO_KEY, -1);
    this.#size = 0;
    this.#keyLengthMax = 0;
    this.#sorted.clear();
    this.#sortedEnd = 0;
    this.#inDoubt = [];
    this.#below = 0;
    this.#live = 0;
  }

  /** Entries seen through this overlay, when the levels below have `countBelow` of them. */
  count(countBelow: number, below: LevelsBelow): number {
    if (this.#cleared) return this.#live;
    if (this.#inDoubt.length > 0) this.#settleDoubts(below);
    return countBelow + this.#live - this.#below;
  }

  /** Written keys from `start` on, tombstones included, in order; valid until the next write. */
  keysFrom(start: Key, exclusive: boolean): SortedKeysCursor {
    this.#sortNew();
    return this.#sorted.from(start, exclusive);
  }

  /** Everything written, as records: those that are `OUTDATED` do not count. */
  get blocks(): RecordBlock[] {
    return this.#records.blocks;
  }

  /** The position of a key's newest record, −1 for none. */
  #find(key: Key): number {
    if (key.length > this.#keyLengthMax) return -1;
    if (key !== this.#soughtKey) this.#remember(key, this.#search(key));
    return this.#soughtPosition;
  }

  #remember(key: Key, position: number): void {
    this.#soughtKey = key;
    this.#soughtPosition = position;
  }

  #search(key: Key): number {
    const prefetched = this.#prefetched.take(this.#records, key);
    if (prefetched >= 0) return prefetched;
    const hash = this.#hash.of(key);
    const places = this.#places;
    const mask = this.#mask;
    for (let place = hash & mask; ; place = (place + 1) & mask) {
      const next = places[2 * place + 1];
      if (next === 0) return -1;
      if (places[2 * place] === hash && this.#records.hasKey(next - 1, key)) return next - 1;
    }
  }

  /** Takes the first free place for a key's record. */
  #occupy(hash: number, position: number): void {
    const places = this.#places;
    let place = hash & this.#mask;
    while (places[2 * place + 1] !== 0) place = (place + 1) & this.#mask;
    places[2 * place] = hash;
    places[2 * place + 1] = position + 1;
  }

  /** The place that leads to a record. */
  #placeOf(hash: number, position: number): number {
    let place = hash & this.#mask;
    while (this.#places[2 * place + 1] !== position + 1) place = (place + 1) & this.#mask;
    return place;
  }

  /** Frees a place, and shifts later entries back into it, so that no search ends early (backward-shift deletion). */
  #vacate(place: number): void {
    const places = this.#places;
    const mask = this.#mask;
    let free = place;
    for (let next = (free + 1) & mask; places[2 * next + 1] !== 0; next = (next + 1) & mask) {
      if (((next - places[2 * next]) & mask) < ((next - free) & mask)) continue;
      places[2 * free] = places[2 * next];
      places[2 * free + 1] = places[2 * next + 1];
      free = next;
    }
    places[2 * free + 1] = 0;
  }

  #grow(): void {
    const before = this.#places;
    this.#places = new Int32Array(2 * before.length);
    this.#mask = 2 * this.#mask + 1;
    for (let i = 0; i < before.length; i += 2) {
      if (before[i + 1] !== 0) this.#occupy(before[i], before[i + 1] - 1);
    }
  }

  /** Gives `#sorted` the keys that came since the last time. */
  #sortNew(): void {
    const walk = new RecordWalk(this.#records.blocks, this.#sortedEnd);
    while (walk.next()) if ((walk.flags & AGAIN) === 0) this.#sorted.add(walk.key);
    this.#sortedEnd = walk.end;
    this.#records.forgetFree();
  }

  #settleDoubts(below: LevelsBelow): void {
    for (const position of this.#inDoubt) if (below.has(this.#records.key(position))) this.#below += 1;
    this.#inDoubt = [];
  }
}
