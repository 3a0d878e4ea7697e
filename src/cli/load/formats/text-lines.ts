/** Lines of which each can be asked whether it is UTF-8; where a whole chunk is, none of its lines is looked at. */
import { isUtf8 } from "node:buffer";
import { LineSplitter } from "./line-splitter.js";

/** The largest item that a command can write, of 128 MiB, in base64, and its key. */
export const LINE_BYTES_MAX = 192 * 1024 * 1024;
export const NOT_CLOSED = "the quote that opens here is never closed, so no line behind it was read";
export const NOT_UTF8 = "not UTF-8";
export const TOO_LONG = "the line is too long for a record";

export class TextLines extends LineSplitter {
  #isChunkText = true;
  /** Whether all is that the next line may be in. */
  #isText = true;

  constructor() {
    super(LINE_BYTES_MAX);
  }

  override push(chunk: Uint8Array): void {
    // One that ends inside a character is none as a whole: its lines are looked at, and pass.
    this.#isChunkText = isUtf8(chunk);
    this.#isText &&= this.#isChunkText;
    super.push(chunk);
  }

  /** Whether the current line is UTF-8; asked once. */
  isText(): boolean {
    const isText = this.#isText || isUtf8(this.bytes.subarray(this.start, this.end));
    this.#isText = this.#isChunkText;
    return isText;
  }
}
