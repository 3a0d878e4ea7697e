/** Copies of replies that wait for their turn. Short ones share blocks: a buffer for each costs more than the copy. */
import { type Reply, Slice } from "../../commands/reply.js";
import { allocOwnBytes, type Bytes, copyInto, pooledCopy } from "../../core/bytes.js";
import { type Protocol, RespWriter } from "./resp-writer.js";

/** A copy keeps no more than this of others alive. */
const BLOCK_BYTES = 8 * 1024;
const SHARED_BYTES_MAX = BLOCK_BYTES / 8;
const SCRATCH_BYTES = 16 * 1024;

export class ReplyCopies {
  readonly #scratch = new RespWriter(SCRATCH_BYTES);
  #block: Bytes = allocOwnBytes(BLOCK_BYTES);
  #length = 0;

  /** Of `bytes[start, end)`. */
  of(bytes: Bytes, start: number, end: number): Slice {
    const sizeBytes = end - start;
    if (sizeBytes > SHARED_BYTES_MAX) return new Slice(pooledCopy(bytes, start, end), 0, sizeBytes);
    if (this.#length + sizeBytes > BLOCK_BYTES) {
      this.#block = allocOwnBytes(BLOCK_BYTES);
      this.#length = 0;
    }
    copyInto(this.#block, this.#length, bytes, start, end);
    this.#length += sizeBytes;
    return new Slice(this.#block, this.#length - sizeBytes, this.#length);
  }

  /** The reply as it will be sent. */
  encode(reply: Reply, protocol: Protocol): Slice {
    this.#scratch.clear();
    this.#scratch.write(reply, protocol);
    return this.of(this.#scratch.bytes, 0, this.#scratch.length);
  }
}
