/**
 * A map in the order of use. A `Map` gives that by deleting a key and setting it again; but V8 leaves each deleted entry in its
 * chain until the table is full, so that among 16,000 keys one that is used often takes 8 µs a time.
 */

interface Link<K, V> {
  readonly key: K;
  readonly value: V;
  older: Link<K, V> | undefined;
  newer: Link<K, V> | undefined;
}

export class RecentlyUsed<K, V> {
  readonly #links = new Map<K, Link<K, V>>();
  #oldest: Link<K, V> | undefined;
  #newest: Link<K, V> | undefined;

  get size(): number {
    return this.#links.size;
  }

  has(key: K): boolean {
    return this.#links.has(key);
  }

  /** Does not count as a use. */
  get(key: K): V | undefined {
    return this.#links.get(key)?.value;
  }

  /** The key is the newest. One that is there already keeps its value. */
  use(key: K, value: V): void {
    let link = this.#links.get(key);
    if (link !== undefined) this.#unlink(link);
    else this.#links.set(key, (link = { key, value, older: undefined, newer: undefined }));
    link.older = this.#newest;
    link.newer = undefined;
    if (this.#newest === undefined) this.#oldest = link;
    else this.#newest.newer = link;
    this.#newest = link;
  }

  delete(key: K): void {
    const link = this.#links.get(key);
    if (link === undefined) return;
    this.#links.delete(key);
    this.#unlink(link);
  }

  clear(): void {
    this.#links.clear();
    this.#oldest = undefined;
    this.#newest = undefined;
  }

  /** The oldest first. The key that was given last may be deleted meanwhile. */
  *[Symbol.iterator](): IterableIterator<[K, V]> {
    for (let link = this.#oldest; link !== undefined; link = link.newer) yield [link.key, link.value];
  }

  #unlink({ older, newer }: Link<K, V>): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
