/** When a connection reads no more commands for the time being. */

/** Commands that wait for their replies. */
export const PENDING_MAX = 1024;
/** Answers that were written in one turn: those that come from memory would else go on as long as the client sends. */
export const ANSWERS_PAUSE = 2048;
/** Replies that the client has not taken. */
export const OUTPUT_BYTES_PAUSE = 1024 * 1024;
/** Expected size of the replies under way. */
export const EXPECTED_BYTES_PAUSE = 4 * 1024 * 1024;
/** Arguments that the node keeps for commands that wait for earlier ones. */
export const KEPT_BYTES_PAUSE = 4 * 1024 * 1024;
