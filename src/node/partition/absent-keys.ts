/**
 * When a partition's missing keys were deleted last, for reads of one moment and for `WATCH`. Each replica keeps that in memory.
 *
 * Invariant: no answer is before the key's latest delete. It may be that of another key in the same one of a few hundred sets, or
 * the revision that the replica has opened with. A key that is followed is told apart from the others of its set from then on:
 * programs take a nil of `EXEC` to mean that somebody has made the key, and some do not try again.
 */
import type { Key } from "../../core/bytes.js";

/** A power of two. With more, fewer deletes look like those of another key. */
const SETS = 256;
/** A key is followed until at least so many others have been asked for. */
export const FOLLOWED_KEYS = 1_024;

export class AbsentKeys {
  /** By set of keys, the revision of the latest delete. */
  readonly #deletedAt = new Float64Array(SETS);
  /** The same by hash, in two generations: when the younger is full, the older goes. */
  #followed = new Map<number, number>();
  #followedBefore = new Map<number, number>();
  #deletedLast = 0;

  /** The revision of the latest delete of any key. */
  get deletedLast(): number {
    return this.#deletedLast;
  }

  /** The revision since which the key has not been there, at the latest. */
  since(key: Key): number {
    return this.#since(hashOf(key));
  }

  /** As `since`, and later answers are not moved by the deletes of other keys. */
  follow(key: Key): number {
    const hash = hashOf(key);
    const since = this.#since(hash);
    if (this.#followed.size === FOLLOWED_KEYS && !this.#followed.has(hash)) {
      this.#followedBefore = this.#followed;
      this.#followed = new Map();
    }
    this.#followed.set(hash, since);
    return since;
  }

  #since(hash: number): number {
    return this.#followed.get(hash) ?? this.#followedBefore.get(hash) ?? this.#deletedAt[hash % SETS];
  }

  onDeleted(key: Key, revision: number): void {
    const hash = hashOf(key);
    this.#deletedAt[hash % SETS] = revision;
    this.#deletedLast = revision;
    if (this.#followed.has(hash)) this.#followed.set(hash, revision);
    else if (this.#followedBefore.has(hash)) this.#followedBefore.set(hash, revision);
  }

  /** Any key may have been there before that revision. */
  onAllDeleted(revision: number): void {
    this.#deletedAt.fill(revision);
    this.#deletedLast = revision;
    this.#followed.clear();
    this.#followedBefore.clear();
  }
}

/** FNV-1a, cut to what V8 keeps as a small integer. */
function hashOf(key: Key): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i += 1) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 16)) & 0x3fff_ffff;
}
