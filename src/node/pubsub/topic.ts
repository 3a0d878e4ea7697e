/**
 * A channel or pattern, and who listens to it: the clients of this node one by one, those of other nodes by their number.
 * A node may know millions, most with a single listener. So a topic has no collection until it needs one.
 */
import type { Key } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import type { PublishedMessage, Subscriber, TopicKind } from "../protocol/pubsub-control.js";

/** Another node, from when it begins to tell its topics until it is gone or begins anew. */
export interface Remote {
  readonly node: NodeId;
  /** What it has told counts no more, though topics may still hold it. */
  isForgotten: boolean;
}

/** An item of a linked list. */
interface RemoteCount {
  readonly remote: Remote;
  readonly count: number;
  next: RemoteCount | undefined;
}

export class Topic {
  readonly kind: TopicKind;
  readonly name: Key;
  /** A set is never empty. */
  #own: Subscriber | Set<Subscriber> | undefined = undefined;
  #elsewhere: RemoteCount | undefined = undefined;

  constructor(kind: TopicKind, name: Key) {
    this.kind = kind;
    this.name = name;
  }

  get isUnused(): boolean {
    return this.#own === undefined && this.#elsewhere === undefined;
  }

  /** Clients of all nodes. */
  get count(): number {
    return this.ownCount + this.countElsewhere();
  }

  // --- Clients of this node ---

  get ownCount(): number {
    if (this.#own === undefined) return 0;
    return this.#own instanceof Set ? this.#own.size : 1;
  }

  /** False when it listens already. */
  add(subscriber: Subscriber): boolean {
    const own = this.#own;
    if (own === subscriber || (own instanceof Set && own.has(subscriber))) return false;
    if (own instanceof Set) own.add(subscriber);
    else this.#own = own === undefined ? subscriber : new Set([own, subscriber]);
    return true;
  }

  /** False when it did not listen. */
  remove(subscriber: Subscriber): boolean {
    const own = this.#own;
    const hasListened = own instanceof Set ? own.delete(subscriber) : own === subscriber;
    if (own === subscriber || this.ownCount === 0) this.#own = undefined;
    return hasListened;
  }

  /** Returns how many get it. */
  deliver(message: PublishedMessage): number {
    const own = this.#own;
    const pattern = this.kind === "pattern" ? this.name : undefined;
    if (!(own instanceof Set)) return own?.onMessage(message, pattern) === true ? 1 : 0;
    let receivers = 0;
    for (const subscriber of own) if (subscriber.onMessage(message, pattern)) receivers += 1;
    return receivers;
  }

  // --- Clients of other nodes ---

  /** Calls `onNode` for each node that has some. */
  countElsewhere(onNode?: (node: NodeId) => void): number {
    let total = 0;
    for (let item = this.#elsewhere; item !== undefined; item = item.next) {
      if (item.remote.isForgotten) continue;
      total += item.count;
      onNode?.(item.remote.node);
    }
    return total;
  }

  setElsewhere(remote: Remote, count: number): void {
    if (this.#elsewhere?.remote === remote) this.#elsewhere = this.#elsewhere.next;
    for (let item = this.#elsewhere; item !== undefined; item = item.next) {
      if (item.next?.remote === remote) item.next = item.next.next;
    }
    if (count > 0) this.#elsewhere = { remote, count, next: this.#elsewhere };
  }
}
