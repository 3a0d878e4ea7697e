/**
 * The ids of a stream's entries: milliseconds and a sequence number, each an unsigned 64-bit integer. As bytes they are
 * big-endian, and so sort as they do. Source of the text form: Redis 7.2, `t_stream.c` (`streamGenericParseIDOrReply`).
 */
import { allocOwnBytes, type Bytes, copyInto, readU32BE, writeU32BE } from "../core/bytes.js";
import type { Int64 } from "../core/int64.js";
import { compareSpans, type Span } from "./node.js";

/** `ID_BYTES` bytes, which never change. */
export type StreamId = Bytes;

export const ID_BYTES = 16;
const HALF_BYTES = 8;
/** A longer text is no id, whatever it says. */
const TEXT_BYTES_MAX = 127;

const UINT64_END = 2n ** 64n;
/** The highest sequence number. */
export const SEQUENCE_MAX: Int64 = UINT64_END - 1n;

const ZERO = 0x30;
const NINE = 0x39;
const PLUS = 0x2b;
const DASH = 0x2d;

// --- Halves ---

/** Writes an integer from 0 to 2^64 − 1. */
export function writeUint64(bytes: Bytes, at: number, value: Int64): void {
  const isExact = typeof value === "number";
  writeU32BE(bytes, at, isExact ? Math.floor(value / 2 ** 32) : Number(value >> 32n));
  writeU32BE(bytes, at + 4, isExact ? value : Number(value & 0xffff_ffffn));
}

export function readUint64(bytes: Bytes, at: number): Int64 {
  const high = readU32BE(bytes, at);
  const low = readU32BE(bytes, at + 4);
  return high < 2 ** 21 ? high * 2 ** 32 + low : (BigInt(high) << 32n) | BigInt(low);
}

/** With a plus sign and leading zeros, too. */
function parseUint64(bytes: Bytes, start: number, end: number): Int64 | undefined {
  const first = start < end && bytes[start] === PLUS ? start + 1 : start;
  if (first === end) return undefined;
  let value = 0;
  for (let i = first; i < end; i += 1) {
    const byte = bytes[i];
    if (byte < ZERO || byte > NINE) return undefined;
    value = value * 10 + (byte - ZERO);
  }
  if (value <= Number.MAX_SAFE_INTEGER) return value;
  const exact = BigInt(bytes.latin1Slice(first, end));
  return exact < UINT64_END ? exact : undefined;
}

// --- Ids ---

export function makeId(ms: Int64, sequence: Int64): StreamId {
  const id = allocOwnBytes(ID_BYTES);
  writeUint64(id, 0, ms);
  writeUint64(id, HALF_BYTES, sequence);
  return id;
}

export const ID_MIN: StreamId = makeId(0, 0);
export const ID_MAX: StreamId = makeId(SEQUENCE_MAX, SEQUENCE_MAX);

/** The id that begins at `at`, in memory of its own. */
export function readId(bytes: Bytes, at: number): StreamId {
  const id = allocOwnBytes(ID_BYTES);
  copyInto(id, 0, bytes, at, at + ID_BYTES);
  return id;
}

export const msOf = (id: StreamId): Int64 => readUint64(id, 0);
export const sequenceOf = (id: StreamId): Int64 => readUint64(id, HALF_BYTES);

export const idText = (bytes: Bytes, at = 0): string =>
  `${readUint64(bytes, at)}-${readUint64(bytes, at + HALF_BYTES)}`;

/** Below 0 when `a` comes before `b`. */
export const compareIds = (a: StreamId, b: StreamId): number => compareSpans(a, 0, ID_BYTES, b, 0, ID_BYTES);

export const largerId = (a: StreamId, b: StreamId): StreamId => (compareIds(a, b) < 0 ? b : a);

/** `ms-sequence`, or `ms` alone, which stands for that with the sequence `missing`. Undefined for anything else. */
export function parseId({ bytes, start, end }: Span, missing: Int64 = 0): StreamId | undefined {
  if (end - start > TEXT_BYTES_MAX) return undefined;
  let dash = start;
  while (dash < end && bytes[dash] !== DASH) dash += 1;
  const ms = parseUint64(bytes, start, dash);
  const sequence = dash === end ? missing : parseUint64(bytes, dash + 1, end);
  return ms === undefined || sequence === undefined ? undefined : makeId(ms, sequence);
}

/** The id right behind this one; undefined behind the last. */
export function nextId(id: StreamId): StreamId | undefined {
  if (compareIds(id, ID_MAX) === 0) return undefined;
  return moved(id, 0xff, 1);
}

/** The id right before this one; undefined before the first. */
export function previousId(id: StreamId): StreamId | undefined {
  if (compareIds(id, ID_MIN) === 0) return undefined;
  return moved(id, 0, -1);
}

/** Adds `step` to the last byte that is not `carrying`; those behind it start anew. */
function moved(id: StreamId, carrying: number, step: 1 | -1): StreamId {
  const other = readId(id, 0);
  let i = ID_BYTES - 1;
  while (other[i] === carrying) {
    other[i] = 0xff - carrying;
    i -= 1;
  }
  other[i] += step;
  return other;
}
