/**
 * Has a channel look at its deadlines, while it has any. Not right after the event loop has stood still: the answers may be
 * there, and are read before the next time.
 */
import type { CancelTimer } from "../ports/clock.js";
import type { ClientWorld } from "./world.js";

const EVERY_MS = 25;
/** A timer that takes so long, or is so late: the event loop has stood still. */
export const BLOCKED_MS = 250;

export class SweepTimer {
  readonly #clock: ClientWorld["clock"];
  readonly #sweep: (nowMs: number) => void;
  #cancel: CancelTimer | undefined;
  #sweptMs = 0;

  constructor(clock: ClientWorld["clock"], sweep: (nowMs: number) => void) {
    this.#clock = clock;
    this.#sweep = sweep;
  }

  /** Unless it runs. */
  start(): void {
    if (this.#cancel !== undefined) return;
    this.#sweptMs = this.#clock.monotonicMs();
    this.#cancel = this.#clock.every(EVERY_MS, () => this.#onTime());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #onTime(): void {
    const nowMs = this.#clock.monotonicMs();
    const wasBlocked = nowMs - this.#sweptMs > BLOCKED_MS;
    this.#sweptMs = wasBlocked ? Number.POSITIVE_INFINITY : nowMs;
    if (!wasBlocked) this.#sweep(nowMs);
  }
}
