/**
 * A key's value as it lies in a storage engine's `data` table.
 *
 * ```
 *  0        1                7                     15
 *  ┌────────┬────────────────┬─────────────────────┬──────────┐
 *  │ flags  │ version        │ expires at (bit 7)  │ value …  │
 *  │ u8     │ u48            │ f64 ms, optional    │          │
 *  └────────┴────────────────┴─────────────────────┴──────────┘
 * ```
 * flags: bits 0–3 the type's number (core/value-types.ts), bit 7 set when an expiry follows. Integers are little-endian.
 * What is in front of the value lies within the `HEAD_BYTES` that an engine can tell without it.
 * A collection's value are the roots of its trees (collections/record.ts).
 */
import type { Entry } from "../../commands/types.js";
import { type Bytes, copyInto, readU48, writeU48 } from "../../core/bytes.js";
import { typeNumber, VALUE_TYPES, type ValueType } from "../../core/value-types.js";
import type { StoredValue } from "../../ports/storage-engine.js";

const TYPE_MASK = 0x0f;
const HAS_EXPIRY = 0x80;

export function readRecord(stored: StoredValue): Entry {
  const { bytes, start, end } = stored;
  const flags = bytes[start];
  const version = readU48(bytes, start + 1);
  const hasExpiry = flags >= HAS_EXPIRY;
  return {
    type: VALUE_TYPES[flags & TYPE_MASK],
    bytes,
    start: hasExpiry ? start + 15 : start + 7,
    end,
    expiresAtMs: hasExpiry ? bytes.readDoubleLE(start + 7) : 0,
    version,
  };
}

export const readType = ({ bytes, start }: StoredValue): ValueType => VALUE_TYPES[bytes[start] & TYPE_MASK];

export const readVersion = ({ bytes, start }: StoredValue): number => readU48(bytes, start + 1);

/** Into a record that is being laid out. */
export const writeVersion = ({ bytes, start }: StoredValue, version: number): void =>
  writeU48(bytes, start + 1, version);

/** The expiry alone, 0 for none. */
export function readExpiry(stored: StoredValue): number {
  return stored.bytes[stored.start] >= HAS_EXPIRY ? stored.bytes.readDoubleLE(stored.start + 7) : 0;
}

/** Bytes in front of the value. */
const headBytes = (expiresAtMs: number): number => (expiresAtMs === 0 ? 7 : 15);

export const headBytesOf = (stored: StoredValue): number => headBytes(readExpiry(stored));

/** Of a record with a value of `valueBytes`. */
export function recordBytes(valueBytes: number, expiresAtMs: number): number {
  return headBytes(expiresAtMs) + valueBytes;
}

/** Lays a record of the value `bytes[start, end)` out at `at` of `target`. */
export function writeRecord(
  target: Bytes,
  at: number,
  type: ValueType,
  version: number,
  expiresAtMs: number,
  bytes: Bytes,
  start: number,
  end: number,
): void {
  target[at] = typeNumber(type) | (expiresAtMs === 0 ? 0 : HAS_EXPIRY);
  writeU48(target, at + 1, version);
  if (expiresAtMs !== 0) target.writeDoubleLE(expiresAtMs, at + 7);
  copyInto(target, at + headBytes(expiresAtMs), bytes, start, end);
}

/** An expiry that can be kept and sorted: 0 for never, else from 1 ms after 1970 to the year 287,396. */
export function clampExpiry(expiresAtMs: number): number {
  return expiresAtMs === 0 ? 0 : Math.min(Math.max(expiresAtMs, 1), Number.MAX_SAFE_INTEGER);
}
