/**
 * A keyed hash of keys for tables in memory. Who does not know the two secret numbers cannot choose keys that all fall into one
 * place of a table.
 *
 * Short keys, as those of a collection's pages, are hashed by tabulation: a secret number for each byte at each position, all
 * XORed (Pătraşcu and Thorup, "The Power of Simple Tabulation Hashing", 2011). That takes a third of SipHash's time.
 */
import { allocOwnBytes, type Bytes, type Key, latin1ToBytes } from "../../core/bytes.js";
import { halfSipHash } from "./half-sip-hash.js";

/** No more: collisions at different positions can be combined into ever more keys that collide. */
export const TABULATED_BYTES_MAX = 8;
/** Longer keys are copied by a call into the runtime. */
const SCRATCH_BYTES = 64;

export class KeyHash {
  readonly #key0: number;
  readonly #key1: number;
  readonly #scratch: Bytes = allocOwnBytes(SCRATCH_BYTES);
  /** By position and byte. */
  readonly #table: Int32Array;
  /** A key is looked for in one table after the other. */
  #lastKey: Key = "";
  #lastHash = 0;

  /** Two secret numbers of 32 bits. */
  constructor(key0: number, key1: number) {
    this.#key0 = key0 | 0;
    this.#key1 = key1 | 0;
    this.#table = Int32Array.from({ length: TABULATED_BYTES_MAX << 8 }, (_, at) => {
      this.#scratch.writeUInt32LE(at, 0);
      return halfSipHash(this.#key0, this.#key1, this.#scratch, 0, 4);
    });
  }

  /** 32 bits, as a signed number. */
  of(key: Key): number {
    if (key.length <= TABULATED_BYTES_MAX) {
      let hash = 0;
      for (let i = 0; i < key.length; i += 1) hash ^= this.#table[(i << 8) | key.charCodeAt(i)];
      return hash;
    }
    if (key !== this.#lastKey) {
      this.#lastHash = this.#ofLong(key);
      this.#lastKey = key;
    }
    return this.#lastHash;
  }

  #ofLong(key: Key): number {
    const length = key.length;
    if (length > SCRATCH_BYTES) return this.ofBytes(latin1ToBytes(key), 0, length);
    const scratch = this.#scratch;
    for (let i = 0; i < length; i += 1) scratch[i] = key.charCodeAt(i);
    return this.ofBytes(scratch, 0, length);
  }

  /** Of the key that is `bytes[start, end)`. */
  ofBytes(bytes: Bytes, start: number, end: number): number {
    if (end - start > TABULATED_BYTES_MAX) return halfSipHash(this.#key0, this.#key1, bytes, start, end);
    let hash = 0;
    for (let i = 0; i < end - start; i += 1) hash ^= this.#table[(i << 8) | bytes[start + i]];
    return hash;
  }
}
