/**
 * A text as Redis's DUMP gives it and RESTORE takes it:
 *
 *   ┌──────┬───────────────────┬─────────────┬──────────────────────────┐
 *   │ type │ text              │ RDB version │ CRC-64 of all before it  │
 *   │ u8 0 │                   │ u16         │ u64, little-endian       │
 *   └──────┴───────────────────┴─────────────┴──────────────────────────┘
 *
 * A text is its length and its bytes; a number of up to 32 bits; or compressed by LZF.
 * Source: Redis 7.0, `rdb.c` (`rdbSaveRawString`, `rdbLoadLen`), `cluster.c` (`createDumpPayload`).
 */
import { allocOwnBytes, type Bytes, latin1ToBytes } from "../core/bytes.js";
import { Crc64 } from "../core/crc64.js";
import { parseInt64 } from "../core/int64.js";
import { decompressLzf } from "./lzf.js";

/** What is written: that of Redis 7.0, which later ones read too. */
const RDB_VERSION = 10;
/** What is read: up to that of Redis 7.2, whose texts are the same. */
const RDB_VERSION_MAX = 11;
const TYPE_TEXT = 0;
const FOOTER_BYTES = 10;

/** The first byte of a length, or of what is no plain text. */
const LENGTH_14_BITS = 0x40;
const LENGTH_32_BITS = 0x80;
const LENGTH_64_BITS = 0x81;
const INT8 = 0xc0;
const INT16 = 0xc1;
const INT32 = 0xc2;
const COMPRESSED = 0xc3;

// --- Writing ---

/** `bytes[start, end)` as Redis gives it, but never compressed. */
export function encodeDump(bytes: Bytes, start: number, end: number): Bytes {
  const number = encodeNumber(bytes, start, end);
  const head = number ?? encodeLength(end - start);
  const textBytes = number === undefined ? end - start : 0;
  const footer = 1 + head.length + textBytes;
  const dump = allocOwnBytes(footer + FOOTER_BYTES);
  dump[0] = TYPE_TEXT;
  head.copy(dump, 1);
  bytes.copy(dump, 1 + head.length, start, start + textBytes);
  dump.writeUIntLE(RDB_VERSION, footer, 2);
  new Crc64().add(dump, 0, footer + 2).write(dump, footer + 2);
  return dump;
}

/** Undefined for a text that is no number of up to 32 bits. */
function encodeNumber(bytes: Bytes, start: number, end: number): Bytes | undefined {
  const value = end - start > 11 ? undefined : parseInt64(bytes, start, end);
  if (value === undefined) return undefined;
  const number = Number(value);
  const size = [1, 2, 4].find((bytesUsed) => Math.abs(number + 0.5) < 2 ** (8 * bytesUsed - 1));
  if (size === undefined) return undefined;
  const encoded = allocOwnBytes(1 + size);
  encoded[0] = size === 1 ? INT8 : size === 2 ? INT16 : INT32;
  encoded.writeUIntLE(number < 0 ? number + 2 ** (8 * size) : number, 1, size);
  return encoded;
}

function encodeLength(length: number): Bytes {
  if (length < 64) return latin1ToBytes(String.fromCharCode(length));
  const isShort = length < 16_384;
  const encoded = allocOwnBytes(isShort ? 2 : 5);
  if (isShort) encoded.writeUIntBE((LENGTH_14_BITS << 8) | length, 0, 2);
  else {
    encoded[0] = LENGTH_32_BITS;
    encoded.writeUIntBE(length, 1, 4);
  }
  return encoded;
}

// --- Reading ---

/** `damaged`: the checksum is wrong, or the version later. `foreign`: a value of another type. */
export type DumpProblem = "damaged" | "foreign" | "malformed" | "too large";

/** The text in `dump`, or what is the matter with it. A compressed one of more than `textBytesMax` is left as it is. */
export function decodeDump(dump: Bytes, textBytesMax: number): Bytes | DumpProblem {
  const footer = dump.length - FOOTER_BYTES;
  if (footer < 0 || dump.readUIntLE(footer, 2) > RDB_VERSION_MAX) return "damaged";
  if (!new Crc64().add(dump, 0, footer + 2).matches(dump, footer + 2)) return "damaged";
  if (footer === 0) return "malformed";
  if (dump[0] !== TYPE_TEXT) return "foreign";
  return decodeText(dump, 1, footer, textBytesMax) ?? "malformed";
}

/** How long a compressed text says that it is; 0 for any other dump. Only the head is read, and the checksum is not. */
export function inflatedBytesOf(dump: Bytes): number {
  if (dump[0] !== TYPE_TEXT || dump[1] !== COMPRESSED) return 0;
  return decodeInflatedLength(dump, 2, dump.length - FOOTER_BYTES)?.value ?? 0;
}

/** What fills `dump[start, end)`; undefined when it does not. */
function decodeText(
  dump: Bytes,
  start: number,
  end: number,
  textBytesMax: number,
): Bytes | "too large" | undefined {
  const first = dump[start];
  if (first === COMPRESSED) return decodeCompressed(dump, start + 1, end, textBytesMax);
  if (first >= INT8) {
    const size = first === INT8 ? 1 : first === INT16 ? 2 : first === INT32 ? 4 : 0;
    if (size === 0 || start + 1 + size !== end) return undefined;
    const number = dump.readUIntLE(start + 1, size);
    return latin1ToBytes(`${number < 2 ** (8 * size - 1) ? number : number - 2 ** (8 * size)}`);
  }
  const length = decodeLength(dump, start, end);
  if (length === undefined || length.next + length.value !== end) return undefined;
  return dump.subarray(length.next, end);
}

function decodeCompressed(
  dump: Bytes,
  start: number,
  end: number,
  textBytesMax: number,
): Bytes | "too large" | undefined {
  const original = decodeInflatedLength(dump, start, end);
  if (original === undefined) return undefined;
  if (original.value > textBytesMax) return "too large";
  return decompressLzf(dump.subarray(original.next, end), original.value);
}

interface Length {
  readonly value: number;
  /** Where what follows it begins. */
  readonly next: number;
}

/** The second of a compressed text's two lengths; undefined when they cannot be right. */
function decodeInflatedLength(dump: Bytes, start: number, end: number): Length | undefined {
  const compressed = decodeLength(dump, start, end);
  const original = compressed && decodeLength(dump, compressed.next, end);
  if (compressed === undefined || original === undefined) return undefined;
  if (original.next + compressed.value !== end) return undefined;
  // LZF makes no text more than 264 times as short: no more memory is taken for one that claims it.
  return original.value > LZF_RATIO_MAX * compressed.value ? undefined : original;
}

const LZF_RATIO_MAX = 264;

function decodeLength(dump: Bytes, at: number, end: number): Length | undefined {
  const first = dump[at];
  const size = first < LENGTH_14_BITS ? 1 : first < LENGTH_32_BITS ? 2 : first === LENGTH_32_BITS ? 5 : 9;
  if (at + size > end || first > LENGTH_64_BITS) return undefined;
  const next = at + size;
  if (size === 1) return { value: first, next };
  if (size === 2) return { value: ((first & 0x3f) << 8) | dump[at + 1], next };
  // No text is longer than 32 bits can say.
  if (size === 9 && dump.readUIntBE(at + 1, 4) !== 0) return undefined;
  return { value: dump.readUIntBE(next - 4, 4), next };
}
