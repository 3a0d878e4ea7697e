/**
 * Bytes and the text they hold.
 *
 * Every byte array in the product is a Node.js `Buffer`: its native copies and conversions are what make
 * the hot path fast. The pure layers compile without Node's types, so the few methods that they use are
 * declared here, and nothing else of Node reaches them.
 *
 * Keys travel inside the process as `Key`: a string with one character (U+0000–U+00FF) a byte. Such strings
 * compare in byte order, hash once, take one byte a character in V8, and any byte sequence has one.
 */

/** A `Buffer`, as far as the pure layers know it. */
export interface Bytes extends Uint8Array {
  /** The bytes as a string of one character a byte. */
  latin1Slice(start?: number, end?: number): string;
  utf8Slice(start?: number, end?: number): string;
  base64Slice(start?: number, end?: number): string;
  /** Writes one byte a character; returns the bytes written. */
  latin1Write(text: string, offset: number, length?: number): number;
  utf8Write(text: string, offset: number, length?: number): number;
  copy(target: Uint8Array, targetStart?: number, sourceStart?: number, sourceEnd?: number): number;
  fill(value: number | Uint8Array, start?: number, end?: number): this;
  equals(other: Uint8Array): boolean;
  compare(other: Uint8Array, otherStart?: number, otherEnd?: number, start?: number, end?: number): number;
  subarray(start?: number, end?: number): Bytes;
  readUInt32LE(offset: number): number;
  writeUInt32LE(value: number, offset: number): number;
  writeUInt32BE(value: number, offset: number): number;
  /** Up to 6 bytes, so exact. */
  readUIntLE(offset: number, byteLength: number): number;
  writeUIntLE(value: number, offset: number, byteLength: number): number;
  readUIntBE(offset: number, byteLength: number): number;
  writeUIntBE(value: number, offset: number, byteLength: number): number;
  readDoubleLE(offset: number): number;
  writeDoubleLE(value: number, offset: number): number;
}

interface BufferFactory {
  alloc(sizeBytes: number): Bytes;
  allocUnsafe(sizeBytes: number): Bytes;
  allocUnsafeSlow(sizeBytes: number): Bytes;
  from(source: ArrayBufferLike, byteOffset: number, length: number): Bytes;
  from(text: string, encoding: "latin1" | "utf8" | "base64"): Bytes;
  byteLength(text: string, encoding: "utf8"): number;
  concat(parts: readonly Uint8Array[], totalLength?: number): Bytes;
}

declare const Buffer: BufferFactory;
/** Taken once: the global is a getter, which would be called at each use. */
const buffers = Buffer;

/** Any byte sequence as a string of one character (0–255) a byte. */
export type Key = string;

/** Keys have 1 to this many bytes. */
export const KEY_BYTES_MAX = 1024;

export const EMPTY_BYTES: Bytes = buffers.alloc(0);

/** Zeroed memory. */
export const allocBytes = (sizeBytes: number): Bytes => buffers.alloc(sizeBytes);

/** Memory with old content, possibly from a shared pool: for what is short-lived and written in full. */
export const allocUnsafeBytes = (sizeBytes: number): Bytes => buffers.allocUnsafe(sizeBytes);

/** Memory with old content and of its own: for what is kept. */
export const allocOwnBytes = (sizeBytes: number): Bytes => buffers.allocUnsafeSlow(sizeBytes);

/** Zeroed memory that several threads can see. */
export const allocSharedBytes = (sizeBytes: number): Bytes =>
  buffers.from(new SharedArrayBuffer(sizeBytes), 0, sizeBytes);

export const isShared = ({ buffer }: Uint8Array): boolean => buffer instanceof SharedArrayBuffer;

/** A view, no copy. */
export function asBytes(array: Uint8Array): Bytes {
  return buffers.from(array.buffer, array.byteOffset, array.byteLength);
}

export const concatBytes = (parts: readonly Uint8Array[]): Bytes => buffers.concat(parts);

/** Up to here a loop is faster than a view of the source and a call into native code. */
const LOOP_BYTES_MAX = 96;
/** From here on one that takes eight bytes a step is faster still. */
const STEPPED_BYTES_MIN = 16;
/** V8 copies to and from shared memory byte by byte. `fill` does not: it is faster from here on, six times at 4 KiB. */
const FILL_BYTES_MIN = 256;

/** Copies `source[start, end)` to `target` at `at`. Both ranges lie within their bytes, and do not overlap. */
export function copyInto(target: Bytes, at: number, source: Uint8Array, start: number, end: number): void {
  if (end - start > LOOP_BYTES_MAX) copyNatively(target, at, source, start, end - start);
  else if (end - start >= STEPPED_BYTES_MIN) copyInSteps(target, at, source, start, end);
  else for (let from = start, to = at; from < end; from += 1, to += 1) target[to] = source[from];
}

