/**
 * The texts of a node's scripts, by their SHA-1. Far more are kept than the engine keeps compiled: inside `MULTI` no client
 * sends a script again when it is told `NOSCRIPT`, and the other commands are carried out without it.
 */
import { type Bytes, copyBytes } from "../core/bytes.js";

export const SOURCES_BYTES_MAX = 64 * 1024 * 1024;
/** What any script takes beside its text. */
const ENTRY_BYTES = 512;

export class Sources {
  /** The one that has not been used for longest comes first, and is forgotten first. */
  readonly #byName = new Map<string, Bytes>();
  #newest: string | undefined;
  #sizeBytes = 0;

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Counts as a use. */
  get(name: string): Bytes | undefined {
    const source = this.#byName.get(name);
    if (source === undefined || name === this.#newest) return source;
    this.#byName.delete(name);
    this.#put(name, source);
    return source;
  }

  /** Keeps a copy. */
  add(name: string, source: Bytes): void {
    if (this.get(name) !== undefined) return;
    this.#put(name, copyBytes(source));
    this.#sizeBytes += source.length + ENTRY_BYTES;
    for (const [oldest, { length }] of this.#byName) {
      if (this.#sizeBytes <= SOURCES_BYTES_MAX || oldest === name) break;
      this.#byName.delete(oldest);
      this.#sizeBytes -= length + ENTRY_BYTES;
    }
  }

  #put(name: string, source: Bytes): void {
    this.#byName.set(name, source);
    this.#newest = name;
  }

  clear(): void {
    this.#byName.clear();
    this.#sizeBytes = 0;
  }
}
