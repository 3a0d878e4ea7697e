/**
 * Copies of members, fields or elements, one after the other in one piece of memory. None of them is an object: millions cost
 * the collector nothing, and do not count towards V8's limit of its heap.
 */
import { allocUnsafeBytes, type Bytes, copyInto } from "../core/bytes.js";
import { uint32s } from "../core/columns.js";
import { MinikeyError } from "../core/errors.js";
import { compareSpans, isSameSpan, type Span } from "./node.js";

const MIB = 1024 * 1024;
export const GATHERED_BYTES_MAX = 1024 * MIB;
/** Room that is made at first, for each that is expected. */
const USUAL_BYTES = 16;

/** Throws `VALUE_TOO_LARGE`. */
export function checkGatheredBytes(sizeBytes: number): void {
  if (sizeBytes <= GATHERED_BYTES_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `a command gathers at most ${GATHERED_BYTES_MAX / MIB} MiB of members or values`,
  );
}

export class ByteStrings {
  #bytes: Bytes;
  /** String i lies between bounds i and i + 1. */
  #bounds: Uint32Array;
  #length = 0;

  /** It grows when it gets more than is expected. */
  constructor(expected: number, expectedBytes = USUAL_BYTES * expected) {
    this.#bytes = allocUnsafeBytes(Math.min(expectedBytes, MIB));
    this.#bounds = uint32s(expected + 1);
    this.#bounds[0] = 0;
  }

  get length(): number {
    return this.#length;
  }

  get sizeBytes(): number {
    return this.#bounds[this.#length];
  }

  /** Throws `VALUE_TOO_LARGE`. */
  push(bytes: Bytes, start: number, end: number): void {
    const at = this.sizeBytes;
    const behind = at + end - start;
    if (behind > this.#bytes.length) this.#growTo(behind);
    if (this.#length + 1 === this.#bounds.length) {
      const larger = uint32s(2 * this.#bounds.length);
      larger.set(this.#bounds);
      this.#bounds = larger;
    }
    copyInto(this.#bytes, at, bytes, start, end);
    this.#length += 1;
    this.#bounds[this.#length] = behind;
  }

  #growTo(sizeBytes: number): void {
    checkGatheredBytes(sizeBytes);
    const larger = allocUnsafeBytes(
      Math.min(GATHERED_BYTES_MAX, Math.max(sizeBytes, 2 * this.#bytes.length)),
    );
    copyInto(larger, 0, this.#bytes, 0, this.sizeBytes);
    this.#bytes = larger;
  }

  /** It stays as it is. */
  at(i: number): Span {
    return { bytes: this.#bytes, start: this.#bounds[i], end: this.#bounds[i + 1] };
  }

  isAt(i: number, other: Span): boolean {
    return isSameSpan(this.#bytes, this.#bounds[i], this.#bounds[i + 1], other);
  }

  /** Below 0 when string `a` comes before string `b` in byte order. */
  compare(a: number, b: number): number {
    const bounds = this.#bounds;
    return compareSpans(this.#bytes, bounds[a], bounds[a + 1], this.#bytes, bounds[b], bounds[b + 1]);
  }
}
