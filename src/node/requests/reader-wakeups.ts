/**
 * When readers try their waiting reads again. A try goes through all batches of a reader, and thousands may wait for one lock:
 * so those that are due at about the same time share a timer.
 */
import type { Clock } from "../../ports/clock.js";

/** Longer delays end at a multiple of this. */
const SLOT_MS = 5;

interface Reader {
  sweep(): void;
}

export class ReaderWakeups {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  /** Of the latest timer of each. */
  readonly #dueMs = new WeakMap<Reader, number>();

  constructor(clock: Pick<Clock, "after" | "monotonicMs">) {
    this.#clock = clock;
  }

  add(reader: Reader, delayMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const dueMs = delayMs > SLOT_MS ? Math.ceil((nowMs + delayMs) / SLOT_MS) * SLOT_MS : nowMs + delayMs;
    if (this.#dueMs.get(reader) === dueMs) return;
    this.#dueMs.set(reader, dueMs);
    this.#clock.after(dueMs - nowMs, () => reader.sweep());
  }
}
