/**
 * Keys in order, in chunks: a tree of two levels. To add or delete a key takes two binary searches, and moves a part of one chunk.
 *
 * Invariant: no chunk is empty, and all of them one after the other are strictly ascending.
 */
import type { Key } from "../../core/bytes.js";

/** A chunk with more is cut in two. */
const CHUNK_KEYS_MAX = 128;

/** Of the first key that is not smaller. */
function placeIn(chunk: readonly Key[], key: Key): number {
  let low = 0;
  let high = chunk.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (chunk[middle] < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class SortedKeys {
  readonly #chunks: Key[][] = [];

  clear(): void {
    this.#chunks.length = 0;
  }

  /** Takes keys that are not in the collection yet, in any order. */
  add(keys: Key[]): void {
    for (const key of keys.sort()) {
      const last = this.#chunks.at(-1);
      if (last !== undefined && key < last[last.length - 1]) this.#insert(key);
      else if (last !== undefined && last.length < CHUNK_KEYS_MAX) last.push(key);
      else this.#chunks.push([key]);
    }
  }

  /** A larger one is there. */
  #insert(key: Key): void {
    const at = this.#chunkFor(key);
    const chunk = this.#chunks[at];
    chunk.splice(placeIn(chunk, key), 0, key);
    if (chunk.length > CHUNK_KEYS_MAX) this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_KEYS_MAX / 2));
  }

  /** Of a key that is in the collection. */
  delete(key: Key): void {
    const at = this.#chunkFor(key);
    const chunk = this.#chunks[at];
    if (chunk.length === 1) this.#chunks.splice(at, 1);
    else chunk.splice(placeIn(chunk, key), 1);
  }

  /** The keys from `start` on, in order; valid until one is added or deleted. */
  from(start: Key, exclusive: boolean): SortedKeysCursor {
    const at = this.#chunkFor(start);
    const cursor = new SortedKeysCursor(this.#chunks, at, placeIn(this.#chunks.at(at) ?? [], start));
    if (exclusive && cursor.key === start) cursor.advance();
    return cursor;
  }

  /** The first whose last key is not smaller; behind all where there is none. */
  #chunkFor(key: Key): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const chunk = this.#chunks[middle];
      if (chunk[chunk.length - 1] < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export class SortedKeysCursor {
  readonly #chunks: readonly (readonly Key[])[];
  #chunk: number;
  #place: number;

  constructor(chunks: readonly (readonly Key[])[], chunk: number, place: number) {
    this.#chunks = chunks;
    this.#chunk = chunk;
    this.#place = place;
  }

  /** The current key, or undefined at the end. */
  get key(): Key | undefined {
    return this.#chunk < this.#chunks.length ? this.#chunks[this.#chunk][this.#place] : undefined;
  }

  advance(): void {
    this.#place += 1;
    if (this.#place < this.#chunks[this.#chunk].length) return;
    this.#chunk += 1;
    this.#place = 0;
  }
}
