/**
 * One unit of the log under construction: records are encoded into one buffer, which is used again for the
 * next unit. The data of large entries is not copied there, but written from where it is. The layout is
 * drawn in `format.ts`.
 */
import { ByteWriter } from "../../codec/byte-writer.js";
import { writeEntriesHeader, writeHardState, writeSnapshotMeta } from "../../codec/raft-entry.js";
import type { Entry, HardState, SnapshotMeta } from "../../codec/raft-types.js";
import type { Bytes } from "../../core/bytes.js";
import { crc32c } from "../../core/crc32c.js";
import type { GroupId } from "../../core/ids.js";
import {
  RECORD_COMPACTED,
  RECORD_DROPPED,
  RECORD_ENTRIES,
  RECORD_HARD_STATE,
  RECORD_HEADER_BYTES,
  RECORD_REPLACED,
  RECORD_RESTATED,
  recordSeed,
  roundUpToBlock,
  UNIT_HEADER_BYTES,
  type UnitPlace,
  writeUnitHeader,
} from "./format.js";

/** A buffer beyond this is let go after use: one burst must not hold memory for ever. */
const KEPT_BUFFER_BYTES = 4 * 1024 * 1024;
/** While a disk is slow, a unit grows by all that arrives: a buffer for it would be copied whole each time it doubles. */
export const COPIED_DATA_BYTES_MAX = 32 * 1024;

/** Data that belongs before the byte `at` of the buffer. */
interface Borrowed {
  readonly at: number;
  readonly data: Bytes;
}

export class Unit {
  #writer: ByteWriter;
  #borrowed: Borrowed[] = [];
  #borrowedBytes = 0;
  /** Where the record under construction begins: in the buffer, in the unit, and among what is borrowed. */
  #recordAt = 0;
  #recordOffsetBytes = 0;
  #recordBorrowedFrom = 0;
  #salt = 0;
  #records = 0;

  constructor(initialBytes: number) {
    this.#writer = new ByteWriter(initialBytes);
  }

  get records(): number {
    return this.#records;
  }

  /** With header and records; with the last block's filling once it is sealed. */
  get lengthBytes(): number {
    return this.#writer.length + this.#borrowedBytes;
  }

  /** Starts over. No two units of a log may have the same `salt`. */
  begin(salt: number): void {
    if (this.#writer.bytes.length > KEPT_BUFFER_BYTES) this.#writer = new ByteWriter();
    this.#writer.clear();
    this.#writer.reserve(UNIT_HEADER_BYTES);
    this.#borrowed = [];
    this.#borrowedBytes = 0;
    this.#salt = salt;
    this.#records = 0;
  }

  addHardState(group: GroupId, state: HardState): void {
    this.#beginRecord(group, RECORD_HARD_STATE);
    writeHardState(state, this.#writer);
    this.#endRecord();
  }

  addEntries(group: GroupId, entries: readonly Entry[]): void {
    this.#beginRecord(group, RECORD_ENTRIES);
    const writer = this.#writer;
    writeEntriesHeader(entries, writer);
    for (const { data } of entries) {
      if (data.length <= COPIED_DATA_BYTES_MAX) writer.raw(data);
      else this.#borrow(data);
    }
    this.#endRecord();
  }

  addCompacted(group: GroupId, snapshot: SnapshotMeta): void {
    this.#beginRecord(group, RECORD_COMPACTED);
    writeSnapshotMeta(snapshot, this.#writer);
    this.#endRecord();
  }

  addReplaced(group: GroupId, snapshot: SnapshotMeta): void {
    this.#beginRecord(group, RECORD_REPLACED);
    writeSnapshotMeta(snapshot, this.#writer);
    this.#endRecord();
  }

  addDropped(group: GroupId): void {
    this.#beginRecord(group, RECORD_DROPPED);
    this.#endRecord();
  }

  addRestated(group: GroupId, state: HardState, lastIndex: number, snapshot: SnapshotMeta): void {
    this.#beginRecord(group, RECORD_RESTATED);
    writeHardState(state, this.#writer);
    this.#writer.u48(lastIndex);
    writeSnapshotMeta(snapshot, this.#writer);
    this.#endRecord();
  }

  /** Completes the unit: whole blocks in all, to be written at `place`. Valid until the next `begin`. */
  seal({ logId, sequence, segment, offsetBytes }: UnitPlace): Bytes[] {
    const { lengthBytes } = this;
    const writer = this.#writer;
    const fillingAt = writer.reserve(roundUpToBlock(lengthBytes) - lengthBytes);
    writer.bytes.fill(0, fillingAt, writer.length);
    // Written out: fields behind a spread cost a call into V8 each, with every write.
    const header = {
      logId,
      sequence,
      segment,
      offsetBytes,
      lengthBytes,
      records: this.#records,
      salt: this.#salt,
    };
    writeUnitHeader(header, writer.bytes);
    const parts: Bytes[] = [];
    let from = 0;
    for (const { at, data } of this.#borrowed) {
      parts.push(writer.bytes.subarray(from, at), data);
      from = at;
    }
    parts.push(writer.bytes.subarray(from, writer.length));
    return parts;
  }

  #borrow(data: Bytes): void {
    this.#borrowed.push({ at: this.#writer.length, data });
    this.#borrowedBytes += data.length;
  }

  #beginRecord(group: GroupId, kind: number): void {
    this.#recordOffsetBytes = this.lengthBytes;
    this.#recordBorrowedFrom = this.#borrowed.length;
    const at = this.#writer.reserve(RECORD_HEADER_BYTES);
    this.#recordAt = at;
    const { bytes } = this.#writer;
    bytes.writeUInt32LE(group, at + 8);
    bytes[at + 12] = kind;
  }

  #endRecord(): void {
    const { bytes, length } = this.#writer;
    bytes.writeUInt32LE(this.lengthBytes - this.#recordOffsetBytes - RECORD_HEADER_BYTES, this.#recordAt + 4);
    let checksum = recordSeed(this.#salt, this.#recordOffsetBytes);
    let from = this.#recordAt + 4;
    for (let i = this.#recordBorrowedFrom; i < this.#borrowed.length; i += 1) {
      const { at, data } = this.#borrowed[i];
      checksum = crc32c(data, 0, data.length, crc32c(bytes, from, at, checksum));
      from = at;
    }
    bytes.writeUInt32LE(crc32c(bytes, from, length, checksum), this.#recordAt);
    this.#records += 1;
  }
}
