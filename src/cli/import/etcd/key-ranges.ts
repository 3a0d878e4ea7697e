/**
 * The ranges in which the keys of an etcd are asked for, page by page.
 *
 * etcd counts all keys of a range, however few of them are wanted. Pages that each reach to the last key would take a time
 * that grows with the square of their number. So a range with many keys is narrowed to the prefix that the keys of a page
 * share, and widened again by a byte whenever it has been read to its end.
 */

/** As the end of a range: there is none. As its first key: the first of all. */
export const OPEN = Buffer.from([0]);

/** Counting so many takes less than sending a page does. */
const NARROW_KEYS = 20_000;

/** The first key behind this one. */
export const behindKey = (key: Uint8Array): Buffer => Buffer.concat([key, OPEN]);

export class KeyRanges {
  readonly #prefixBytes: number;
  /** What the keys of the present range begin with. */
  #within: Buffer;
  #first: Buffer;
  #isOver = false;

  constructor(prefix: Buffer) {
    this.#prefixBytes = prefix.length;
    this.#within = prefix;
    this.#first = prefix.length === 0 ? OPEN : prefix;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get first(): Buffer {
    return this.#first;
  }

  /** It does not belong to the range. */
  get end(): Buffer {
    return behindPrefix(this.#within);
  }

  /** A page from `first` to `last` has been read, of a range that had `count` keys and goes on. */
  goOn(first: Uint8Array, last: Uint8Array, count: number): void {
    this.#first = behindKey(last);
    if (count <= NARROW_KEYS) return;
    const differing = first.findIndex((byte, i) => byte !== last[i]);
    this.#within = Buffer.from(first.subarray(0, differing < 0 ? first.length : differing));
  }

  /** The range has been read to its end. */
  widen(): void {
    this.#first = this.end;
    while (this.#within.length > this.#prefixBytes && this.end.equals(this.#first)) {
      this.#within = this.#within.subarray(0, -1);
    }
    this.#isOver = this.end.equals(this.#first);
  }
}

/** The first key behind all that begin with the prefix. */
function behindPrefix(prefix: Buffer): Buffer {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last < 0) return OPEN;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last] += 1;
  return end;
}
