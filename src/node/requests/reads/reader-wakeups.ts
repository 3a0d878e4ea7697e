/**
 * When readers try their waiting reads again. A try goes through all batches of a reader, and thousands may wait for one lock:
 * so those that are due at about the same time share a timer.
 */
import type { Clock } from "../../../ports/clock.js";

/** Longer delays end at a multiple of this, and shorter ones at a whole millisecond. */
const SLOT_MS = 5;

interface Reader {
  sweep(): void;
}

export class ReaderWakeups {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  /** When the timers of each are due. */
  readonly #due = new WeakMap<Reader, Set<number>>();

  constructor(clock: Pick<Clock, "after" | "monotonicMs">) {
    this.#clock = clock;
  }

  add(reader: Reader, delayMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const slotMs = delayMs > SLOT_MS ? SLOT_MS : 1;
    const dueMs = Math.ceil((nowMs + delayMs) / slotMs) * slotMs;
    const due = this.#due.get(reader) ?? new Set();
    if (due.has(dueMs)) return;
    this.#due.set(reader, due.add(dueMs));
    this.#clock.after(Math.ceil(dueMs - nowMs), () => {
      due.delete(dueMs);
      reader.sweep();
    });
  }
}
