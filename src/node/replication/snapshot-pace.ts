/**
 * How fast a node sends snapshots to replicas that are to take the place of others, or to be more: there is time, and
 * clients are to notice little. What makes up for a replica that was lost goes as fast as it can.
 *
 * - All groups of the node share a fixed rate.
 * - After each chunk the sender rests for some times as long as the chunk took, with its way to the other disk and back:
 *   where processors or disks are busy, or slow, chunks take longer, and come less often.
 */
import type { Clock } from "../../ports/clock.js";

/** A quarter of what a gigabit network carries. */
const BYTES_PER_SECOND = 32 * 1024 * 1024;
/** Longer is no rest but an interruption. */
const REST_MS_MAX = 1_000;

export class SnapshotPace {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  #freeMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">) {
    this.#clock = clock;
  }

  /**
   * Resolves with the time when a chunk may be sent. `restTimes`: how many times as long as the chunk before took, which
   * was sent at `beforeMs`; undefined for the first.
   */
  async awaitTurn(sizeBytes: number, restTimes: number, beforeMs: number | undefined): Promise<number> {
    const nowMs = this.#clock.monotonicMs();
    const restMs = beforeMs === undefined ? 0 : Math.min(REST_MS_MAX, restTimes * (nowMs - beforeMs));
    const turnMs = Math.max(nowMs + restMs, this.#freeMs);
    this.#freeMs = Math.max(nowMs, this.#freeMs) + (1_000 * sizeBytes) / BYTES_PER_SECOND;
    if (turnMs > nowMs) {
      await new Promise<void>((resolve) => {
        this.#clock.after(turnMs - nowMs, resolve);
      });
    }
    return this.#clock.monotonicMs();
  }
}
