/** Values up to a size in all. Beyond it those are forgotten that have not been used for longest, but never the newest. */
import { RecentlyUsed } from "./recently-used.js";

export interface SizedCacheOptions<V> {
  readonly sizeBytesMax: number;
  readonly sizeOf: (value: V) => number;
  readonly onForgotten?: (value: V) => void;
}

export class SizedCache<K, V> {
  readonly #options: SizedCacheOptions<V>;
  readonly #values = new RecentlyUsed<K, V>();
  #sizeBytes = 0;

  constructor(options: SizedCacheOptions<V>) {
    this.#options = options;
  }

  has(key: K): boolean {
    return this.#values.has(key);
  }

  /** Its value, which is the newest now. */
  use(key: K): V | undefined {
    const value = this.#values.get(key);
    if (value !== undefined) this.#values.use(key, value);
    return value;
  }

  /** A key that is there already keeps its value, and is used. */
  add(key: K, value: V): void {
    if (this.use(key) !== undefined) return;
    this.#values.use(key, value);
    this.#sizeBytes += this.#options.sizeOf(value);
    for (const [oldest, old] of this.#values) {
      if (this.#sizeBytes <= this.#options.sizeBytesMax || oldest === key) break;
      this.#forget(oldest, old);
    }
  }

  /** The oldest first. */
  values(): V[] {
    return Array.from(this.#values, ([, value]) => value);
  }

  clear(): void {
    for (const [key, value] of this.#values) this.#forget(key, value);
  }

  #forget(key: K, value: V): void {
    this.#values.delete(key);
    this.#sizeBytes -= this.#options.sizeOf(value);
    this.#options.onForgotten?.(value);
  }
}
