/** A restart loads all entries that no checkpoint covers before it applies any. Checkpoints bound the memory for that. */
import type { Entry } from "../codec/raft-types.js";

/** About, of the objects of an entry. */
const ENTRY_OVERHEAD_BYTES = 256;

export const replayBytesOf = ({ data }: Entry): number => data.length + ENTRY_OVERHEAD_BYTES;
