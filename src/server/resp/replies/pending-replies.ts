/** A connection's commands without a reply sent, oldest first. */
import type { PendingReply } from "./pending-reply.js";

export class PendingReplies {
  head: PendingReply | undefined = undefined;
  count = 0;
  #tail: PendingReply | undefined = undefined;
  /** It and all before it have their answers, which wait for a client that is slow to take a long one. */
  #answered: PendingReply | undefined = undefined;
  #isBeginning = false;

  /** The oldest without an answer. */
  get firstWaiting(): PendingReply | undefined {
    let next = this.#answered === undefined ? this.head : this.#answered.next;
    for (; next?.isWaiting === false; next = next.next) this.#answered = next;
    return next;
  }

  /**
   * Does the tasks whose turn has come. One that is owed to others needs earlier commands answered, not their replies sent.
   * One that writes to the client, as `SUBSCRIBE` does, waits for that, and so do those behind it.
   */
  beginTasks(): void {
    if (this.#isBeginning) return;
    this.#isBeginning = true;
    for (let next = this.firstWaiting; next !== undefined; next = this.firstWaiting) {
      const isDue = next === this.head || next.task?.owed !== undefined;
      if (!isDue || !next.tryBegin()) break;
    }
    this.#isBeginning = false;
  }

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
    if (this.head === this.#answered) this.#answered = undefined;
    this.head = this.head?.takeNext();
    if (this.head === undefined) this.#tail = undefined;
    this.count -= 1;
    return this.head;
  }

  clear(): void {
    this.head = undefined;
    this.#tail = undefined;
    this.#answered = undefined;
    this.count = 0;
  }
}
