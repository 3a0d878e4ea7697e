/** A body as it arrives. Small parts are joined early: each takes some hundred bytes, also a chunk of one byte. */
import { asBytes, type Bytes, concatBytes, EMPTY_BYTES } from "../../../core/bytes.js";

const LOOSE_PARTS_MAX = 1_024;
/** Parts that have so much together stay as they are. */
const BLOCK_BYTES = 1024 * 1024;

export class BodyParts {
  sizeBytes = 0;
  readonly #parts: Uint8Array[] = [];
  /** Where those begin that may still be joined, and the bytes before them. */
  #looseFrom = 0;
  #settledBytes = 0;

  get count(): number {
    return this.#parts.length;
  }

  add(part: Uint8Array): void {
    const parts = this.#parts;
    this.sizeBytes += part.length;
    if (parts.push(part) - this.#looseFrom < LOOSE_PARTS_MAX) return;
    if (this.sizeBytes - this.#settledBytes < BLOCK_BYTES)
      parts.push(concatBytes(parts.splice(this.#looseFrom)));
    this.#looseFrom = parts.length;
    this.#settledBytes = this.sizeBytes;
  }

  join(): Bytes {
    const parts = this.#parts;
    if (parts.length === 0) return EMPTY_BYTES;
    return parts.length === 1 ? asBytes(parts[0]) : concatBytes(parts);
  }
}
