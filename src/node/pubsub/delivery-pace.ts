/**
 * How much is handed to subscribers in one turn of the event loop: a burst of messages to thousands of them would take seconds.
 * A turn has room for some messages however many listen, since the write to a socket costs as much as dozens of short ones.
 */
import type { TimerClock } from "../../core/pause.js";

/** A turn is full with so many deliveries, or patterns that were tried, */
export const WORK_A_TURN = 16_384;
/** once each subscriber may have got so much. */
const BYTES_A_TURN = 16 * 1024;
/** What a message counts beside its length. */
const MESSAGE_BYTES = 512;

export class DeliveryPace {
  readonly #clock: TimerClock;
  /** Since the last pause: no timer need run while there is little to do. */
  #work = 0;
  #sizeBytes = 0;
  /** For the next turn; undefined while there is room. */
  #waiting: (() => void)[] | undefined;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  /** Whether the turn is full. Then `goOn` is called in the next. */
  mustWait(goOn: () => void): boolean {
    this.#waiting?.push(goOn);
    return this.#waiting !== undefined;
  }

  /** A message has been handed out. */
  note(sizeBytes: number, work: number): void {
    if (work === 0 || this.#waiting !== undefined) return;
    this.#work += work;
    this.#sizeBytes += MESSAGE_BYTES + sizeBytes;
    if (this.#work < WORK_A_TURN || this.#sizeBytes < BYTES_A_TURN) return;
    const waiting: (() => void)[] = [];
    this.#waiting = waiting;
    this.#clock.after(0, () => {
      this.#work = 0;
      this.#sizeBytes = 0;
      this.#waiting = undefined;
      for (const goOn of waiting) goOn();
    });
  }
}
