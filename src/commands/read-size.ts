/** The bound on what one command reads for its reply. It may name one large value any number of times. */
import { MinikeyError } from "../core/errors.js";

const MIB = 1024 * 1024;
/** A program gets so much of strings from a node inside it. */
export const READ_BYTES_MAX = 1024 * MIB;
/** Of collections: the most that a connection may have unsent. */
export const ITEM_BYTES_MAX = 256 * MIB;

/** A transaction counts it as the reply that it stands for, and is refused as a whole. */
export class ReadTooLarge extends MinikeyError {
  constructor(sizeBytesMax = READ_BYTES_MAX) {
    super(
      "VALUE_TOO_LARGE",
      `the reply would take more than ${sizeBytesMax / MIB} MiB: ask for fewer at a time`,
    );
  }
}

/** Counts values as they are read: the `disk` engine copies one each time. */
export class ReadSize {
  readonly #sizeBytesMax: number;
  #sizeBytes = 0;

  constructor(sizeBytesMax = READ_BYTES_MAX) {
    this.#sizeBytesMax = sizeBytesMax;
  }

  /** Throws `VALUE_TOO_LARGE`. */
  add(sizeBytes: number): void {
    this.#sizeBytes += sizeBytes;
    if (this.#sizeBytes > this.#sizeBytesMax) throw new ReadTooLarge(this.#sizeBytesMax);
  }
}
