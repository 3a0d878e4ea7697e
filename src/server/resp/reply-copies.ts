/** Copies of replies that wait for their turn. */
import { type Reply, Slice } from "../../commands/reply.js";
import { BlockCopies } from "../../core/block-copies.js";
import type { Bytes } from "../../core/bytes.js";
import { type Protocol, RespWriter } from "./resp-writer.js";

/** Small, as a client that does not read keeps its copies for long. */
const BLOCK_BYTES = 16 * 1024;
const SCRATCH_BYTES = 16 * 1024;

export class ReplyCopies {
  readonly #scratch = new RespWriter(SCRATCH_BYTES);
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
    return this.of(this.#scratch.bytes, 0, this.#scratch.length);
  }
}
