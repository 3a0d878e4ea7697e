/** A connection's commands without a reply sent, oldest first. */
import type { PendingReply } from "./pending-reply.js";

export class PendingReplies {
  head: PendingReply | undefined = undefined;
  count = 0;
  #tail: PendingReply | undefined = undefined;

  append(pending: PendingReply): PendingReply {
    if (this.#tail === undefined) this.head = pending;
    else this.#tail.next = pending;
    this.#tail = pending;
    this.count += 1;
    return pending;
  }

  insertBehind(earlier: PendingReply, pending: PendingReply): void {
    pending.next = earlier.next;
    earlier.next = pending;
    if (this.#tail === earlier) this.#tail = pending;
    this.count += 1;
  }

  /** The oldest is sent. Returns the next. */
  shift(): PendingReply | undefined {
    this.head = this.head?.takeNext();
    if (this.head === undefined) this.#tail = undefined;
    this.count -= 1;
    return this.head;
  }

  clear(): void {
    this.head = undefined;
    this.#tail = undefined;
    this.count = 0;
  }
}
