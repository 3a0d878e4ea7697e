/** Copies of short runs of bytes, in blocks that many of them share: a buffer for each costs more than the copy. */
import { allocOwnBytes, type Bytes, copyBytes, copyInto } from "./bytes.js";

/** What takes more of a block gets memory of its own. */
const SHARED_PART_MAX = 1 / 8;

export class BlockCopies {
  #block: Bytes;
  #length = 0;

  /** `blockBytes`: a copy keeps so much alive. */
  constructor(blockBytes = 32 * 1024) {
    this.#block = allocOwnBytes(blockBytes);
  }

  /** A copy of `bytes[start, end)`. */
  of(bytes: Bytes, start: number, end: number): { bytes: Bytes; start: number; end: number } {
    const sizeBytes = end - start;
    const blockBytes = this.#block.length;
    if (sizeBytes > SHARED_PART_MAX * blockBytes) {
      return { bytes: copyBytes(bytes, start, end), start: 0, end: sizeBytes };
    }
    if (this.#length + sizeBytes > blockBytes) {
      this.#block = allocOwnBytes(blockBytes);
      this.#length = 0;
    }
    const at = this.#length;
    copyInto(this.#block, at, bytes, start, end);
    this.#length = at + sizeBytes;
    return { bytes: this.#block, start: at, end: at + sizeBytes };
  }
}
