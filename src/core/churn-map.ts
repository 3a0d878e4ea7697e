/**
 * A map for keys that are deleted and set again and again, beside many that stay. V8 leaves each deleted entry of a `Map` in its
 * chain until the table is full, so such a key costs more the more others there are. Here a deleted key keeps its entry for a
 * while, and has it again when it comes back: then also its old place in the order.
 */

/** For each deletion that is put off. A chain gets about so long, and a smaller map deletes at once. */
const KEYS_A_VACANCY = 64;

export class ChurnMap<K, V extends object | number> {
  /** Undefined: deleted. */
  readonly #entries = new Map<K, V | undefined>();
  /** Since the last sweep. Some may be back. */
  #deleted: K[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): this {
    if (!this.has(key)) this.#size += 1;
    this.#entries.set(key, value);
    return this;
  }

  delete(key: K): void {
    if (!this.has(key)) return;
    this.#size -= 1;
    this.#entries.set(key, undefined);
    if (this.#deleted.push(key) * KEYS_A_VACANCY > this.#size) this.#sweep();
  }

  #sweep(): void {
    for (const key of this.#deleted) if (!this.has(key)) this.#entries.delete(key);
    this.#deleted = [];
  }

  /** The map may change meanwhile: a key that is there all the time comes once. */
  *keys(): IterableIterator<K> {
    for (const [key, value] of this.#entries) if (value !== undefined) yield key;
  }

  /** As `keys`. */
  *values(): IterableIterator<V> {
    for (const value of this.#entries.values()) if (value !== undefined) yield value;
  }
}
