/**
 * When a replica's new writes are sent to the others. While the node writes little, each leaves at once. With more,
 * a partition sends one range with each flush, of all that it has written since the last: sending costs by the range
 * rather than by the write.
 *
 * ```
 *   written     a   b      c d e f g h            i
 *               ▼   ▼      ▼ ▼     ▼              ▼
 *   ────────────┼───┼──────┼─┼─────┼──────────────┼────→
 *   leaves      a   b      c d    flush: e f g h  i
 * ```
 * There is a flush every `FLUSH_MS` while something is written, sent or waits.
 */
import type { GroupId } from "../../../core/ids.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";

const FLUSH_MS = 100;

export class FlushTimer {
  /** So many there have been. */
  count = 0;
  readonly #clock: Clock;
  readonly #calmWritesMax: number;
  readonly #wake: (group: GroupId) => void;
  readonly #waiting = new Set<GroupId>();
  #cancel: CancelTimer | undefined;
  /** Since the last flush, and between the two before. */
  #writes = 0;
  #writesBefore = 0;

  /** @param calmWritesMax between two flushes: with more, ranges wait for the next */
  constructor(clock: Clock, calmWritesMax: number, wake: (group: GroupId) => void) {
    this.#clock = clock;
    this.#calmWritesMax = calmWritesMax;
    this.#wake = wake;
  }

  /** Whether ranges need not wait. */
  get isCalm(): boolean {
    return Math.max(this.#writes, this.#writesBefore) <= this.#calmWritesMax;
  }

  onWritten(writes: number): void {
    this.#writes += writes;
    this.#expect();
  }

  /** A range leaves. Returns the count up to now. */
  onSent(): number {
    this.#expect();
    return this.count;
  }

  /** The group is woken with the next flush. */
  await(group: GroupId): void {
    this.#waiting.add(group);
    this.#expect();
  }

  close(): void {
    this.#cancel?.();
  }

  #expect(): void {
    this.#cancel ??= this.#clock.after(FLUSH_MS, () => this.#onFlush());
  }

  #onFlush(): void {
    this.#cancel = undefined;
    this.#writesBefore = this.#writes;
    this.#writes = 0;
    // Another one, to see whether it has become calm.
    if (this.#writesBefore > 0) this.#expect();
    this.count += 1;
    for (const group of this.#waiting) this.#wake(group);
    this.#waiting.clear();
  }
}
