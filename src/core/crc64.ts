/**
 * CRC-64 as Redis ends its files, and what DUMP gives, with it: polynomial 0xad93d23594c935a9, lowest bit first, from 0.
 * In two halves of 32 bits, as numbers hold no 64. Eight bytes a step, sliced as in crc32c.ts.
 * Source: Redis 7.0, `crc64.c`.
 */
import type { Bytes } from "./bytes.js";

/** The polynomial, its lowest bit first. */
const POLYNOMIAL_HIGH = 0x95ac9329;
const POLYNOMIAL_LOW = 0xac4bc9b5;

const SLICES = 8;

/** Row k of each half holds the effect of a byte followed by k zero bytes. */
const [HIGH, LOW] = makeTables();

function makeTables(): readonly [high: Int32Array, low: Int32Array] {
  const highs = new Int32Array(SLICES * 256);
  const lows = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let high = 0;
    let low = byte;
    for (let bit = 0; bit < 8; bit += 1) {
      const isOdd = (low & 1) === 1;
      low = (low >>> 1) | (high << 31);
      high >>>= 1;
      if (!isOdd) continue;
      low ^= POLYNOMIAL_LOW;
      high ^= POLYNOMIAL_HIGH;
    }
    highs[byte] = high;
    lows[byte] = low;
  }
  for (let i = 256; i < lows.length; i += 1) {
    const [high, low] = [highs[i - 256], lows[i - 256]];
    highs[i] = (high >>> 8) ^ highs[low & 0xff];
    lows[i] = ((low >>> 8) | (high << 24)) ^ lows[low & 0xff];
  }
  return [highs, lows];
}

/** Of eight bytes on one half of the sum. */
const effectOf = (table: Int32Array, first: number, second: number): number =>
  table[0x700 + (first & 0xff)] ^
  table[0x600 + ((first >>> 8) & 0xff)] ^
  table[0x500 + ((first >>> 16) & 0xff)] ^
  table[0x400 + (first >>> 24)] ^
  table[0x300 + (second & 0xff)] ^
  table[0x200 + ((second >>> 8) & 0xff)] ^
  table[0x100 + ((second >>> 16) & 0xff)] ^
  table[second >>> 24];

const wordAt = (bytes: Bytes, at: number): number =>
  bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);

export class Crc64 {
  #high = 0;
  #low = 0;

  add(bytes: Bytes, start: number, end: number): this {
    let high = this.#high;
    let low = this.#low;
    let at = start;
    for (; at + SLICES <= end; at += SLICES) {
      const first = low ^ wordAt(bytes, at);
      const second = high ^ wordAt(bytes, at + 4);
      high = effectOf(HIGH, first, second);
      low = effectOf(LOW, first, second);
    }
    for (; at < end; at += 1) {
      const entry = (low ^ bytes[at]) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ LOW[entry];
      high = (high >>> 8) ^ HIGH[entry];
    }
    this.#high = high;
    this.#low = low;
    return this;
  }

  /** Puts the sum so far into 8 bytes from `at` on, the lowest first. */
  write(bytes: Bytes, at: number): void {
    bytes.writeUIntLE(this.#low >>> 0, at, 4);
    bytes.writeUIntLE(this.#high >>> 0, at + 4, 4);
  }

  /** Whether the 8 bytes from `at` on are the sum so far. */
  matches(bytes: Bytes, at = 0): boolean {
    return bytes.readUIntLE(at, 4) === this.#low >>> 0 && bytes.readUIntLE(at + 4, 4) === this.#high >>> 0;
  }
}
