/** When a connection reads no more commands for the time being. */
import { CONNECTION_WEIGHT_MAX } from "../../commands/weight.js";

/** Commands that wait for their replies. */
const PENDING_MAX = 1024;
/** Answers that were written in one turn: those that come from memory would else go on as long as the client sends. */
export const ANSWERS_PAUSE = 2048;
/** Replies that the client has not taken. */
export const OUTPUT_BYTES_PAUSE = 1024 * 1024;
/** Of what a connection may have unsent: from there on its reads of large values pause, too. */
export const BEHIND_SHARE = 1 / 32;
/** Expected size of the replies under way. */
const EXPECTED_BYTES_PAUSE = 4 * 1024 * 1024;
/** Arguments that the node keeps for commands that wait for earlier ones. */
export const KEPT_BYTES_PAUSE = 4 * 1024 * 1024;

/** What the commands that a connection has under way are expected to cost. */
export class ExpectedLoad {
  /** Of all together (commands/weight.ts). */
  weight = 0;
  /** The size of large replies seen lately, which the next ones are expected to have. */
  #replyBytes = 0;

  /** Rises at once, falls by and by. */
  noteReplyBytes(sizeBytes: number): void {
    this.#replyBytes = Math.max(sizeBytes, this.#replyBytes - (this.#replyBytes >> 3));
  }

  /** `count`: of the commands. */
  isTooHigh(count: number): boolean {
    return (
      count >= PENDING_MAX ||
      count * this.#replyBytes >= EXPECTED_BYTES_PAUSE ||
      this.weight >= CONNECTION_WEIGHT_MAX
    );
  }
}
