/**
 * Keys with their values as they travel from a partition into a backup, and from there into another cluster. The same
 * bytes lie in the file (backup-file.ts), in messages between nodes, and in the log of the partition that takes them.
 *
 * ```
 *  record   type u8 · key (varint size, bytes) · version varint · expires at varint · value (varint size, bytes)
 *  more     type u8 + 128 · key · version · expires at · items before these varint · value
 * ```
 * `more`: further items of a collection that is too large for one record. Records of other keys may lie between its parts.
 *
 * `version`: 0 in eventual keyspaces, whose versions are made anew. `expires at`: milliseconds since 1970, 0 for never.
 *
 * Types have the numbers of core/value-types.ts. A later one takes the next number, and lays its value out as it likes;
 * whoever does not know the number refuses the backup as newer than itself.
 */
import { type Bytes, KEY_BYTES_MAX, type Key } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { typeNumber, typeOfNumber, type ValueType } from "../core/value-types.js";
import { ByteReader } from "./byte-reader.js";
import type { ByteWriter } from "./byte-writer.js";

const MORE = 0x80;

/** The value is `bytes[start, end)`. */
export interface BackedUpValue {
  readonly type: ValueType;
  readonly version: number;
  /** Milliseconds since 1970; 0 for never. */
  readonly expiresAtMs: number;
  /** Of further items of a collection: how many come before them. */
  readonly after?: number;
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

export interface BackedUpRecord extends BackedUpValue {
  readonly key: Key;
}

/** Whether the record begins a key, or goes on with a large collection. */
export const isFirstRecord = ({ after = 0 }: BackedUpValue): boolean => after === 0;

export function writeBackupRecord(writer: ByteWriter, key: Key, value: BackedUpValue): void {
  const { after = 0 } = value;
  writer.u8(typeNumber(value.type) | (after > 0 ? MORE : 0));
  writer.latin1(key);
  writer.varint(value.version);
  writer.varint(value.expiresAtMs);
  if (after > 0) writer.varint(after);
  writer.blob(value.bytes, value.start, value.end);
}

/**
 * The records of `bytes[start, end)`; their values are where they lie. Throws `MinikeyError`: `DATA_NEWER` for a type that
 * this version does not know, and `code` for what is malformed.
 */
export function* readBackupRecords(
  bytes: Bytes,
  start = 0,
  end = bytes.length,
  code: "DATA_CORRUPT" | "PROTOCOL" = "DATA_CORRUPT",
): IterableIterator<BackedUpRecord> {
  const reader = new ByteReader(bytes, "record of a backup", code, start, end);
  while (reader.remaining > 0) yield readBackupRecord(reader);
}

/** The next one alone. */
export function readBackupRecord(reader: ByteReader): BackedUpRecord {
  const number = reader.u8();
  const isMore = number >= MORE;
  const type = typeOfNumber(isMore ? number - MORE : number);
  if (type === undefined) {
    throw new MinikeyError(
      "DATA_NEWER",
      `the backup holds values of type ${number}, which a later version of MinikeyDB knows: restore it with that one`,
    );
  }
  const key = reader.latin1();
  if (key.length === 0 || key.length > KEY_BYTES_MAX) throw reader.error(`a key of ${key.length} bytes`);
  const version = reader.varint();
  const expiresAtMs = reader.varint();
  const after = isMore ? reader.varint() : 0;
  const sizeBytes = reader.varint();
  const start = reader.skip(sizeBytes);
  return { type, key, version, expiresAtMs, after, bytes: reader.bytes, start, end: start + sizeBytes };
}
