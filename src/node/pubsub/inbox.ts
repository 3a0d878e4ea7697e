/**
 * Frames with messages of other nodes, dealt with in their order and at a pace. What waits here is not yet taken: so its sender
 * has no more under way than its window (peer-link.ts).
 */
import type { DeliveryPace } from "./delivery-pace.js";

export class Inbox {
  readonly #pace: DeliveryPace;
  /** The oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor(pace: DeliveryPace) {
    this.#pace = pace;
  }

  /** `take` tells the pace what it hands out. */
  add(take: () => void): void {
    if (this.#waiting.size > 0 || this.#pace.mustWait(this.#goOn)) this.#waiting.add(take);
    else take();
  }

  readonly #goOn = (): void => {
    for (const take of this.#waiting) {
      if (this.#pace.mustWait(this.#goOn)) return;
      this.#waiting.delete(take);
      take();
    }
  };
}
