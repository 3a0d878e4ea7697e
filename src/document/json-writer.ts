/** Text that is put together from very many short pieces: they are copied into one buffer, and none needs an object. */
import { allocUnsafeBytes, type Bytes, copyInto } from "../core/bytes.js";

const FIRST_BYTES = 256;

export class TextWriter {
  #bytes = allocUnsafeBytes(FIRST_BYTES);
  #length = 0;

  /** The text is `bytes[0, length)`, until the next write. */
  get bytes(): Bytes {
    return this.#bytes;
  }

  get length(): number {
    return this.#length;
  }

  write(source: Bytes, start = 0, end = source.length): void {
    this.#reserve(end - start);
    copyInto(this.#bytes, this.#length, source, start, end);
    this.#length += end - start;
  }

  writeByte(byte: number): void {
    this.#reserve(1);
    this.#bytes[this.#length] = byte;
    this.#length += 1;
  }

  /** Forgets all but the first `length` bytes. */
  truncate(length: number): void {
    this.#length = length;
  }

  /** A copy of the text; the writer is empty afterwards. */
  take(): Bytes {
    const text = allocUnsafeBytes(this.#length);
    copyInto(text, 0, this.#bytes, 0, this.#length);
    this.#length = 0;
    return text;
  }

  #reserve(sizeBytes: number): void {
    const needed = this.#length + sizeBytes;
    if (needed <= this.#bytes.length) return;
    const larger = allocUnsafeBytes(Math.max(needed, 2 * this.#bytes.length));
    copyInto(larger, 0, this.#bytes, 0, this.#length);
    this.#bytes = larger;
  }
}
