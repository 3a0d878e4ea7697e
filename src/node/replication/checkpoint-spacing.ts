/**
 * Lets more gather between the checkpoints of a node whose clients keep writing the same pages, as those of large collections: each
 * checkpoint writes them all (docs/adr/0058). A short burst, or writes to ever other keys, are saved at the usual bounds.
 *
 * Amounts are in *fills*: 1 is what makes a checkpoint due on a quiet node (checkpoint-bounds.ts).
 */
import { UNCHECKPOINTED_BYTES_MAX, WRITTEN_BYTES_MAX } from "./checkpoint-bounds.js";

/** Since the last checkpoint began. */
export interface Gathered {
  /** What the next one has to save. */
  readonly dirtyBytes: number;
  /** Also what was replaced since. */
  readonly writtenBytes: number;
}

export const fillsOf = ({ dirtyBytes, writtenBytes }: Gathered): number =>
  Math.max(dirtyBytes / UNCHECKPOINTED_BYTES_MAX, writtenBytes / WRITTEN_BYTES_MAX);

/** A node is busy while a fill takes less. Its checkpoints are then so far apart, as far as its memory allows. */
const SPACING_MS = 10_000;
/** … and while what it saves was written so many times. */
const REWRITES_MIN = 2;
const BURST_FILLS = 4;
/** Within what the pool of blocks keeps (storage/overlay/block-pool.ts). */
const FILLS_MAX = 3;
/** Of the unsaved writes at which writes wait: those of one checkpoint are saved while the next gather, and the disk may lag. */
const UNSAVED_SHARE = 1 / 4;

export class CheckpointSpacing {
  readonly #fillsMax: number;
  /** Since the node became busy. */
  #busyFills = 0;

  /** The limit is as `NodeOptions` has it. */
  constructor(unsavedBytesMax: number) {
    const affordable = (UNSAVED_SHARE * unsavedBytesMax) / UNCHECKPOINTED_BYTES_MAX;
    this.#fillsMax = Math.max(1, Math.min(FILLS_MAX, affordable));
  }

  /** What may have gathered, so long after the last checkpoint began. */
  fillsAllowed(sinceMs: number): number {
    return this.#busyFills >= BURST_FILLS && sinceMs < SPACING_MS ? this.#fillsMax : 1;
  }

  /** A checkpoint begins with what has gathered in that time. */
  onBegun(gathered: Gathered, sinceMs: number): void {
    const fills = fillsOf(gathered);
    const isRewritten = gathered.writtenBytes >= REWRITES_MIN * gathered.dirtyBytes;
    this.#busyFills = isRewritten && sinceMs < fills * SPACING_MS ? this.#busyFills + fills : 0;
  }
}
