/**
 * Frames of a peer that this node is still dialling. The two connections come up apart, and a peer sends at once what it has kept
 * back. Answers to that would be dropped, and the peer would wait out its time-outs. So the frames wait for the dial, within bounds:
 * a peer that cannot be reached is heard all the same.
 */
import type { Bytes } from "../core/bytes.js";
import type { CancelTimer, Clock } from "../ports/clock.js";

/** A dial takes up to five round trips. */
export const EARLY_MS_MAX = 1_000;
export const EARLY_BYTES_MAX = 16 * 1024 * 1024;
/** All are handed out in one turn. */
export const EARLY_FRAMES_MAX = 4_096;

export class EarlyFrames {
  readonly #onOver: () => void;
  readonly #cancelTimer: CancelTimer;
  readonly #frames: Bytes[] = [];
  #sizeBytes = 0;

  /** `onOver`: a bound is reached, and the frames are to be taken. */
  constructor(clock: Pick<Clock, "after">, onOver: () => void) {
    this.#onOver = onOver;
    this.#cancelTimer = clock.after(EARLY_MS_MAX, onOver);
  }

  add(frame: Bytes): void {
    this.#frames.push(frame);
    this.#sizeBytes += frame.length;
    if (this.#sizeBytes > EARLY_BYTES_MAX || this.#frames.length > EARLY_FRAMES_MAX) this.#onOver();
  }

  /** In their order. It ends the wait. */
  take(): readonly Bytes[] {
    this.#cancelTimer();
    return this.#frames;
  }
}
