/**
 * A replica's data as commands see it: keys that are there, values that counters add up to, no tombstones.
 *
 * For reads it shows what the state has. What commands write is staged: it goes into a batch, and is seen by the
 * commands after them until the batch is merged into the state, on which it changes nothing before. Of a key the whole
 * record is staged, so the latest, and what the state has got from others since, is all that there is to know of it.
 *
 * Each write of a key is a write of the replica, with the next number, and is stamped later than everything that the
 * replica has of that key, or has dropped.
 */
import type { Entry, EventRecorder, KeyRange, KeyValueView, ValueType } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { allocOwnBytes, type Bytes, EMPTY_BYTES, type Key } from "../../../core/bytes.js";
import { type HybridClock, laterStamp, NO_STAMP, type Stamp } from "../../../core/hybrid-clock.js";
import type { ReplicaId } from "../../../core/ids.js";
import type { Int64 } from "../../../core/int64.js";
import { isCollection } from "../../../core/value-types.js";
import { BatchWriter } from "../../../eventual/batch.js";
import { deleted, ended, expiringAt, setTo } from "../../../eventual/change.js";
import { addTo, exists, shown } from "../../../eventual/counter.js";
import { latestStamp, merge } from "../../../eventual/merge.js";
import {
  expiresAtOf,
  isLaterStored,
  isPlain,
  isValue,
  plainBytes,
  readEventual,
  recordBytes,
  type StoredRecord,
  stampOf,
  typeOf,
  valueStartOf,
  writeEventual,
} from "../../../eventual/record.js";
import type { BaseType, EventualRecord, Stamped } from "../../../eventual/types.js";
import { clampExpiry } from "../../partition/record.js";
import type { EventualState } from "./state.js";

/** What commands have written between two entries of the log, until it is merged. */
export class StagedBatch {
  /** The replica's writes before those of the batch. */
  readonly after: number;
  /** How much of others the state had merged: as long as it is no more, its records have all that there is. */
  readonly othersMerged: number;
  /** Of each write. */
  readonly keys: Key[] = [];
  /** Once it is taken from the view: what it has become (eventual/batch.ts), its records where they were. */
  bytes: Bytes | undefined;
  /** Of each write, where its record begins and ends. */
  readonly #places: number[] = [];
  /** The last write of each key, of the first `#indexed` writes: most are never asked for. */
  readonly #lastWrites = new Map<Key, number>();
  #indexed = 0;

  constructor(after: number, othersMerged: number) {
    this.after = after;
    this.othersMerged = othersMerged;
  }

  /** The number of its last write. */
  get upTo(): number {
    return this.after + this.keys.length;
  }

  add(key: Key, start: number, end: number): void {
    this.keys.push(key);
    this.#places.push(start, end);
  }

