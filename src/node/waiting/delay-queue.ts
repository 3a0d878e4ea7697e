/** Hands on each item a fixed time after it came. Those of one millisecond share a timer. */
import type { Clock } from "../../ports/clock.js";

export class DelayQueue<Item> {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #delayMs: number;
  readonly #onDue: (items: readonly Item[]) => void;
  #newest: { readonly atMs: number; readonly items: Item[] } | undefined;

  constructor(
    clock: Pick<Clock, "after" | "monotonicMs">,
    delayMs: number,
    onDue: (items: readonly Item[]) => void,
  ) {
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#onDue = onDue;
  }

  add(item: Item): void {
    const atMs = Math.floor(this.#clock.monotonicMs());
    if (this.#newest?.atMs === atMs) {
      this.#newest.items.push(item);
      return;
    }
    const batch = { atMs, items: [item] };
    this.#newest = batch;
    this.#clock.after(this.#delayMs, () => {
      if (this.#newest === batch) this.#newest = undefined;
      this.#onDue(batch.items);
    });
  }
}
