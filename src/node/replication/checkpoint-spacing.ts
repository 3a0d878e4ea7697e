/**
 * Lets more gather between the checkpoints of a node that stays busy: its clients write the same pages again and again, and each
 * checkpoint writes them all (docs/adr/0058). A short burst, such as a load, is saved at the usual bounds, so a restart stays short.
 *
 * Amounts are in *fills*: 1 is what makes a checkpoint due on a quiet node (checkpoint-bounds.ts).
 */
import { UNCHECKPOINTED_BYTES_MAX } from "./checkpoint-bounds.js";

/** A node is busy while a fill takes less. Its checkpoints are then so far apart, as far as its memory allows. */
const SPACING_MS = 10_000;
/** More than a million small keys. */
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
  onBegun(fills: number, sinceMs: number): void {
    this.#busyFills = sinceMs < fills * SPACING_MS ? this.#busyFills + fills : 0;
  }
}