/** V8 checks both arrays anew in each step of a loop. The last step begins early enough to end with the bytes. */
function copyInSteps(target: Bytes, at: number, source: Uint8Array, start: number, end: number): void {
  for (let next = start; next < end; next += 8) {
    const from = Math.min(next, end - 8);
    const to = at + from - start;
    target[to] = source[from];
    target[to + 1] = source[from + 1];
    target[to + 2] = source[from + 2];
    target[to + 3] = source[from + 3];
    target[to + 4] = source[from + 4];
    target[to + 5] = source[from + 5];
    target[to + 6] = source[from + 6];
    target[to + 7] = source[from + 7];
  }
}

/** A plain view is made faster than a `subarray`; and to ask whether memory is shared costs more than `fill` does. */
function copyNatively(target: Bytes, at: number, source: Uint8Array, start: number, sizeBytes: number): void {
  const isLong = sizeBytes >= FILL_BYTES_MIN;
  // Of a pattern that is too long `fill` takes the beginning.
  const needsView = isLong ? start > 0 : sizeBytes < source.length;
  const part = needsView ? new Uint8Array(source.buffer, source.byteOffset + start, sizeBytes) : source;
  if (isLong) target.fill(part, at, at + sizeBytes);
  else target.set(part, at);
}

/** Up to here a loop writes a key faster than a call into the runtime does. */
const LOOP_KEY_LENGTH_MAX = 32;

/** Writes `key` to `target` from `start` on. */
export function writeKey(target: Bytes, start: number, key: Key): void {
  if (key.length > LOOP_KEY_LENGTH_MAX) {
    target.latin1Write(key, start, key.length);
    return;
  }
  for (let i = 0; i < key.length; i += 1) target[start + i] = key.charCodeAt(i);
}

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) > 0x7f) return false;
  return true;
}

/** Short texts are mostly ASCII, and then need no call into the runtime. */
const isShortAscii = (text: string): boolean => text.length <= LOOP_KEY_LENGTH_MAX && isAscii(text);

/** Writes `text` as UTF-8, for which there is room; returns how many bytes that took. */
export function writeText(target: Bytes, start: number, text: string): number {
  if (!isShortAscii(text)) return target.utf8Write(text, start);
  writeKey(target, start, text);
  return text.length;
}

/** Whether `bytes`, from `start` on, begin with `key`. */
export function isKeyAt(bytes: Bytes, start: number, key: Key): boolean {
  // From the end: keys that are compared often share their beginnings.
  for (let i = key.length - 1; i >= 0; i -= 1) if (bytes[start + i] !== key.charCodeAt(i)) return false;
  return true;
}

/** A copy in memory of its own, which keeps nothing else alive. */
export function copyBytes(source: Uint8Array, start = 0, end = source.length): Bytes {
  const copy = buffers.allocUnsafeSlow(end - start);
  copyInto(copy, 0, source, start, end);
  return copy;
}

/** A copy for what is short-lived: several times cheaper, and it keeps a few kilobytes of others alive. */
export function pooledCopy(source: Bytes, start = 0, end = source.length): Bytes {
  const copy = allocUnsafeBytes(end - start);
  copyInto(copy, 0, source, start, end);
  return copy;
}

export const utf8ToBytes = (text: string): Bytes => buffers.from(text, "utf8");

export function latin1ToBytes(text: string): Bytes {
  const bytes = allocUnsafeBytes(text.length);
  writeKey(bytes, 0, text);
  return bytes;
}

/** What is no base64 in it is left out. */
export const base64ToBytes = (text: string): Bytes => buffers.from(text, "base64");
export const utf8Length = (text: string): number =>
  isShortAscii(text) ? text.length : buffers.byteLength(text, "utf8");

/** The key that a text names: its UTF-8 bytes, one character each. */
export const keyFromText = (text: string): Key => (isAscii(text) ? text : utf8ToBytes(text).latin1Slice());

/** A key as text for people: its bytes read as UTF-8, with U+FFFD for what is not UTF-8. */
export function keyToText(key: Key): string {
  return latin1ToBytes(key).utf8Slice();
}

/**
 * Six bytes, the lowest first. `readUIntLE` gives even a small number as a floating-point one: V8 then changes the shape of
 * each object that it is put into, and throws away all code that it has compiled for the old shape.
 */
export function readU48(bytes: Bytes, at: number): number {
  // Out of range: this throws.
  if (at < 0 || at + 6 > bytes.length) return bytes.readUIntLE(at, 6);
  const low = bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16);
  const high = bytes[at + 3] | (bytes[at + 4] << 8) | (bytes[at + 5] << 16);
  return high < 0x80 ? low | (high << 24) : high * 2 ** 24 + low;
}

/** As `readU48` reads it. `writeUIntLE` checks its arguments at several times the cost. */
export function writeU48(bytes: Bytes, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 24);
  for (let i = 0; i < 3; i += 1) {
    bytes[at + i] = value >>> (8 * i);
    bytes[at + 3 + i] = high >>> (8 * i);
  }
}

/** Four bytes that are there, the highest first. A buffer's own methods check their arguments at several times the cost. */
export const readU32BE = (bytes: Bytes, at: number): number =>
  ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;

/** The lowest 32 bits of an integer. */
export function writeU32BE(bytes: Bytes, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
