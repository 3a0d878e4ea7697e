/** What makes a checkpoint due. The bounds of a large memory engine grow from these (memory-schedule.ts). */

/** Checkpoint when so much would have to be read or written again after a crash. */
export const UNCHECKPOINTED_BYTES_MAX = 32 * 1024 * 1024;
/** Also what was replaced since: a short command may write kilobytes of a collection, each time in the same memory. */
export const WRITTEN_BYTES_MAX = 256 * 1024 * 1024;
export const LOG_BYTES_MAX = 192 * 1024 * 1024;
/** … and when nothing else asks for one. */
export const CHECKPOINT_PERIOD_MS = 60_000;
