/**
 * Searches for a segment of a glob pattern that read each byte of the text once. Each first makes a table, which is
 * larger than the segment and so is not kept. Sources: Knuth, Morris and Pratt, "Fast pattern matching in strings" (1977);
 * Baeza-Yates and Gonnet, "A new approach to text searching" (1992), for Shift-And.
 */
import type { Key } from "../../core/bytes.js";
import { ANY, BYTE_VALUES, behindToken } from "./glob-tokens.js";

export const NOT_FOUND = -1;

const WORD_BITS = 32;

/** Shift-And takes so many steps for each byte of the text. */
export const wordsFor = (sizeBytes: number): number => (sizeBytes + WORD_BITS - 1) >> 5;

/**
 * Where the first match ends that lies between `from` and `to` in the text, or `NOT_FOUND`. `segment`: tokens without a
 * star, which match `sizeBytes` bytes.
 */
export function searchInOnePass(
  segment: Uint16Array,
  sizeBytes: number,
  text: Key,
  from: number,
  to: number,
): number {
  return segment.every((token) => token < BYTE_VALUES)
    ? searchLiteral(segment, text, from, to)
    : searchByShiftAnd(segment, sizeBytes, text, from, to);
}

function searchLiteral(literal: Uint16Array, text: Key, from: number, to: number): number {
  // Of the first `i + 1` bytes: how many of their last are also their first, short of all.
  const borders = new Int32Array(literal.length);
  const extend = (matched: number, byte: number): number => {
    let length = matched;
    while (length > 0 && literal[length] !== byte) length = borders[length - 1];
    return literal[length] === byte ? length + 1 : 0;
  };
  for (let i = 1; i < literal.length; i += 1) borders[i] = extend(borders[i - 1], literal[i]);
  for (let at = from, matched = 0; at < to; at += 1) {
    matched = extend(matched, text.charCodeAt(at));
    if (matched === literal.length) return at + 1;
  }
  return NOT_FOUND;
}

/** For each byte a row of words, whose bit `i` says whether a segment takes that byte in its place `i`. */
function masksOf(tokens: Uint16Array, sizeBytes: number): Int32Array {
  const words = wordsFor(sizeBytes);
  // First each row has where it differs from the one before. An edge may lie behind the last byte.
  const masks = new Int32Array((BYTE_VALUES + 1) * words);
  for (let place = 0, token = 0; place < sizeBytes; place += 1) {
    const wanted = tokens[token];
    const behind = behindToken(tokens, token);
    const word = place >> 5;
    const bit = 1 << (place % WORD_BITS);
    if (wanted < BYTE_VALUES) {
      masks[wanted * words + word] ^= bit;
      masks[(wanted + 1) * words + word] ^= bit;
    } else if (wanted === ANY) masks[word] ^= bit;
    else for (let edge = token + 1; edge < behind; edge += 1) masks[tokens[edge] * words + word] ^= bit;
    token = behind;
  }
  for (let i = words; i < masks.length; i += 1) masks[i] ^= masks[i - words];
  return masks;
}

/** Bit `i` of the state says that the bytes read last match the segment up to its place `i`. */
function searchByShiftAnd(
  segment: Uint16Array,
  sizeBytes: number,
  text: Key,
  from: number,
  to: number,
): number {
  const masks = masksOf(segment, sizeBytes);
  const words = wordsFor(sizeBytes);
  const state = new Int32Array(words);
  const lastBit = 1 << ((sizeBytes - 1) % WORD_BITS);
  for (let at = from; at < to; at += 1) {
    const row = text.charCodeAt(at) * words;
    let carry = 1;
    for (let word = 0; word < words; word += 1) {
      const before = state[word];
      state[word] = ((before << 1) | carry) & masks[row + word];
      carry = before >>> (WORD_BITS - 1);
    }
    if ((state[words - 1] & lastBit) !== 0) return at + 1;
  }
  return NOT_FOUND;
}
