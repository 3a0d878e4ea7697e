/** The compressor of a real node: Deflate (RFC 1951) at its fastest level, which every Node.js has (docs/adr/0017). */
import { promisify } from "node:util";
import { constants, deflateRaw, deflateRawSync, inflateRawSync } from "node:zlib";
import { asBytes, type Bytes } from "../core/bytes.js";
import type { Compressor } from "../ports/compressor.js";

/** Half a millisecond's work. Batches that come back from threads one by one would each have a round of their own. */
const AT_ONCE_BYTES_MAX = 64 * 1024;
/** Of the four threads that Node.js has by default. The log's writes need one of the others at once. */
const THREADS_MAX = 2;
/** What zlib says of bytes that are no Deflate, that end early, and that stand for too much. */
const MALFORMED = new Set(["Z_DATA_ERROR", "Z_BUF_ERROR", "ERR_BUFFER_TOO_LARGE"]);

const deflate = promisify(deflateRaw);
/** Room for all at once: zlib comes back to the event loop for each chunk, and joins them. */
const chunkSizeFor = (sizeBytes: number): number => sizeBytes + constants.Z_MIN_CHUNK;

export class DeflateCompressor implements Compressor {
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  async compress(bytes: Bytes): Promise<Bytes> {
    const options = { level: constants.Z_BEST_SPEED, chunkSize: chunkSizeFor(bytes.length) };
    if (bytes.length <= AT_ONCE_BYTES_MAX) return asBytes(deflateRawSync(bytes, options));
    if (this.#running < THREADS_MAX) this.#running += 1;
    else await new Promise<void>((resolve) => void this.#waiting.push(resolve));
    try {
      return asBytes(await deflate(bytes, options));
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }

  expand(compressed: Bytes, sizeBytes: number): Bytes | undefined {
    try {
      const options = { maxOutputLength: sizeBytes, chunkSize: chunkSizeFor(sizeBytes) };
      const bytes = inflateRawSync(compressed, options);
      return bytes.length === sizeBytes ? asBytes(bytes) : undefined;
    } catch (error) {
      if (MALFORMED.has((error as NodeJS.ErrnoException).code ?? "")) return undefined;
      throw error;
    }
  }
}
