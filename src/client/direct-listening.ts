/** The channels that a client in the node's own process listens to: for the node they are those of one subscriber. */
import { type Key, keyFromText } from "../core/bytes.js";
import type { PublishedMessage, PubSubControl, Subscriber } from "../node/protocol/pubsub-control.js";
import { clientClosed, deliver, type OnMessage, type StopListening } from "./wire.js";

export class DirectListening implements Subscriber {
  readonly #pubsub: PubSubControl;
  readonly #listeners = new Map<Key, Set<OnMessage>>();
  #isClosed = false;

  constructor(pubsub: PubSubControl) {
    this.#pubsub = pubsub;
  }

  /** As `Channel.listen`. */
  async listen(channel: string, onMessage: OnMessage): Promise<StopListening> {
    if (this.#isClosed) throw clientClosed();
    const name = keyFromText(channel);
    const confirmed = this.#pubsub.subscribe("channel", [name], this);
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    // One that is given twice is called twice.
    const listener: OnMessage = (bytes) => onMessage(bytes);
    listeners.add(listener);
    await confirmed;
    return async () => {
      await Promise.resolve();
      if (!listeners.delete(listener) || listeners.size > 0 || this.#listeners.get(name) !== listeners)
        return;
      this.#listeners.delete(name);
      this.#pubsub.unsubscribe("channel", [name], this);
    };
  }

  /** Listeners are called when the node has returned: what they publish must not overtake this message, nor nest in it. */
  onMessage({ channel, bytes, start, end }: PublishedMessage): boolean {
    const listeners = this.#listeners.get(channel) ?? new Set();
    const present = [...listeners];
    const message = Buffer.from(bytes.subarray(start, end));
    queueMicrotask(() => deliver(listeners, message, present));
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.#pubsub.unsubscribe("channel", this.#listeners.keys(), this);
    // Messages that are on their way hold these.
    for (const listeners of this.#listeners.values()) listeners.clear();
    this.#listeners.clear();
  }
}
