/** Copies of replies that wait for their turn. */
import { type Reply, Slice } from "../../../commands/reply.js";
import { BlockCopies } from "../../../core/block-copies.js";
import type { Bytes } from "../../../core/bytes.js";
import { type Protocol, RespWriter } from "./resp-writer.js";

/** Small, as a client that does not read keeps its copies for long. */
const BLOCK_BYTES = 16 * 1024;
const SCRATCH_BYTES = 16 * 1024;
/** What has grown beyond is not kept for the next reply. */
const SCRATCH_BYTES_MAX = 2 * 1024 * 1024;

export class ReplyCopies {
  #scratch = new RespWriter(SCRATCH_BYTES);
  readonly #copies = new BlockCopies(BLOCK_BYTES);

  /** Of `bytes[start, end)`. */
  of(bytes: Bytes, start: number, end: number): Slice {
    const copy = this.#copies.of(bytes, start, end);
    return new Slice(copy.bytes, copy.start, copy.end);
  }

  /** The reply as it will be sent. */
  encode(reply: Reply, protocol: Protocol): Slice {
    this.#scratch.clear();
    this.#scratch.write(reply, protocol);
    const copy = this.of(this.#scratch.bytes, 0, this.#scratch.length);
    if (this.#scratch.length > SCRATCH_BYTES_MAX) this.#scratch = new RespWriter(SCRATCH_BYTES);
    return copy;
  }
}
