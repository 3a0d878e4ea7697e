/**
 * The replies that a writer has got since it last sent a batch. All replicas keep them, in memory and in checkpoints, until the
 * session's next batch says that they have arrived (partition/sessions.ts). The last of a session would stay.
 */
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { isSlowToEncode } from "../../partition/sessions.js";

/** So few are not worth an entry of the log. */
const KEPT_BYTES_MAX = 4 * 1024;
const ITEM_BYTES = 8;
/** The next write is waited for so long. */
const QUIET_MS = 5_000;
/** Not behind so much, which each checkpoint would save, nor behind a long list, for which checkpoints wait. */
const QUIET_BYTES_MAX = 256 * 1024;

export class UnacknowledgedReplies {
  readonly #ofBatches: (readonly Reply[])[] = [];

  add(replies: readonly Reply[]): void {
    this.#ofBatches.push(replies);
  }

  /** A batch leaves. */
  clear(): void {
    while (this.#ofBatches.length > 0) this.#ofBatches.pop();
  }

  /** Whether an empty batch is to leave, when none has for so long. */
  needBatch(idleMs: number): boolean {
    return this.#ofBatches.length > 0 && (idleMs >= QUIET_MS || this.#areUrgent()) && this.takeLarge();
  }

  #areUrgent(): boolean {
    if (this.#ofBatches.some((replies) => replies.some(isSlowToEncode))) return true;
    return valueBytesOf(this.#ofBatches) > QUIET_BYTES_MAX;
  }

  /** Whether they are worth an empty batch. True once at most for the same replies. */
  takeLarge(): boolean {
    return valueBytesOf(this.#ofBatches.splice(0), ITEM_BYTES) > KEPT_BYTES_MAX;
  }
}
