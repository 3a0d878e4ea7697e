/**
 * How much is handed to subscribers in one turn of the event loop: a burst of messages to thousands of them would take seconds.
 * A turn has room for some messages however many listen, since the write to a socket costs as much as dozens of short ones.
 */
import type { Clock } from "../../ports/clock.js";

/** A turn is full with so many deliveries, or patterns that were tried, */
export const WORK_A_TURN = 16_384;
/** once each subscriber may have got so much. */
const BYTES_A_TURN = 16 * 1024;
/** What a message counts beside its length. */
const MESSAGE_BYTES = 512;
/** What has taken longer to come together is no burst. */
const BURST_MS_MAX = 5_000;

type PaceClock = Pick<Clock, "after" | "monotonicMs">;

export class DeliveryPace {
  readonly #clock: PaceClock;
  /** Counted over turns, from `#sinceMs` on: no timer need run while there is little to do. */
  #work = 0;
  #sizeBytes = 0;
  #sinceMs = 0;
  /** For later turns, the oldest first; undefined while there is room. */
  #waiting: (() => void)[] | undefined;

  constructor(clock: PaceClock) {
    this.#clock = clock;
  }

  /** Whether the turn is full. Then `goOn` is called in one that has room. */
  mustWait(goOn: () => void): boolean {
    this.#waiting?.push(goOn);
    return this.#waiting !== undefined;
  }

  /** A message has been handed out. */
  note(sizeBytes: number, work: number): void {
    if (work === 0 || this.#waiting !== undefined) return;
    if (this.#work === 0) this.#sinceMs = this.#clock.monotonicMs();
    this.#work += work;
    this.#sizeBytes += MESSAGE_BYTES + sizeBytes;
    if (this.#work < WORK_A_TURN || this.#sizeBytes < BYTES_A_TURN) return;
    const isBurst = this.#clock.monotonicMs() - this.#sinceMs < BURST_MS_MAX;
    this.#work = 0;
    this.#sizeBytes = 0;
    if (!isBurst) return;
    this.#waiting = [];
    this.#clock.after(0, () => this.#onNextTurn());
  }

  #onNextTurn(): void {
    const waiting = this.#takeWaiting();
    let next = 0;
    for (; next < waiting.length && this.#waiting === undefined; next += 1) waiting[next]();
    if (next < waiting.length) this.#waiting = [...waiting.slice(next), ...this.#takeWaiting()];
  }

  #takeWaiting(): readonly (() => void)[] {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    return waiting;
  }
}
