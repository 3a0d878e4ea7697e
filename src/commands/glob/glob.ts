/**
 * Redis's glob patterns: `*`, `?`, `[a-z]`, `[^a]`, `\x`. Matches exactly what Redis's `stringmatchlen` (7.0, `util.c`)
 * matches, without its backtracking.
 *
 * Stars cut a pattern into *segments*, each of which matches a fixed number of bytes. The first and the last have their
 * places at the ends of the text. Each other one is searched for behind the one before, and its first place will do.
 * A search tries place after place; where that gets costly, it goes on in one pass (glob-search.ts). So the time is
 * linear in the text, times a 32nd of the longest segment that is searched for and has a `?` or a set.
 */
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Args } from "../types.js";
import { NOT_FOUND, searchInOnePass, wordsFor } from "./glob-search.js";
import { ANY, BYTE_VALUES, behindToken, isInSet, parseGlob, SET, STAR } from "./glob-tokens.js";

/** Room for a set of 62 characters in the place of each byte of the longest key. */
export const PATTERN_BYTES_MAX = 64 * 1024;

/** A search may compare so many bytes for each place that it tries, beside what a table for one pass may cost. */
const COMPARISONS_A_PLACE = 2;

/** A pattern that a client gives. Throws `BAD_REQUEST` for one that is too long. */
export function patternArg(args: Args, index: number): Key {
  if (args.lengthBytes(index) <= PATTERN_BYTES_MAX) return args.key(index);
  throw new MinikeyError("BAD_REQUEST", `a pattern has at most ${PATTERN_BYTES_MAX} bytes`);
}

export class Glob {
  readonly #tokens: Uint16Array;
  /** What every match starts with: a scan in key order need look no further. */
  readonly prefix: Key;
  /** How many bytes the longest segment matches that lies between two stars and has a `?` or a set. */
  readonly wildSegmentBytesMax: number;
  /** Of a match. Without a star, it has just so many. */
  readonly #sizeBytesMin: number;
  /** Where these tokens are; `NOT_FOUND` without a star. */
  readonly #firstStar: number;
  readonly #lastStar: number;
  /** How many bytes the last segment matches. */
  readonly #tailBytes: number;

  constructor(pattern: Key) {
    const tokens = parseGlob(pattern);
    let firstStar = NOT_FOUND;
    let lastStar = NOT_FOUND;
    let sizeBytes = 0;
    let segmentBytes = 0;
    let isWild = false;
    let wildSegmentBytesMax = 0;
    for (let token = 0; token < tokens.length; token = behindToken(tokens, token)) {
      if (tokens[token] === STAR) {
        if (firstStar === NOT_FOUND) firstStar = token;
        else if (isWild) wildSegmentBytesMax = Math.max(wildSegmentBytesMax, segmentBytes);
        lastStar = token;
        segmentBytes = 0;
        isWild = false;
      } else {
        sizeBytes += 1;
        segmentBytes += 1;
        isWild ||= tokens[token] >= BYTE_VALUES;
      }
    }
    this.#tokens = tokens;
    this.prefix = prefixOf(pattern, tokens);
    this.wildSegmentBytesMax = wildSegmentBytesMax;
    this.#sizeBytesMin = sizeBytes;
    this.#firstStar = firstStar;
    this.#lastStar = lastStar;
    this.#tailBytes = segmentBytes;
  }

  /** About what its searches cost for each byte of a text, at worst. */
  get stepsPerByte(): number {
    return this.#firstStar === this.#lastStar ? 0 : Math.max(1, wordsFor(this.wildSegmentBytesMax));
  }

  /** The longest run of plain bytes behind the prefix: every match has it somewhere behind its own. */
  get infix(): Key {
    const tokens = this.#tokens;
    let [start, end] = [0, 0];
    let runStart = this.prefix.length;
    for (let token = runStart; token < tokens.length; token = behindToken(tokens, token)) {
      if (tokens[token] >= BYTE_VALUES) runStart = behindToken(tokens, token);
      else if (token + 1 - runStart > end - start) [start, end] = [runStart, token + 1];
    }
    return textOf(tokens.subarray(start, end));
  }

  matches(key: Key): boolean {
    const tokens = this.#tokens;
    // As there: the loop that takes stars is never entered.
    if (key === "") return tokens.length === 0;
    if (key.length < this.#sizeBytesMin) return false;
    const firstStar = this.#firstStar;
    if (firstStar === NOT_FOUND) {
      return key.length === this.#sizeBytesMin && compare(tokens, 0, tokens.length, key, 0) >= 0;
    }
    const at = compare(tokens, 0, firstStar, key, 0);
    return at >= 0 && (firstStar === tokens.length - 1 || this.#matchesFromStar(key, at));
  }

  /** `from`: where the match of the first segment ends. */
  #matchesFromStar(key: Key, from: number): boolean {
    const tokens = this.#tokens;
    const lastStar = this.#lastStar;
    const tailAt = key.length - this.#tailBytes;
    if (compare(tokens, lastStar + 1, tokens.length, key, tailAt) < 0) return false;
    let at = from;
    for (let star = this.#firstStar; star < lastStar && at !== NOT_FOUND; ) {
      const start = star + 1;
      let sizeBytes = 0;
      for (star = start; tokens[star] !== STAR; star = behindToken(tokens, star)) sizeBytes += 1;
      at = search(tokens, start, star, sizeBytes, key, at, tailAt);
    }
    return at !== NOT_FOUND;
  }
}

/** Cut from the pattern: a string that is built byte by byte keeps an object for each. */
function prefixOf(pattern: Key, tokens: Uint16Array): Key {
  let length = 0;
  while (length < tokens.length && tokens[length] < BYTE_VALUES) length += 1;
  const prefix = pattern.slice(0, length);
  return prefix.includes("\\") ? textOf(tokens.subarray(0, length)) : prefix;
}

const textOf = (bytes: Uint16Array): Key => Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");

/**
 * Holds the segment from `start` to `end` against the text at `from`, which has room for it. Returns where the match
 * ends, or the complement (`~`) of where a byte differs.
 */
function compare(tokens: Uint16Array, start: number, end: number, text: Key, from: number): number {
  let at = from;
  for (let token = start; token < end; token += 1) {
    const wanted = tokens[token];
    if (wanted < BYTE_VALUES) {
      if (wanted !== text.charCodeAt(at)) return ~at;
    } else if (wanted !== ANY) {
      if (!isInSet(tokens, token, text.charCodeAt(at))) return ~at;
      token += wanted - SET;
    }
    at += 1;
  }
  return at;
}

/** Where the first match of a segment ends that lies between `from` and `to` in the text, or `NOT_FOUND`. */
function search(
  tokens: Uint16Array,
  start: number,
  end: number,
  sizeBytes: number,
  text: Key,
  from: number,
  to: number,
): number {
  const first = tokens[start];
  let comparisonsLeft = BYTE_VALUES * wordsFor(sizeBytes);
  for (let at = from; at + sizeBytes <= to; at += 1) {
    const byte = text.charCodeAt(at);
    if (first < BYTE_VALUES ? first !== byte : first !== ANY && !isInSet(tokens, start, byte)) continue;
    const reached = compare(tokens, start, end, text, at);
    if (reached >= 0) return reached;
    comparisonsLeft += COMPARISONS_A_PLACE - (~reached - at + 1);
    if (comparisonsLeft < 0) return searchInOnePass(tokens.subarray(start, end), sizeBytes, text, at + 1, to);
  }
  return NOT_FOUND;
}
