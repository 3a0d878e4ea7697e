/**
 * The records of one partition on their way: gathered into batches, of which one at a time is at the cluster.
 *
 * So records are stored in the order of the file, and of two with one key the last wins, however often a batch
 * is sent again; and the longer an answer takes, the larger the next batch.
 */
import { ByteWriter } from "../../codec/byte-writer.js";
import { RECORDS_MAX, RecordBatchReader, writeRecordHead } from "../../codec/record-batch.js";
import { type Bytes, concatBytes, type Key } from "../../core/bytes.js";
import type { MinikeyError } from "../../core/errors.js";
import { slotOfBytes } from "../../sharding/slots.js";
import type { FillPart } from "./fills.js";
import type { LoadRecord } from "./formats/records.js";

/** Records as `KV.LOAD` takes them. */
export interface Batch {
  readonly records: Bytes;
  /** Of each record, the line that it comes from; ascending. */
  readonly lines: readonly number[];
  /** Of its only record, when that expires: milliseconds since 1970; 0 for never. */
  readonly expiresAtMs: number;
  /** What its only record is, when that holds items. */
  readonly collection: FillPart | undefined;
  /** Of its only record, when that expires or holds items; empty for others. */
  readonly key: Key;
  /** On the clock of `performance.now()`; 0 until it is sent. */
  deadlineMs: number;
  /** Why the cluster did not take it the last time that it answered. */
  refusal: MinikeyError | undefined;
}

/** The cost of a batch is spread over this much at least, when more is coming. */
const BATCH_BYTES_MIN = 32 * 1024;
/** What a node stores in one turn of its event loop, up to `RECORDS_MAX` records: a few milliseconds' work. */
export const BATCH_BYTES_MAX = 128 * 1024;

/** Batches of one record that expires, or holds items, are at the cluster side by side: so many of them. */
const ALONE_AT_ONCE_MAX = 32;

/** Of a record: its type and two lengths. */
const HEAD_BYTES_MAX = 11;

export class RecordQueue {
  /** Batches at the cluster. */
  #underWay = 0;
  /** Of the batches at the cluster, when those have one record alone. */
  readonly #keysUnderWay = new Set<Key>();
  #waiting: Batch[] = [];
  #building = new ByteWriter(BATCH_BYTES_MIN);
  #lines: number[] = [];

  get isBusy(): boolean {
    return this.#underWay > 0;
  }

  /**
   * Whether the next batch may be sent: one after the other, as a later record may have the key of an earlier one.
   * Batches of one record that goes alone are side by side when their keys differ.
   */
  get maySend(): boolean {
    if (this.#underWay === 0) return true;
    const { key = "" } = this.#waiting.at(0) ?? {};
    const { size } = this.#keysUnderWay;
    return key !== "" && size > 0 && size < ALONE_AT_ONCE_MAX && !this.#keysUnderWay.has(key);
  }

  /** Whether there is enough for a batch. */
  get isFull(): boolean {
    return (
      this.#waiting.length > 0 ||
      this.#building.length >= BATCH_BYTES_MIN ||
      this.#lines.length === RECORDS_MAX
    );
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#lines.length === 0;
  }

  /** Copies the record; returns the bytes that it takes in a batch. */
  add(record: LoadRecord, collection?: FillPart): number {
    const { type, key, keyStart, keyEnd, value, valueStart, valueEnd, expiresAtMs = 0 } = record;
    const sizeBytes = keyEnd - keyStart + valueEnd - valueStart;
    if (expiresAtMs > 0 || collection !== undefined) return this.#addAlone(record, sizeBytes, collection);
    const isTooLarge = this.#lines.length > 0 && this.#building.length + sizeBytes > BATCH_BYTES_MAX;
    if (isTooLarge || this.#lines.length === RECORDS_MAX) this.#cut();
    const building = this.#building;
    const before = building.length;
    writeRecordHead(building, type, key, keyStart, keyEnd, valueEnd - valueStart);
    building.raw(value, valueStart, valueEnd);
    this.#lines.push(record.line);
    return building.length - before;
  }

  /** A batch has no room for times, and none for collections. */
  #addAlone(record: LoadRecord, sizeBytes: number, collection: FillPart | undefined): number {
    if (this.#lines.length > 0) this.#cut();
    const { type, key, keyStart, keyEnd, value, valueStart, valueEnd, expiresAtMs = 0 } = record;
    const own = new ByteWriter(sizeBytes + HEAD_BYTES_MAX);
    writeRecordHead(own, type, key, keyStart, keyEnd, valueEnd - valueStart);
    own.raw(value, valueStart, valueEnd);
    const records = own.bytes.subarray(0, own.length);
    const name = key.latin1Slice(keyStart, keyEnd);
    const fields = { key: name, deadlineMs: 0, refusal: undefined };
    this.#waiting.push({ records, lines: [record.line], expiresAtMs, collection, ...fields });
    return own.length;
  }

  /** The next batch, which is at the cluster from now on until `release`; there is one unless the queue is empty. */
  take(): Batch | undefined {
    if (this.#waiting.length === 0 && this.#lines.length > 0) this.#cut();
    const batch = this.#waiting.shift();
    if (batch === undefined) return undefined;
    this.#underWay += 1;
    if (batch.key !== "") this.#keysUnderWay.add(batch.key);
    return batch;
  }

  /** The cluster has answered a batch. */
  release({ key }: Batch): void {
    this.#underWay -= 1;
    this.#keysUnderWay.delete(key);
  }

  /** What comes before all that waits. */
  putBack(batches: readonly Batch[]): void {
    this.#waiting = [...batches, ...this.#waiting];
  }

  /** Everything that waits. */
  takeAll(): Batch[] {
    if (this.#lines.length > 0) this.#cut();
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }

  #cut(): void {
    const records = this.#building.bytes.subarray(0, this.#building.length);
    this.#waiting.push(plainBatch(records, this.#lines));
    this.#building = new ByteWriter(BATCH_BYTES_MIN);
    this.#lines = [];
  }
}

/** The first record of a batch. */
export function firstRecord({ records }: Batch): RecordBatchReader {
  const reader = new RecordBatchReader(records, 0, records.length);
  reader.next();
  return reader;
}

/** A batch for each partition, or without a table for each record. */
export function splitBatch({ records, lines }: Batch, partitionOfSlot?: Uint16Array): Batch[] {
  const reader = new RecordBatchReader(records, 0, records.length);
  const parts = new Map<number, { readonly records: Bytes[]; readonly lines: number[] }>();
  for (let start = 0, i = 0; reader.next(); start = reader.valueEnd, i += 1) {
    const place = partitionOfSlot?.[slotOfBytes(records, reader.keyStart, reader.keyEnd)] ?? i;
    const part = parts.get(place) ?? { records: [], lines: [] };
    parts.set(place, part);
    part.records.push(records.subarray(start, reader.valueEnd));
    part.lines.push(lines[i]);
  }
  return [...parts.values()].map((part) => plainBatch(concatBytes(part.records), part.lines));
}

function plainBatch(records: Bytes, lines: readonly number[]): Batch {
  return {
    records,
    lines,
    expiresAtMs: 0,
    collection: undefined,
    key: "",
    deadlineMs: 0,
    refusal: undefined,
  };
}
