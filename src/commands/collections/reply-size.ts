/** Replies that a count makes longer than a client is sent. What was popped for one would be lost. */
import { MinikeyError } from "../../core/errors.js";
import type { Reply } from "../reply.js";
import { valueBytesOf } from "../reply-encoding.js";

const MIB = 1024 * 1024;
const REPLY_BYTES_MAX = 64 * MIB;

/** Throws `VALUE_TOO_LARGE`: to be called before anything is saved. */
export function checkReplySize(items: readonly Reply[]): void {
  checkReplyBytes(items.length, valueBytesOf(items));
}

/** The same, of so many items with so many bytes together. One item is never too long. */
export function checkReplyBytes(count: number, sizeBytes: number): void {
  if (count < 2 || sizeBytes <= REPLY_BYTES_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `these items have more than ${REPLY_BYTES_MAX / MIB} MiB together: ask for fewer`,
  );
}
