/** Copies of short runs of bytes, in blocks that many of them share: a buffer for each costs more than the copy. */
import { allocOwnBytes, type Bytes, copyBytes, copyInto, EMPTY_BYTES } from "./bytes.js";

/** What takes more of a block gets memory of its own. */
const SHARED_PART_MAX = 1 / 8;

export class BlockCopies {
  readonly #blockBytes: number;
  /** The first one is made when it is needed. */
  #block: Bytes = EMPTY_BYTES;
  #length = 0;

  /** `blockBytes`: a copy keeps so much alive. */
  constructor(blockBytes = 32 * 1024) {
    this.#blockBytes = blockBytes;
  }

  /** A copy of `bytes[start, end)`. */
  of(bytes: Bytes, start: number, end: number): { bytes: Bytes; start: number; end: number } {
    const sizeBytes = end - start;
    const blockBytes = this.#blockBytes;
    if (sizeBytes > SHARED_PART_MAX * blockBytes) {
      return { bytes: copyBytes(bytes, start, end), start: 0, end: sizeBytes };
    }
    if (this.#length + sizeBytes > this.#block.length) {
      this.#block = allocOwnBytes(blockBytes);
      this.#length = 0;
    }
    const at = this.#length;
    copyInto(this.#block, at, bytes, start, end);
    this.#length = at + sizeBytes;
    return { bytes: this.#block, start: at, end: at + sizeBytes };
  }
}
