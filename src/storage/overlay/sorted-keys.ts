/**
 * Keys in chunks, which are put in order only where somebody looks: a quicksort that is left unfinished elsewhere (Idreos et al.,
 * "Database Cracking", 2007). So the first of many new keys is found by two comparisons a key, and not by a sort of all.
 *
 * Invariants:
 * - A chunk's keys are below its `end`, and not below that of the chunk before.
 * - Only the last chunk has no `end`, and only that may be empty.
 * - Reading changes no chunk that a cursor is in.
 */
import type { Key } from "../../core/bytes.js";
import { listOf } from "../../core/lists.js";

/** A chunk with more is cut before it is looked at. */
const CHUNK_KEYS_MAX = 128;
/** So few new keys of a chunk are put in their places one by one. */
const INSERTED_KEYS_MAX = 16;
const PIVOT_SAMPLE = 9;
/** Where a pivot takes off less, the chunk is sorted: else an unlucky order would take quadratic time. */
const CUT_SHARE_MIN = 1 / 16;

class Chunk {
  readonly keys: Key[];
  readonly end: Key | undefined;
  /** So many of the first keys are known to be in order. */
  #sorted: number;

  constructor(keys: Key[], end: Key | undefined, isSorted = false) {
    this.keys = keys;
    this.end = end;
    this.#sorted = isSorted ? keys.length : 0;
  }

  add(key: Key): void {
    const { keys } = this;
    if (this.#sorted === keys.length && (keys.length === 0 || keys[keys.length - 1] < key)) this.#sorted += 1;
    keys.push(key);
  }

  sort(): void {
    const { keys } = this;
    if (keys.length - this.#sorted > INSERTED_KEYS_MAX) keys.sort();
    else if (keys.length > this.#sorted)
      for (const key of keys.splice(this.#sorted)) keys.splice(this.placeOf(key), 0, key);
    this.#sorted = keys.length;
  }

  /** In a sorted one: of the first key that is not smaller. */
  placeOf(key: Key): number {
    const { keys } = this;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keys[middle] < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** From a sorted one. */
  delete(key: Key): void {
    this.keys.splice(this.placeOf(key), 1);
    this.#sorted -= 1;
  }

  halves(): readonly Chunk[] {
    const { keys } = this;
    const halves = keys.length - this.#sorted > INSERTED_KEYS_MAX ? this.#partition() : undefined;
    if (halves !== undefined) return halves;
    this.sort();
    const middle = keys.length >>> 1;
    return [
      new Chunk(keys.slice(0, middle), keys[middle], true),
      new Chunk(keys.slice(middle), this.end, true),
    ];
  }

  /** Undefined when the pivot was a bad one. */
  #partition(): readonly Chunk[] | undefined {
    const { keys } = this;
    const sample = listOf(PIVOT_SAMPLE, (i) => keys[Math.floor(((i + 0.5) * keys.length) / PIVOT_SAMPLE)]);
    const pivot = sample.sort()[PIVOT_SAMPLE >> 1];
    const lower: Key[] = [];
    const upper: Key[] = [];
    for (const key of keys) (key < pivot ? lower : upper).push(key);
    if (Math.min(lower.length, upper.length) < CUT_SHARE_MIN * keys.length) return undefined;
    return [new Chunk(lower, pivot), new Chunk(upper, this.end)];
  }
}

export class SortedKeys {
  #chunks = [new Chunk([], undefined)];

  clear(): void {
    this.#chunks = [new Chunk([], undefined)];
  }

  /** A key that is not in the collection yet. */
  add(key: Key): void {
    this.#chunks[this.#indexFor(key)].add(key);
  }

  /** Of a key that is in the collection. */
  delete(key: Key): void {
    const chunk = this.#sortedChunkFor(key);
    chunk.delete(key);
    if (chunk.keys.length === 0 && chunk.end !== undefined) this.#chunks.splice(this.#indexFor(key), 1);
  }

  /** The keys from `start` on, in order; valid until one is added or deleted. */
  from(start: Key, exclusive: boolean): SortedKeysCursor {
    const cursor = new SortedKeysCursor(this.#sortedChunkFor, start);
    if (exclusive && cursor.key === start) cursor.advance();
    return cursor;
  }

  readonly #sortedChunkFor = (key: Key): Chunk => {
    const chunks = this.#chunks;
    let at = this.#indexFor(key);
    while (chunks[at].keys.length > CHUNK_KEYS_MAX) {
      chunks.splice(at, 1, ...chunks[at].halves());
      if (key >= chunks[at].end!) at += 1;
    }
    chunks[at].sort();
    return chunks[at];
  };

  /** Of the chunk that the key belongs to. */
  #indexFor(key: Key): number {
    let low = 0;
    let high = this.#chunks.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (key < this.#chunks[middle].end!) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

export class SortedKeysCursor {
  readonly #sortedChunkFor: (key: Key) => Chunk;
  #chunk: Chunk;
  #place: number;

  constructor(sortedChunkFor: (key: Key) => Chunk, start: Key) {
    this.#sortedChunkFor = sortedChunkFor;
    this.#chunk = sortedChunkFor(start);
    this.#place = this.#chunk.placeOf(start) - 1;
    this.advance();
  }

  /** The current key, or undefined at the end. */
  get key(): Key | undefined {
    const { keys } = this.#chunk;
    return this.#place < keys.length ? keys[this.#place] : undefined;
  }

  advance(): void {
    const { keys, end } = this.#chunk;
    this.#place += 1;
    if (this.#place < keys.length || end === undefined) return;
    this.#chunk = this.#sortedChunkFor(end);
    this.#place = 0;
  }
}
