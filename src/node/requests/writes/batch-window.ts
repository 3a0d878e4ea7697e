/** How many batches a writer has under way to its partition (docs/adr/0049). */
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import type { Batch } from "./write-batch.js";

const BATCHES_MAX = 64;
/** Every replica keeps replies, and saves them at each checkpoint, until a batch that was sent later says that they have arrived. */
const REPLY_BYTES_MAX = 8 * 1024 * 1024;

export class BatchWindow {
  #size = BATCHES_MAX;
  /** Of what was expected of the latest such batch: a large value may have been replaced, or stand for small ones. */
  #answeredShare = 1;

  hasRoom(inFlight: readonly Batch[]): boolean {
    return inFlight.length < this.#size && !this.awaitsLargeReplies(inFlight);
  }

  /** Not those of level `all`, which may wait for a replica that is down: other batches must not. */
  awaitsLargeReplies(inFlight: readonly Batch[]): boolean {
    let sizeBytes = 0;
    for (const { isDone, level, replyBytes } of inFlight)
      if (!isDone && level !== "all") sizeBytes += replyBytes;
    return sizeBytes * this.#answeredShare >= REPLY_BYTES_MAX;
  }

  onReplies({ replyBytes }: Batch, replies: readonly Reply[]): void {
    if (replyBytes > 0) this.#answeredShare = Math.min(1, valueBytesOf(replies) / replyBytes);
  }

  /** After a stop: the batches behind one that stops are logged in vain. */
  narrow(): void {
    this.#size = 1;
  }

  widen(): void {
    this.#size = Math.min(this.#size + 1, BATCHES_MAX);
  }
}
