/** The text that `cjson.encode` or `cmsgpack.pack` makes, while it grows. */
import type { Span } from "../collections/node.js";
import { allocUnsafeBytes, type Bytes, copyInto, writeKey } from "../core/bytes.js";

export class OutputBytes implements Span {
  /** Replaced when it is full. */
  bytes: Bytes = allocUnsafeBytes(256);
  readonly start = 0;
  end = 0;

  /** Adds so many bytes for the caller to fill. Returns where they begin. */
  reserve(sizeBytes: number): number {
    const at = this.end;
    this.end += sizeBytes;
    if (this.end > this.bytes.length) {
      const larger = allocUnsafeBytes(2 * this.end);
      this.bytes.copy(larger, 0, 0, at);
      this.bytes = larger;
    }
    return at;
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  /** One byte a character. */
  latin1(text: string): void {
    const at = this.reserve(text.length);
    writeKey(this.bytes, at, text);
  }

  copy(source: Bytes, start: number, end: number): void {
    const at = this.reserve(end - start);
    copyInto(this.bytes, at, source, start, end);
  }
}
