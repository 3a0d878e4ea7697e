/**
 * What one replica of an eventual keyspace's partition has: a record for each key in its store, and what must
 * always agree with these: the version vector, fingerprints, counts, and the tables that lead to records.
 *
 * ```
 *   data     key                     → record (eventual/record.ts); deletions are records, too
 *   expiry   due time, key           → nothing; of every key that is there and expires
 *   meta     m, leaf (2 bytes), key  → nothing; of every record: from a leaf of the Merkle tree to its keys
 *            t, key                  → mark (6 bytes); of every record with a deleted or expired base
 *            h, number (6 bytes)     → key; own writes that not all replicas have (hints.ts)
 *            f                       → whose the sums of fingerprints are (fingerprint-seal.ts)
 * ```
 * Invariants:
 * - What `apply` does depends on the entries applied so far and on the store alone, so that a restart, which applies
 *   what the log holds after the last checkpoint, comes to the same. What is done beside the log (values that expire,
 *   tombstones that go) may be undone by a restart, and is done again later.
 * - A record in which nothing is new to the vector, as it was before the record's batch, brings no value and no addition:
 *   it was here, and is here still, or was followed by something later, or dropped (docs/adr/0014, "Deletes").
 */
import { ByteReader } from "../../../codec/byte-reader.js";
import { ByteWriter } from "../../../codec/byte-writer.js";
import type { Entry } from "../../../codec/raft-types.js";
import { assert } from "../../../core/assert.js";
import { allocUnsafeBytes, type Bytes, EMPTY_BYTES, type Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { laterStamp, NO_STAMP, type Stamp } from "../../../core/hybrid-clock.js";
import { type LogIndex, logIndex, type ReplicaId, term } from "../../../core/ids.js";
import { BatchReader } from "../../../eventual/batch.js";
import { droppedUpTo, expired, isSettled, withoutTombstone } from "../../../eventual/change.js";
import { DROPPED_AFTER_MS, exists, isUnended } from "../../../eventual/counter.js";
import { Fingerprint, Fingerprints } from "../../../eventual/fingerprints.js";
import { mergeFromElsewhere } from "../../../eventual/merge.js";
import {
  expiresAtOf,
  isLaterStored,
  isPlain,
  isTombstone,
  isValue,
  numberOf,
  originOf,
  readEventual,
  recordBytes,
  type StoredRecord,
  stampOf,
  writeEventual,
} from "../../../eventual/record.js";
import type { EventualRecord } from "../../../eventual/types.js";
import { LAST_NUMBER, VersionVector } from "../../../eventual/version-vector.js";
import {
  type AppliedState,
  type GroupStore,
  PREFETCH_KEYS_MAX,
  type RangeOptions,
  type StoredValue,
} from "../../../ports/storage-engine.js";
import { dueKeys, moveExpiry } from "../../partition/expiry-table.js";
import { replayBytesOf } from "../../replay-bytes.js";
import { FingerprintSeal, type SealedState } from "./fingerprint-seal.js";
import { Hints } from "./hints.js";
import { decodeInheritance } from "./inheritance.js";

const STATE_FORMAT = 2;
/** Flags. */
const COMPLETE = 1;
const LET_GO = 2;
const INHERITED = 4;
/** Of an entry that lets go. */
export const VIEW_BYTES = 4;
/** Of one that says that the replica is complete, with its floor (0.1.0 writes none); a longer one is an inheritance. */
export const FLOOR_BYTES = 8;

const LEAF_PREFIX = "m";
const TOMBSTONE_PREFIX = "t";
const MARK_BYTES = 6;
/** Of values that have expired, read in one step. */
const EXPIRED_BYTES_MAX = 2 * 1024 * 1024;

const NO_VALUE: StoredValue = { bytes: EMPTY_BYTES, start: 0, end: 0 };

/** Of its line in the `expiry` table; 0 when it has none. */
const dueMsOf = (record: StoredRecord): number => (isValue(record) ? expiresAtOf(record) : 0);

export class EventualState {
  readonly self: ReplicaId;
  readonly vector: VersionVector;
  readonly fingerprints: Fingerprints;
  readonly hints: Hints;
  /** Counts batches of others merged by this process. */
  othersMerged = 0;
  /** Of all entries that this process has applied (replay-bytes.ts). */
  replayBytes = 0;
  /** Of values and deletions in the latest of them, the latest stamp. */
  othersStamp: Stamp = NO_STAMP;
  readonly #store: GroupStore;
  readonly #seal: FingerprintSeal;
  /** Of the record that was counted last. */
  readonly #fingerprint = new Fingerprint();
  /** Where the keys lie that are merged next. */
  readonly #spans: number[] = [];
  #appliedIndex: LogIndex = logIndex(0);
  #isComplete: boolean;
  #letGoIn: number | undefined;
  #hasInherited = false;
  /** Records of keys that are there, those included whose time has come. */
  #live = 0;
  #tombstones = 0;
  /** Of the next tombstone. */
  #nextMark = 1;
  #floor: Stamp = NO_STAMP;
  /** No stamp of the node's clock was later, as far as this state knows. */
  #latestStamp: Stamp = NO_STAMP;
  /** Records that are not plain. */
  #composed = 0;
  /** No plain record has a later stamp. */
  #latestPlain: Stamp = NO_STAMP;
  #unended: Key[] = [];
  /** Tombstones up to this key have been looked at since the last mark. */
  #lookedUpTo: Key = "";

  /** Takes up where the store's last durable state is. */
  constructor(store: GroupStore, self: ReplicaId, isFounder: boolean, hintsMax: number) {
    this.#store = store;
    this.self = self;
    this.#isComplete = isFounder;
    this.hints = new Hints(store, hintsMax);
    this.#seal = new FingerprintSeal(store);
    const { restored } = store;
    if (restored === undefined) {
      this.vector = new VersionVector();
      this.fingerprints = new Fingerprints();
      return;
    }
    const reader = openState(restored);
    this.#appliedIndex = restored.index;
    const flags = reader.u8();
    if ((flags & COMPLETE) !== 0) this.#isComplete = true;
    if ((flags & LET_GO) !== 0) this.#letGoIn = reader.u32();
    this.#hasInherited = (flags & INHERITED) !== 0;
    this.#live = reader.u48();
    this.#tombstones = reader.u48();
    this.#nextMark = reader.u48();
    this.#floor = reader.f64() as Stamp;
    this.#latestStamp = reader.f64() as Stamp;
    this.#composed = reader.u48();
    this.#latestPlain = reader.f64() as Stamp;
    this.vector = VersionVector.decode(reader);
    const fingerprints = Fingerprints.decode(reader);
    this.hints.decode(reader);
    reader.expectEnd();
    this.fingerprints = this.#seal.holds(this.#sealed) ? fingerprints : this.#takeFingerprints();
  }

  #takeFingerprints(): Fingerprints {
    const fingerprints = new Fingerprints();
    for (const [key, record] of this.#store.range("data")) {
      this.#fingerprint.ofStored(key, record);
      fingerprints.toggleFingerprint(this.#fingerprint);
    }
    this.#seal.renew(this.#sealed);
    return fingerprints;
  }

  get #sealed(): SealedState {
    const tombstonesGone = this.#nextMark - 1 - this.#tombstones;
    return { appliedIndex: this.#appliedIndex, tombstonesGone, isComposed: this.#composed > 0 };
  }

  /** Has all that was ever answered at `quorum`. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /**
   * Others have all that was here, and may go on without it at any time: it answers no more, not after a restart either.
   * It is the mark of the view (eventual/membership.ts) in which that was so.
   */
  get letGoIn(): number | undefined {
    return this.#letGoIn;
  }

  /** It has all that the replica had from which it takes over (inheritance.ts). */
  get hasInherited(): boolean {
    return this.#hasInherited;
  }

  /** Keys that are there, those included whose time has come. */
  get live(): number {
    return this.#live;
  }

  get hasExpiries(): boolean {
    return !this.#store.isEmpty("expiry");
  }

  /** Records with a deleted or expired base. */
  get tombstones(): number {
    return this.#tombstones;
  }

  /** The latest stamp of what was dropped, here or elsewhere. */
  get floor(): Stamp {
    return this.#floor;
  }

  /** Where the node's clock goes on at the earliest, after a restart. */
  get latestStamp(): Stamp {
    return this.#latestStamp;
  }

  /** Nothing is written any more with an earlier stamp. */
  raiseFloor(stamp: Stamp): void {
    if (stamp > this.#floor) this.#floor = stamp;
  }

  /** Whatever is here, of any key, is plain and not later than `stamp`: a value that is later replaces it unseen. */
  isPlainUpTo(stamp: Stamp): boolean {
    return this.#composed === 0 && this.#latestPlain <= stamp;
  }

  /** The record of a key as it is stored, tombstones too; valid until the next write. */
  stored(key: Key): StoredValue | undefined {
    return this.#store.peek("data", key);
  }

  /** The same for a reply, which may leave after the next write. */
  storedForReply(key: Key): StoredValue | undefined {
    return this.#store.get("data", key);
  }

  /** Keys after `after`, in their order, with this prefix, and their records; tombstones too. */
  *records(
    after: Key | undefined,
    prefix: Key | undefined,
    onDeleted?: RangeOptions["onDeleted"],
  ): IterableIterator<[Key, StoredValue]> {
    yield* this.#store.range("data", {
      ...(after === undefined ? {} : { start: after, exclusive: true }),
      ...(prefix === undefined ? {} : { prefix }),
      onDeleted,
    });
  }

  /** Keys of a leaf with a record, in their order, after `after` (`""`: from the first on). */
  *keysOfLeaf(leaf: number, after: Key): IterableIterator<Key> {
    const prefix = leafPrefix(leaf);
    const range = { prefix, start: prefix + after, exclusive: after !== "", keysOnly: true };
    for (const [indexKey] of this.#store.range("meta", range)) yield indexKey.slice(prefix.length);
  }

  // --- What the log says ---

  /** Applies one entry; `keys`: those of its records, where they are at hand. Throws only for a broken invariant. */
  apply(entry: Entry, keys?: readonly Key[]): void {
    assert(
      entry.index === this.#appliedIndex + 1,
      "group %: entry % after % applied",
      this.#store.group,
      entry.index,
      this.#appliedIndex,
    );
    this.#appliedIndex = entry.index;
    this.replayBytes += replayBytesOf(entry);
    if (entry.kind === "command") this.#mergeBatch(entry.data, keys);
    else this.#applyMark(entry.data);
    this.#seal.renew(this.#sealed);
  }

  /** An entry without records; its length says what it is. */
  #applyMark(data: Bytes): void {
    if (data.length > FLOOR_BYTES) this.#inherit(data);
    else if (data.length === VIEW_BYTES) this.#letGoIn = data.readUInt32LE(0);
    else {
      if (data.length === FLOOR_BYTES) this.raiseFloor(data.readDoubleLE(0) as Stamp);
      this.#letGoIn = undefined;
      this.#isComplete = true;
    }
  }

  /** All records are here by now; nothing was written here before. */
  #inherit(data: Bytes): void {
    const { isComplete, floor, vector, hintsFrom, hints } = decodeInheritance(data);
    this.vector.mergeFrom(vector);
    this.raiseFloor(floor);
    this.hints.inherit(hintsFrom, hints);
    this.#isComplete = isComplete;
    this.#hasInherited = true;
  }

  #mergeBatch(data: Bytes, keys: readonly Key[] | undefined): void {
    const batch = new BatchReader(data);
    const ahead = new BatchReader(data);
    const hasOwn = batch.advances > 0 && batch.origin(0) === this.self;
    let ownNumber = hasOwn ? batch.after(0) : 0;
    let latest = NO_STAMP;
    for (let i = 0; batch.next(); i += 1) {
      if (i % PREFETCH_KEYS_MAX === 0) this.#prefetch(ahead);
      const key = keys === undefined ? batch.key : keys[i];
      this.#mergeRecord(key, batch);
      latest = laterStamp(latest, stampOf(batch));
      if (!hasOwn) continue;
      // An own batch has one record for each own write, in the order of their numbers.
      ownNumber += 1;
      this.hints.add(ownNumber, key);
    }
    this.#latestPlain = laterStamp(this.#latestPlain, latest);
    if (!hasOwn) {
      this.othersMerged += 1;
      this.othersStamp = latest;
    }
    for (let i = 0; i < batch.advances; i += 1) {
      // Who misses something before it, has not everything up to there.
      if (this.vector.get(batch.origin(i)) >= batch.after(i))
        this.vector.advance(batch.origin(i), batch.upTo(i));
    }
  }

  /** The next records of the batch are about to be merged. */
  #prefetch(ahead: BatchReader): void {
    const spans = this.#spans;
    let count = 0;
    for (; count < PREFETCH_KEYS_MAX && ahead.next(); count += 1) {
      spans[2 * count] = ahead.keyStart;
      spans[2 * count + 1] = ahead.keyEnd;
    }
    this.#store.prefetch("data", ahead.bytes, spans, 0, count);
  }

  #mergeRecord(key: Key, incoming: StoredRecord): void {
    const here = this.stored(key);
    if (isPlain(incoming)) {
      if (numberOf(incoming) <= this.vector.get(originOf(incoming))) return;
      if (here === undefined) {
        this.#put(key, incoming);
        return;
      }
      if (isPlain(here)) {
        if (isLaterStored(incoming, here)) this.#replace(key, here, incoming);
        return;
      }
    }
    const known = here && readEventual(here);
    const merged = mergeFromElsewhere(known, readEventual(incoming), this.vector);
    if (merged !== undefined && merged !== known) this.#write(key, here, merged);
  }

  // --- What is done beside the log ---

  /** Those that `expire` takes. */
  expiredKeys(nowMs: number, countMax: number): Key[] {
    return dueKeys(this.#store, Math.max(nowMs - DROPPED_AFTER_MS, 0), countMax);
  }

  /** Values whose time has come long enough before `nowMs` go, at most so many, or megabytes; what is left counts as tombstones. */
  expire(nowMs: number, countMax: number): { readonly count: number; readonly mayBeMore: boolean } {
    let count = 0;
    let readBytes = 0;
    for (const key of this.expiredKeys(nowMs, countMax)) {
      if (readBytes >= EXPIRED_BYTES_MAX) return { count, mayBeMore: true };
      const here = this.#store.get("data", key);
      assert(here !== undefined, "the expiry table leads to a record");
      readBytes += here.end - here.start;
      this.#write(key, here, expired(readEventual(here)));
      count += 1;
    }
    return { count, mayBeMore: count === countMax };
  }

  /** A mark in the list of tombstones: those from before it are of now. */
  markTombstones(): number {
    this.#lookedUpTo = "";
    return this.#nextMark;
  }

  /** The next of the list, with their marks. */
  nextTombstones(countMax: number): { key: Key; mark: number }[] {
    const next = [];
    const range = { prefix: TOMBSTONE_PREFIX, start: TOMBSTONE_PREFIX + this.#lookedUpTo, exclusive: true };
    for (const [indexKey, { bytes, start }] of this.#store.range("meta", range)) {
      if (next.length === countMax) break;
      next.push({ key: indexKey.slice(TOMBSTONE_PREFIX.length), mark: bytes.readUIntBE(start, MARK_BYTES) });
    }
    return next;
  }

  /**
   * Drops tombstones from before the mark whose dots are all in `noted`, and whose time, `now`, has come: one of a clock
   * far ahead would make a floor that all keys are written after for hours. Looks at `countMax` at most; returns whether
   * there may be more.
   */
  dropTombstones(mark: number, noted: VersionVector, now: Stamp, countMax: number): boolean {
    const next = this.nextTombstones(countMax);
    this.#lookedUpTo = next.at(-1)?.key ?? this.#lookedUpTo;
    const found = next.filter((each) => each.mark < mark).map(({ key }) => key);
    for (const key of found) this.#drop(key, noted, now);
    if (found.length > 0) this.#seal.renew(this.#sealed);
    return next.length === countMax;
  }

  #drop(key: Key, noted: VersionVector, now: Stamp): void {
    const here = this.#store.get("data", key);
    assert(here !== undefined, "the list of tombstones leads to a record");
    const record = readEventual(here);
    const upTo = droppedUpTo(record);
    // Unless there is such a floor already: then some replica has dropped the like, and all are to be equal.
    if (upTo > laterStamp(now, this.#floor) || !isSettled(record, noted)) return;
    if (this.mayEnd(record)) {
      this.#unended.push(key);
      return;
    }
    this.raiseFloor(upTo);
    const left = withoutTombstone(record);
    if (left === undefined) this.#remove(key, here);
    else if (left !== record) this.#write(key, here, left);
  }

  /** It has expired with a slot that does not say so, and this replica is to: its own, or of one that is gone for good. */
  mayEnd(record: EventualRecord): boolean {
    return record.slots.some(
      (slot) => isUnended(slot, record) && (slot.origin === this.self || this.isGone(slot.origin)),
    );
  }

  /** All that is left of the origin is here, and there will be no more. */
  isGone(origin: ReplicaId): boolean {
    return this.vector.get(origin) === LAST_NUMBER;
  }

  /** Keys that have expired with a slot that does not say so: `ENDKEY` writes it, and then they may go. */
  takeUnended(): readonly Key[] {
    const keys = this.#unended;
    if (keys.length > 0) this.#unended = [];
    return keys;
  }

  // --- Records and what leads to them ---

  #put(key: Key, record: StoredRecord): void {
    moveExpiry(this.#store, key, 0, dueMsOf(record));
    this.#store.put("data", key, record);
    this.#enter(key, record);
    this.#store.put("meta", leafPrefix(this.#fingerprint.leaf) + key, NO_VALUE);
  }

  #replace(key: Key, here: StoredRecord, record: StoredRecord): void {
    const formerMs = dueMsOf(here);
    this.#leave(key, here);
    moveExpiry(this.#store, key, formerMs, dueMsOf(record));
    this.#store.put("data", key, record);
    this.#enter(key, record);
  }

  #write(key: Key, here: StoredRecord | undefined, record: EventualRecord): void {
    const bytes = allocUnsafeBytes(recordBytes(record));
    writeEventual(bytes, 0, record);
    const stored = { bytes, start: 0, end: bytes.length };
    if (here === undefined) this.#put(key, stored);
    else this.#replace(key, here, stored);
  }

  #remove(key: Key, here: StoredRecord): void {
    const formerMs = dueMsOf(here);
    this.#leave(key, here);
    moveExpiry(this.#store, key, formerMs, 0);
    this.#store.delete("data", key);
    this.#store.delete("meta", leafPrefix(this.#fingerprint.leaf) + key);
  }

  #enter(key: Key, record: StoredRecord): void {
    this.#toggle(key, record);
    if (!isPlain(record)) this.#composed += 1;
    if (isThere(record)) this.#live += 1;
    if (isTombstone(record)) this.#addTombstone(key);
  }

  /** `here` is no longer the key's record. */
  #leave(key: Key, here: StoredRecord): void {
    // First what is read of it, then what is written.
    this.#toggle(key, here);
    const wasPlain = isPlain(here);
    const wasThere = isThere(here);
    const wasTombstone = isTombstone(here);
    if (!wasPlain) this.#composed -= 1;
    if (wasThere) this.#live -= 1;
    if (!wasTombstone) return;
    this.#tombstones -= 1;
    this.#store.delete("meta", TOMBSTONE_PREFIX + key);
  }

  #addTombstone(key: Key): void {
    this.#tombstones += 1;
    // Brief: each round would else pass all that have gone since the last checkpoint.
    const { bytes, start } = this.#store.reserveBrief("meta", TOMBSTONE_PREFIX + key, MARK_BYTES);
    bytes.writeUIntBE(this.#nextMark, start, MARK_BYTES);
    this.#nextMark += 1;
  }

  #toggle(key: Key, record: StoredRecord): void {
    this.#fingerprint.ofStored(key, record);
    this.fingerprints.toggleFingerprint(this.#fingerprint);
  }

  // --- Checkpoints ---

  /** Everything beside the tables, as of the applied index; `clock` is the node's latest stamp. */
  capture(clock: Stamp): AppliedState {
    const writer = new ByteWriter();
    writer.u8(STATE_FORMAT);
    const letGoIn = this.#letGoIn;
    writer.u8(
      (this.#isComplete ? COMPLETE : 0) |
        (letGoIn === undefined ? 0 : LET_GO) |
        (this.#hasInherited ? INHERITED : 0),
    );
    if (letGoIn !== undefined) writer.u32(letGoIn);
    writer.u48(this.#live);
    writer.u48(this.#tombstones);
    writer.u48(this.#nextMark);
    writer.f64(this.#floor);
    writer.f64(clock);
    writer.u48(this.#composed);
    writer.f64(this.#latestPlain);
    this.vector.encode(writer);
    this.fingerprints.encode(writer);
    this.hints.encode(writer);
    return { index: this.#appliedIndex, term: term(1), state: writer.toBytes() };
  }
}

/** Whether the key is there until its time has come. */
export function isThere(record: StoredRecord): boolean {
  return isPlain(record) ? isValue(record) : exists(readEventual(record), 0);
}

function leafPrefix(leaf: number): string {
  return LEAF_PREFIX + String.fromCharCode(leaf >> 8, leaf & 0xff);
}

function openState(applied: AppliedState): ByteReader {
  const reader = new ByteReader(applied.state, "state of an eventual partition", "DATA_CORRUPT");
  const format = reader.u8();
  if (format > STATE_FORMAT) {
    throw new MinikeyError(
      "DATA_NEWER",
      `the data has state format ${format}, newer than ${STATE_FORMAT}, the latest that this version knows`,
    );
  }
  if (format < STATE_FORMAT) throw reader.error(`format ${format}`, 0);
  return reader;
}
