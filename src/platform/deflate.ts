/** The compressor of a real node: Deflate (RFC 1951) at its fastest level, which every Node.js has (docs/adr/0017). */
import { promisify } from "node:util";
import { constants, deflateRaw, deflateRawSync, inflateRawSync } from "node:zlib";
import { asBytes, type Bytes } from "../core/bytes.js";
import type { Compressor } from "../ports/compressor.js";

/** Half a millisecond's work. Batches that come back from threads one by one would each have a round of their own. */
const AT_ONCE_BYTES_MAX = 64 * 1024;
/** What zlib says of bytes that are no Deflate, that end early, and that stand for too much. */
const MALFORMED = new Set(["Z_DATA_ERROR", "Z_BUF_ERROR", "ERR_BUFFER_TOO_LARGE"]);

const deflate = promisify(deflateRaw);
/** Room for all at once: zlib comes back to the event loop for each chunk, and joins them. */
const chunkSizeFor = (sizeBytes: number): number => sizeBytes + constants.Z_MIN_CHUNK;

export class DeflateCompressor implements Compressor {
  /** One at a time: Node.js has four threads by default, passwords take two, and the log's writes need one at once. */
  #last: Promise<unknown> = Promise.resolve();

  async compress(bytes: Bytes): Promise<Bytes> {
    const options = { level: constants.Z_BEST_SPEED, chunkSize: chunkSizeFor(bytes.length) };
    if (bytes.length <= AT_ONCE_BYTES_MAX) return asBytes(deflateRawSync(bytes, options));
    const compressing = this.#last.then(() => deflate(bytes, options));
    // Without the result, which it would keep alive.
    this.#last = Promise.allSettled([compressing]).then(() => undefined);
    return asBytes(await compressing);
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
