/**
 * A glob pattern as a row of 16-bit tokens, four bytes at most for each of its own. The syntax is that of Redis's
 * `stringmatchlen` (7.0, `util.c`), a bracket left open and bytes compared as signed included.
 *
 *     0 … 255                this byte
 *     STAR                   any run of bytes; never two in a row
 *     SET + n, edge × n      one byte of a set: that is in it when an odd number of the edges, which ascend, is not above it
 *     ANY                    any one byte
 */
import type { Key } from "../../core/bytes.js";

export const BYTE_VALUES = 256;
export const STAR = 256;
export const ANY = 257;
export const SET = 258;

const ASTERISK = 0x2a;
const QUESTION_MARK = 0x3f;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const BACKSLASH = 0x5c;
const CARET = 0x5e;
const MINUS = 0x2d;

/** Where the token behind the one at `token` is. */
export const behindToken = (tokens: Uint16Array, token: number): number =>
  tokens[token] > SET ? token + 1 + tokens[token] - SET : token + 1;

/** Whether the set at `token` has the byte. */
export function isInSet(tokens: Uint16Array, token: number, byte: number): boolean {
  let low = token + 1;
  let high = low + tokens[token] - SET;
  // Most sets are narrow, and most bytes lie outside.
  if (low === high || byte < tokens[low]) return false;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (tokens[middle] <= byte) low = middle + 1;
    else high = middle;
  }
  return ((low - token) & 1) === 0;
}

export function parseGlob(pattern: Key): Uint16Array {
  const tokens: number[] = [];
  let isBehindStar = false;
  for (let at = 0; at < pattern.length; at += 1) {
    const code = pattern.charCodeAt(at);
    if (code === ASTERISK) {
      if (!isBehindStar) tokens.push(STAR);
    } else if (code === QUESTION_MARK) tokens.push(ANY);
    else if (code === OPEN_BRACKET) at = parseSet(pattern, at + 1, tokens);
    else if (code === BACKSLASH && at + 1 < pattern.length) {
      at += 1;
      tokens.push(pattern.charCodeAt(at));
    } else tokens.push(code);
    isBehindStar = code === ASTERISK;
  }
  return new Uint16Array(tokens);
}

/** Adds the set that follows an opening bracket to `tokens`; returns where its closing bracket is, or would be. */
function parseSet(pattern: Key, start: number, tokens: number[]): number {
  const ranges: number[] = [];
  const isNegated = pattern.charCodeAt(start) === CARET;
  let at = isNegated ? start + 1 : start;
  for (; at < pattern.length; at += 1) {
    const code = pattern.charCodeAt(at);
    if (code === BACKSLASH && at + 1 < pattern.length) {
      at += 1;
      ranges.push(rangeOf(pattern.charCodeAt(at), pattern.charCodeAt(at)));
    } else if (code === CLOSE_BRACKET) break;
    else if (at + 2 < pattern.length && pattern.charCodeAt(at + 1) === MINUS) {
      addRange(ranges, signed(code), signed(pattern.charCodeAt(at + 2)));
      at += 2;
    } else ranges.push(rangeOf(code, code));
  }
  const edges = edgesOf(ranges);
  // Two edges at 0 cancel each other.
  if (isNegated) edges.unshift(0);
  tokens.push(SET + edges.length);
  for (const edge of edges) tokens.push(edge);
  return at;
}

/** Both are in it. Ranges sort by their first byte. */
const rangeOf = (first: number, last: number): number => ((first & 0xff) << 8) | (last & 0xff);

function addRange(ranges: number[], one: number, other: number): void {
  const low = Math.min(one, other);
  const high = Math.max(one, other);
  if (low < 0 && high >= 0) ranges.push(rangeOf(low, -1), rangeOf(0, high));
  else ranges.push(rangeOf(low, high));
}

/** Of the ranges joined: the first byte of each, and the one behind its last. */
function edgesOf(ranges: number[]): number[] {
  if (ranges.some((range, i) => i > 0 && range < ranges[i - 1])) ranges.sort((a, b) => a - b);
  const edges: number[] = [];
  for (const range of ranges) {
    const first = range >> 8;
    const behind = (range & 0xff) + 1;
    const last = edges.length - 1;
    if (last >= 0 && first <= edges[last]) edges[last] = Math.max(edges[last], behind);
    else edges.push(first, behind);
  }
  return edges;
}

/** As C's `char` on the machines that Redis is built for. */
const signed = (code: number): number => (code << 24) >> 24;