  /** The latest record of the key; `written`: the bytes of the batch so far. */
  recordOf(key: Key, written: Bytes): StoredRecord | undefined {
    const { keys } = this;
    for (; this.#indexed < keys.length; this.#indexed += 1)
      this.#lastWrites.set(keys[this.#indexed], this.#indexed);
    const at = this.#lastWrites.get(key);
    if (at === undefined) return undefined;
    return { bytes: this.bytes ?? written, start: this.#places[2 * at], end: this.#places[2 * at + 1] };
  }
}

export class EventualView implements KeyValueView {
  nowMs = 0;
  events: EventRecorder | undefined;
  readonly valueBytesMax: number;
  readonly #state: EventualState;
  readonly #stamps: HybridClock;
  readonly #writer = new BatchWriter();
  /** Those with writes, the oldest first. */
  #staged: StagedBatch[] = [];
  #filling: StagedBatch;
  /** The last write with a record that is not plain, and what is merged of all. */
  #lastComposed = 0;
  #merged = 0;
  /** The latest that was given to a write. */
  #latestStamp = NO_STAMP;

  constructor(state: EventualState, stamps: HybridClock, valueBytesMax: number) {
    this.#state = state;
    this.#stamps = stamps;
    this.valueBytesMax = valueBytesMax;
    this.#filling = new StagedBatch(state.vector.get(state.self), state.othersMerged);
  }

  // --- Batches of writes ---

  /** The last write's number. */
  get number(): number {
    return this.#filling.upTo;
  }

  /** Bytes of the batch so far. */
  get stagedBytes(): number {
    return this.#writer.sizeBytes;
  }

  /** What was written since the last call, and still is staged; undefined when nothing was. */
  take(): StagedBatch | undefined {
    const batch = this.#filling;
    const { after, upTo } = batch;
    if (upTo === after) return undefined;
    this.#writer.advance(this.#state.self, after, upTo);
    batch.bytes = this.#writer.take();
    this.#filling = new StagedBatch(upTo, this.#state.othersMerged);
    return batch;
  }

  /** The oldest batch is merged into the state: it is staged no more. */
  onMerged(batch: StagedBatch): void {
    assert(this.#staged.shift() === batch, "batches are merged in the order of their writes");
    this.#merged = batch.upTo;
  }

  /** The state has taken over its replica's writes in another partition: the next one follows these. */
  goOn(): void {
    assert(this.#staged.length === 0, "nothing is written before the partition has taken over");
    this.#filling = new StagedBatch(this.#state.vector.get(this.#state.self), this.#state.othersMerged);
  }

  // --- What commands read ---

  get(key: Key): Entry | undefined {
    const record = this.#latestOf(key, this.#state.storedForReply(key));
    if (record === undefined) return undefined;
    if (!isPlain(record)) return entryOf(readEventual(record), this.nowMs);
    if (!isValue(record)) return undefined;
    const expiresAtMs = expiresAtOf(record);
    if (expiresAtMs !== 0 && expiresAtMs <= this.nowMs) return undefined;
    return {
      type: typeOf(record) === "json" ? "json" : "string",
      bytes: record.bytes,
      start: valueStartOf(record),
      end: record.end,
      expiresAtMs,
      version: stampOf(record),
    };
  }

  has(key: Key): boolean {
    const record = this.#recordOf(key);
    return record !== undefined && isThereAt(record, this.nowMs);
  }

  /** Keys that are there, those whose time has come included. */
  count(): number {
    return this.#state.live;
  }

  *keys({ after, prefix, budget }: KeyRange): IterableIterator<Key> {
    for (const [key, record] of this.#state.records(after, prefix, budget?.onDeleted)) {
      const isThere = isThereAt(record, this.nowMs);
      if (isThere) yield key;
      budget?.noteRead(record.end - record.start);
      if (budget?.pass(key, isThere) === false) return;
    }
  }

  // --- What commands write ---

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    assert(!isCollection(type), "an eventual keyspace has no %", type);
    const here = this.#isLaterThanAll ? undefined : this.#recordOf(key);
    const dueMs = clampExpiry(expiresAtMs);
    if (here === undefined || isPlain(here)) {
      return this.#setPlain(key, here, type, bytes, start, end, dueMs);
    }
    const record = readEventual(here);
    const write = this.#writeAfter(latestStamp(record));
    this.#stage(key, setTo(record, write, type, dueMs, bytes, start, end));
    return write.stamp;
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    const here = this.#recordOf(key);
    if (here === undefined || !isThereAt(here, this.nowMs)) return 0;
    const record = readEventual(here);
    const write = this.#writeAfter(latestStamp(record));
    this.#stage(key, expiringAt(record, write, clampExpiry(expiresAtMs), this.nowMs, this.#state.floor));
    return write.stamp;
  }

  /** Adds to what the key counts, in a way that loses no addition of another replica. */
  increment(key: Key, by: Int64): void {
    const here = this.#recordOf(key);
    const record = here && readEventual(here);
    const write = this.#writeAfter(record === undefined ? NO_STAMP : latestStamp(record));
    this.#stage(key, addTo(record, write, by, this.nowMs));
  }

  /** A deletion also of what is not here: it may be on its way. */
  delete(key: Key): boolean {
    const here = this.#recordOf(key);
    const existed = here !== undefined && isThereAt(here, this.nowMs);
    if (here === undefined || isPlain(here)) this.#setPlain(key, here, "none", EMPTY_BYTES, 0, 0, 0);
    else {
      const record = readEventual(here);
      this.#stage(key, deleted(record, this.#writeAfter(latestStamp(record))));
    }
    return existed;
  }

  /** What has come to its end is no longer shown, and goes in its own time; a counter's end must be written first. */
  purge(key: Key): boolean {
    const here = this.#recordOf(key);
    if (here === undefined || isPlain(here)) return false;
    const record = readEventual(here);
    if (!this.#state.mayEnd(record)) return false;
    const isGone = (origin: ReplicaId) => this.#state.isGone(origin);
    const after = ended(record, this.#writeAfter(latestStamp(record)), isGone);
    if (after !== undefined) this.#stage(key, after);
    return true;
  }

  clear(): never {
    assert(false, "the keys of an eventual partition are deleted one by one (commands/listing/fan-out.ts)");
  }

  /** The clock's next stamp is later than whatever there is, and all of that is plain: none of it need be looked up. */
  get #isLaterThanAll(): boolean {
    const { last } = this.#stamps;
    return this.#lastComposed <= this.#merged && this.#latestStamp <= last && this.#state.isPlainUpTo(last);
  }

  /** `here`, if there is such a record, is plain; so is the new one. */
  #setPlain(
    key: Key,
    here: StoredRecord | undefined,
    type: BaseType,
    bytes: Bytes,
    start: number,
    end: number,
    expiresAtMs: number,
  ): number {
    const { self } = this.#state;
    const stamp = this.#stampAfter(here === undefined ? NO_STAMP : stampOf(here));
    const number = this.number + 1;
    this.#writer.plain(key, type, stamp, self, number, expiresAtMs, bytes, start, end);
    this.#noteStaged(key, plainBytes(end - start, expiresAtMs));
    return stamp;
  }

  /** The next write, later than `stamp`. */
  #writeAfter(stamp: Stamp): Stamped {
    return { origin: this.#state.self, number: this.number + 1, stamp: this.#stampAfter(stamp) };
  }

  #stampAfter(stamp: Stamp): Stamp {
    const next = this.#stamps.next(this.nowMs, laterStamp(stamp, this.#state.floor));
    // Not always the latest: one that follows a clock far ahead does not carry this one's along.
    this.#latestStamp = laterStamp(this.#latestStamp, next);
    return next;
  }

  #stage(key: Key, record: EventualRecord): void {
    this.#writer.record(key, record);
    this.#noteStaged(key, recordBytes(record));
    this.#lastComposed = this.number;
  }

  /** The batch's last record is of `key`. */
  #noteStaged(key: Key, sizeBytes: number): void {
    const end = this.#writer.sizeBytes;
    const batch = this.#filling;
    if (batch.keys.length === 0) this.#staged.push(batch);
    batch.add(key, end - sizeBytes, end);
  }

