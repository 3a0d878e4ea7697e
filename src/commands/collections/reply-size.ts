/** Replies that a count makes longer than a client is sent. What was popped for one would be lost. */
import { MinikeyError } from "../../core/errors.js";

const MIB = 1024 * 1024;
export const REPLY_BYTES_MAX = 64 * MIB;
/** Every replica remembers them, and makes an object for each when it saves them. */
export const REPLY_ITEMS_MAX = 1_000_000;

/** Of the items that a command would pop or draw, before any is read. Throws `VALUE_TOO_LARGE`. */
export function checkItemCount(count: number): void {
  if (count <= REPLY_ITEMS_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `a command pops or draws at most ${REPLY_ITEMS_MAX} items: ask for fewer`,
  );
}

/** Of so many items with so many bytes together, before anything is saved. One item is never too long. Throws `VALUE_TOO_LARGE`. */
export function checkReplyBytes(count: number, sizeBytes: number): void {
  if (count < 2 || sizeBytes <= REPLY_BYTES_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `these items have more than ${REPLY_BYTES_MAX / MIB} MiB together: ask for fewer`,
  );
}
