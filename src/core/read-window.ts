/**
 * How many reads of one connection are under way together, where an answer's size is known only when it has come. As TCP's
 * congestion window (RFC 5681, RFC 7661): few at first, one more with each answer while others wait, and no more than make
 * two megabytes of the last answer. So small reads soon all run together, and nobody else waits behind large ones.
 */

const READS_AT_FIRST = 4;
const READS_MAX = 65_536;
const UNDER_WAY_BYTES = 2 * 1024 * 1024;

export class ReadWindow {
  #size = READS_AT_FIRST;

  /** At least 1. */
  get size(): number {
    return this.#size;
  }

  /** `areOthersWaiting`: for a place in the window. */
  onAnswer(sizeBytes: number, areOthersWaiting: boolean): void {
    const fitting = Math.max(1, Math.floor(UNDER_WAY_BYTES / sizeBytes));
    this.#size = Math.min(this.#size + (areOthersWaiting ? 1 : 0), fitting, READS_MAX);
  }

  /** Until the next large answer nobody waits. */
  open(): void {
    this.#size = READS_MAX;
  }
}