  /** Valid until the next write. */
  #recordOf(key: Key): StoredRecord | undefined {
    return this.#latestOf(key, this.#state.stored(key));
  }

  /** `here`: what the state has of the key. */
  #latestOf(key: Key, here: StoredRecord | undefined): StoredRecord | undefined {
    for (let i = this.#staged.length - 1; i >= 0; i -= 1) {
      const { othersMerged } = this.#staged[i];
      const latest = this.#staged[i].recordOf(key, this.#writer.bytes);
      if (latest === undefined) continue;
      return othersMerged === this.#state.othersMerged ? latest : this.#withOthers(latest, here);
    }
    return here;
  }

  #withOthers(latest: StoredRecord, here: StoredRecord | undefined): StoredRecord {
    if (here === undefined) return latest;
    if (isPlain(here) && isPlain(latest)) return isLaterStored(here, latest) ? here : latest;
    const merged = merge(readEventual(here), readEventual(latest));
    const bytes = allocOwnBytes(recordBytes(merged));
    writeEventual(bytes, 0, merged);
    return { bytes, start: 0, end: bytes.length };
  }
}

/** What a record says that there is at `nowMs`. */
export function entryOf(record: EventualRecord, nowMs: number): Entry | undefined {
  if (!exists(record, nowMs)) return undefined;
  const { type, bytes, start, end, expiresAtMs } = shown(record, nowMs);
  return { type, bytes, start, end, expiresAtMs, version: latestStamp(record) };
}

function isThereAt(record: StoredRecord, nowMs: number): boolean {
  if (!isPlain(record)) return exists(readEventual(record), nowMs);
  if (!isValue(record)) return false;
  const expiresAtMs = expiresAtOf(record);
  return expiresAtMs === 0 || expiresAtMs > nowMs;
}
