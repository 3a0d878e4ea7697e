/**
 * Messages of other nodes, handed to the clients of this one in their order and at a pace. What waits here is not yet taken: so
 * its sender has no more under way than its window (peer-link.ts).
 */
import type { PublishedMessage } from "../protocol/pubsub-control.js";
import type { DeliveryPace } from "./delivery-pace.js";

interface Waiting {
  readonly message: PublishedMessage;
  readonly onTaken: () => void;
}

export class Inbox {
  readonly #pace: DeliveryPace;
  readonly #deliver: (message: PublishedMessage) => void;
  /** The oldest first. */
  readonly #waiting = new Set<Waiting>();

  /** `deliver` tells the pace what it has done. */
  constructor(pace: DeliveryPace, deliver: (message: PublishedMessage) => void) {
    this.#pace = pace;
    this.#deliver = deliver;
  }

  /** The message's bytes stay as they are, as those of a frame do. */
  add(message: PublishedMessage, onTaken: () => void): void {
    if (this.#waiting.size > 0 || this.#pace.mustWait(this.#goOn)) {
      this.#waiting.add({ message, onTaken });
      return;
    }
    this.#deliver(message);
    onTaken();
  }

  readonly #goOn = (): void => {
    for (const next of this.#waiting) {
      if (this.#pace.mustWait(this.#goOn)) return;
      this.#waiting.delete(next);
      this.#deliver(next.message);
      next.onTaken();
    }
  };
}
