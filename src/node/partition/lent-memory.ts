/** Memory in which pages are edited, used again and again: new memory for a page takes longer than to copy it. */
import { allocOwnBytes, allocUnsafeBytes, type Bytes } from "../../core/bytes.js";

/** A page that grows by an item. */
const SMALL = { sizeBytes: 2 * 1024, countMax: 128 };
/** Items of some kilobytes. */
const LARGE = { sizeBytes: 32 * 1024, countMax: 16 };
const SCARCE_FROM_SHARE = 0.75;

/** Of one size. */
class Pieces {
  readonly #kind: typeof SMALL;
  readonly #all: Bytes[] = [];
  lent = 0;

  constructor(kind: typeof SMALL) {
    this.#kind = kind;
  }

  get isScarce(): boolean {
    return this.lent >= SCARCE_FROM_SHARE * this.#kind.countMax;
  }

  has(bytes: Bytes): boolean {
    return this.#all.includes(bytes);
  }

  lend(neededBytes: number): Bytes {
    const { sizeBytes, countMax } = this.#kind;
    if (this.lent === countMax || neededBytes > sizeBytes) return allocUnsafeBytes(neededBytes);
    if (this.lent === this.#all.length) this.#all.push(allocOwnBytes(sizeBytes));
    this.lent += 1;
    return this.#all[this.lent - 1];
  }
}

export class LentMemory {
  /** One does for all partitions of a thread, which applies one batch at a time. */
  static #free: LentMemory | undefined;
  readonly #small = new Pieces(SMALL);
  readonly #large = new Pieces(LARGE);

  static borrow(): LentMemory {
    const memory = LentMemory.#free ?? new LentMemory();
    LentMemory.#free = undefined;
    return memory;
  }

  /** Soon `allocate` will have to make new memory. */
  get isScarce(): boolean {
    return this.#small.isScarce || this.#large.isScarce;
  }

  /** At least so much, with any content. */
  allocate(sizeBytes: number): Bytes {
    return (sizeBytes <= SMALL.sizeBytes ? this.#small : this.#large).lend(sizeBytes);
  }

  has(bytes: Bytes): boolean {
    return this.#small.has(bytes) || this.#large.has(bytes);
  }

  /** Nothing refers to what was allocated any more. */
  giveBack(): void {
    this.#small.lent = 0;
    this.#large.lent = 0;
    LentMemory.#free = this;
  }
}
