/**
 * Messages that are published on this node and have yet to leave, as the events of a write with many keys (docs/adr/0030).
 *
 * - They leave in the order in which they came, at the pace of the turns.
 * - For each message that joins others, one of those leaves at once. So a stream of writes pays for its own events, and no more
 *   messages wait than the longest batch had.
 * - Memory is bounded: between the oldest batch and the newest lie `BACKLOG_BYTES_MAX` at most. Beyond that the oldest leave at once.
 */
import { Queue } from "../../core/queue.js";
import type { Clock } from "../../ports/clock.js";
import type { MessageBatch, PublishedMessage } from "../protocol/pubsub-control.js";
import type { DeliveryPace } from "./delivery-pace.js";

/** As many as a full entry of the log has, with an event for each key on two channels. */
export const SHORT_BATCH_MAX = 2_048;
export const BACKLOG_BYTES_MAX = 64 * 1024 * 1024;
/** What a batch takes beside its messages. */
const BATCH_BYTES = 512;

interface Queued {
  readonly batch: MessageBatch;
  readonly sizeBytes: number;
  sentCount: number;
  /** Publishers who came right behind it. */
  readonly waiting: (() => void)[];
}

export class Backlog {
  readonly #clock: Pick<Clock, "after">;
  readonly #pace: DeliveryPace;
  readonly #send: (message: PublishedMessage) => void;
  readonly #batches = new Queue<Queued>();
  #newest: Queued | undefined;
  #sizeBytes = 0;
  #unsentCount = 0;
  /** Publishers with nothing ahead of them any more. */
  readonly #due = new Queue<() => void>();
  /** The one of them that goes on just now. All batches have come after it. */
  #admitted: (() => void) | undefined;
  /** A connection that has waited goes on just now, with the commands behind its admitted one. */
  #isResuming = false;
  #isScheduled = false;
  #isSending = false;

  /** `send` tells the pace what it hands out. */
  constructor(clock: Pick<Clock, "after">, pace: DeliveryPace, send: (message: PublishedMessage) => void) {
    this.#clock = clock;
    this.#pace = pace;
    this.#send = send;
  }

  get isEmpty(): boolean {
    return this.#newest === undefined;
  }

  /** Whether a single message that left now would overtake earlier ones. */
  get isAhead(): boolean {
    return !this.isEmpty && this.#admitted === undefined;
  }

  /** It has a message at least. */
  add(batch: MessageBatch): void {
    if (batch.count <= SHORT_BATCH_MAX && this.isEmpty) {
      for (let i = 0; i < batch.count; i += 1) this.#send(batch.at(i));
      return;
    }
    const dueCount = Math.min(batch.count, this.#unsentCount);
    this.#append(batch);
    // A subscriber that is disconnected for a message may still owe one of its own.
    if (this.#isSending) return;
    for (let i = 0; i < dueCount; i += 1) this.#sendOldest();
    while (this.#isOverfull) this.#sendOldest();
  }

  /**
   * As `PubSubControl.mustWait`. A publisher waits for what is here now, and not for what comes later. Those pipelined behind it
   * wait only for the pace, and their messages join the backlog: else each would wait for a whole backlog of its own.
   */
  mustWait(goOn: () => void): boolean {
    if (goOn === this.#admitted) return false;
    if (this.#newest === undefined) return this.#pace.mustWait(goOn);
    if (this.#isResuming) {
      this.#admitted = undefined;
      return this.#pace.mustWait(() => this.#resume(goOn));
    }
    this.#newest.waiting.push(goOn);
    return true;
  }

  /** All leave at once, however long the turn gets. */
  sendAll(): void {
    while (!this.isEmpty) this.#sendOldest();
  }

  get #isOverfull(): boolean {
    const endsBytes = (this.#batches.peek()?.sizeBytes ?? 0) + (this.#newest?.sizeBytes ?? 0);
    return this.#sizeBytes - endsBytes > BACKLOG_BYTES_MAX;
  }

  #append(batch: MessageBatch): void {
    this.#newest = { batch, sizeBytes: BATCH_BYTES + batch.sizeBytes(), sentCount: 0, waiting: [] };
    this.#batches.push(this.#newest);
    this.#sizeBytes += this.#newest.sizeBytes;
    this.#unsentCount += batch.count;
    this.#admitted = undefined;
    if (!this.#isScheduled) this.#clock.after(0, this.#goOn);
    this.#isScheduled = true;
  }

  readonly #goOn = (): void => {
    while (!this.isEmpty || this.#due.length > 0) {
      if (this.#pace.mustWait(this.#goOn)) return;
      if (this.#due.length > 0) this.#admitOldest();
      else this.#sendOldest();
    }
    this.#isScheduled = false;
  };

  #admitOldest(): void {
    this.#admitted = this.#due.shift();
    if (this.#admitted !== undefined) this.#resume(this.#admitted);
    this.#admitted = undefined;
  }

  #resume(goOn: () => void): void {
    this.#isResuming = true;
    goOn();
    this.#isResuming = false;
  }

  #sendOldest(): void {
    const oldest = this.#batches.peek();
    if (oldest === undefined) return;
    this.#isSending = true;
    this.#send(oldest.batch.at(oldest.sentCount));
    this.#isSending = false;
    oldest.sentCount += 1;
    this.#unsentCount -= 1;
    if (oldest.sentCount < oldest.batch.count) return;
    this.#batches.shift();
    if (oldest === this.#newest) this.#newest = undefined;
    this.#sizeBytes -= oldest.sizeBytes;
    for (const goOn of oldest.waiting) this.#due.push(goOn);
  }
}
