/**
 * Answers of a connection with many commands under way leave in large groups.
 *
 * A program that has hundreds of requests under way sends a new one upon each answer. If answers left a few at a time, its
 * requests would come a few at a time, and a few cost the nodes nearly as much as hundreds: a round of messages in each
 * partition that they concern. So answers wait until there are as many as are missing.
 *
 * No answer waits for longer than those before it have taken, nor for more than `WAIT_MS_MAX`; whoever has few commands under way
 * is answered at once.
 */
import type { CancelTimer, Clock } from "../../../ports/clock.js";

const MANY_PENDING = 32;
const WAIT_MS_MAX = 50;
/** What takes less is answered from memory, in the turn in which it came. */
const WAIT_MS_MIN = 1;
/** Enough for one write to the socket. */
const GATHERED_BYTES_MAX = 64 * 1024;

/** A connection as far as its answers gather. */
interface Answered {
  /** Commands whose answers are missing. */
  readonly pendingCount: number;
  flush(): void;
}

export class GatheredAnswers {
  /** How long the last answer has taken. */
  tookUs = 0;
  #count = 0;
  #isOverdue = false;
  #cancelTimer: CancelTimer | undefined = undefined;

  /** Written, and not sent yet. */
  get count(): number {
    return this.#count;
  }

  /** Answers to so many commands have been written. */
  add(count: number): void {
    this.#count += count;
  }

  /** Whether the `sizeBytes` that are written wait for more: if so, the connection is flushed when they have for long enough. */
  mustWait(connection: Answered, sizeBytes: number, clock: Pick<Clock, "after">): boolean {
    const { pendingCount } = connection;
    if (pendingCount < MANY_PENDING || this.#count >= pendingCount || this.#isOverdue) return false;
    if (sizeBytes === 0 || sizeBytes >= GATHERED_BYTES_MAX) return false;
    if (this.#cancelTimer !== undefined) return true;
    const waitMs = Math.min(this.tookUs / 1000, WAIT_MS_MAX);
    if (waitMs < WAIT_MS_MIN) return false;
    this.#cancelTimer = clock.after(waitMs, () => {
      this.#cancelTimer = undefined;
      this.#isOverdue = true;
      connection.flush();
    });
    return true;
  }

  /** All that was written has left, or never will. */
  clear(): void {
    this.#count = 0;
    this.#isOverdue = false;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
