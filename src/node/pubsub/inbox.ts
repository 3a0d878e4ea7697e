/**
 * Frames with messages of other nodes, dealt with in their order and at a pace. What waits here is not yet taken: so its sender
 * has no more under way than its window (peer-link.ts).
 */
import { Queue } from "../../core/queue.js";
import type { DeliveryPace } from "./delivery-pace.js";

export class Inbox {
  readonly #pace: DeliveryPace;
  readonly #waiting = new Queue<() => void>();

  constructor(pace: DeliveryPace) {
    this.#pace = pace;
  }

  /** `take` tells the pace what it hands out. */
  add(take: () => void): void {
    if (this.#waiting.length > 0 || this.#pace.mustWait(this.#goOn)) this.#waiting.push(take);
    else take();
  }

  readonly #goOn = (): void => {
    while (this.#waiting.length > 0 && !this.#pace.mustWait(this.#goOn)) this.#waiting.shift()?.();
  };
}
