/**
 * Messages of other nodes, handed to the clients of this one in their order and at a pace. What waits here is not yet taken: so
 * its sender has no more under way than its window (peer-link.ts).
 */
import { copyBytes } from "../../core/bytes.js";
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

  add(message: PublishedMessage, onTaken: () => void): void {
    if (this.#waiting.size === 0 && !this.#pace.mustWait(this.#goOn)) {
      this.#deliver(message);
      onTaken();
      return;
    }
    const bytes = copyBytes(message.bytes, message.start, message.end);
    this.#waiting.add({ message: { ...message, bytes, start: 0, end: bytes.length }, onTaken });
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
