/**
 * Commits that all of their partitions have confirmed, until each of these is told to forget them. Nobody waits for that, and a
 * round of its own costs every replica a write of its log. So a partition is told with the next transaction that it gets.
 */
import type { GroupId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { TransactionId } from "../../partition/transactions.js";

/** A partition that gets none for a whole period is told by itself. */
const PERIOD_MS = 50;

interface Untold {
  readonly ids: TransactionId[];
  isOfEarlierPeriod: boolean;
}

export class ConfirmedCommits {
  readonly #clock: Pick<Clock, "after">;
  readonly #forget: (id: TransactionId, group: GroupId) => void;
  readonly #untold = new Map<GroupId, Untold>();
  #hasTimer = false;

  constructor(clock: Pick<Clock, "after">, forget: (id: TransactionId, group: GroupId) => void) {
    this.#clock = clock;
    this.#forget = forget;
  }

  add(id: TransactionId, groups: readonly GroupId[]): void {
    for (const group of groups) {
      const untold = this.#untold.get(group);
      if (untold === undefined) this.#untold.set(group, { ids: [id], isOfEarlierPeriod: false });
      else untold.ids.push(id);
    }
    if (!this.#hasTimer) this.#beginPeriod();
  }

  /** Something is about to be written to the partition anyway. */
  forgetIn(group: GroupId): void {
    const untold = this.#untold.get(group);
    if (untold === undefined) return;
    this.#untold.delete(group);
    for (const id of untold.ids) this.#forget(id, group);
  }

  #beginPeriod(): void {
    this.#hasTimer = this.#untold.size > 0;
    if (this.#hasTimer) this.#clock.after(PERIOD_MS, () => this.#endPeriod());
  }

  #endPeriod(): void {
    for (const [group, untold] of this.#untold) {
      if (untold.isOfEarlierPeriod) this.forgetIn(group);
      else untold.isOfEarlierPeriod = true;
    }
    this.#beginPeriod();
  }
}
