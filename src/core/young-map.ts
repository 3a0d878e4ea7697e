/**
 * A map that lasts, for entries that do not: those of requests under way.
 *
 * Once the table of a `Map` is among V8's old objects, so is each that replaces it when it grows, shrinks or is cleared. A replaced
 * table keeps its entries until all of the heap is marked. So whatever has been in such a map is copied twice by the collector,
 * with all that it refers to. This one moves into a new `Map` from time to time, which is young.
 */

/** Deletions between two moves, beside those for each entry that has to move. */
const DELETIONS_MIN = 64;
const DELETIONS_AN_ENTRY = 8;

export class YoungMap<K, V> {
  #entries = new Map<K, V>();
  /** Since the last move. */
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: K): boolean {
    return this.#entries.has(key);
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    this.#entries.delete(key);
    this.#deletions += 1;
    if (this.#deletions < DELETIONS_MIN + DELETIONS_AN_ENTRY * this.size) return;
    this.#entries = new Map(this.#entries);
    this.#deletions = 0;
  }

  clear(): void {
    if (this.size > 0) this.#entries = new Map();
  }

  /** As they are now, in the order in which they came. */
  values(): V[] {
    return [...this.#entries.values()];
  }
}
