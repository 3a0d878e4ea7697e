/**
 * The first bytes of a table's large values. The library copies a whole value for any look at it, from the disk if need be. To
 * delete, replace or expire a key takes only its type and its expiry, and one entry of the log may do so for hundreds.
 *
 * A head is learnt when its value is saved, or read from the tree. Invariant: it is that of the key's newest value.
 */
import { type Key, latin1ToBytes } from "../../core/bytes.js";
import { HEAD_BYTES, type StoredValue } from "../../ports/storage-engine.js";
import type { Overlay } from "../../storage/overlay/overlay.js";

export const LARGE_BYTES_MIN = 32 * 1024;
/** Of one table, in about a megabyte where keys are short. Further values are read in full. */
export const HEADS_MAX = 8_192;

export class LargeHeads {
  /** As text, which takes less memory than a buffer. */
  readonly #heads = new Map<Key, string>();
  /** Keys that were given a large value since the last `learnWritten`. */
  readonly #written = new Set<Key>();

  has(key: Key): boolean {
    return this.#heads.size > 0 && this.#heads.has(key);
  }

  get(key: Key): StoredValue | undefined {
    const head = this.#heads.size === 0 ? undefined : this.#heads.get(key);
    return head === undefined ? undefined : { bytes: latin1ToBytes(head), start: 0, end: HEAD_BYTES };
  }

  /** `sizeBytes`: 0 for a delete. The value is not laid out yet. */
  onWrite(key: Key, sizeBytes: number): void {
    if (this.#heads.size > 0) this.#heads.delete(key);
    if (sizeBytes >= LARGE_BYTES_MIN && this.#written.size < HEADS_MAX) this.#written.add(key);
  }

  learn(key: Key, { bytes, start, end }: StoredValue): void {
    if (end - start < LARGE_BYTES_MIN || this.#heads.size >= HEADS_MAX) return;
    this.#heads.set(key, bytes.latin1Slice(start, start + HEAD_BYTES));
  }

  /** `overlay` has the newest values, and is about to be saved. */
  learnWritten(overlay: Overlay): void {
    for (const key of this.#written) {
      const value = overlay.peek(key);
      if (value !== undefined) this.learn(key, value);
    }
    this.#written.clear();
  }

  clear(): void {
    this.#heads.clear();
    this.#written.clear();
  }
}
