/** Those of a line who have been called, and have neither gone nor come back. Pure. */
import type { Waiter } from "./line.js";

/** Whoever has been called and does nothing does not keep up the others for longer. */
const CALLED_MS = 1_000;

export class Calls {
  /** By this node's clock, since when. */
  readonly #sinceMs = new Map<Waiter, number>();
  /** Who should have come by now. */
  readonly #late = new Set<Waiter>();
  /** Who cannot have found what has come since. */
  readonly #missed = new Set<Waiter>();
  #promised = 0;

  get size(): number {
    return this.#sinceMs.size;
  }

  /** Elements for which somebody has been called, who is not late. */
  get promised(): number {
    return this.#promised;
  }

  /** `isLate`: nobody is to wait for it. */
  add(waiter: Waiter, nowMs: number, isLate: boolean): void {
    this.#sinceMs.set(waiter, nowMs);
    if (isLate) this.#late.add(waiter);
    else this.#promised += waiter.count;
  }

  /** False when it had not been called. */
  delete(waiter: Waiter): boolean {
    if (!this.#sinceMs.delete(waiter)) return false;
    this.#missed.delete(waiter);
    if (!this.#late.delete(waiter)) this.#promised -= waiter.count;
    return true;
  }

  /** Something has come after they were called. */
  missAll(): void {
    for (const waiter of this.#sinceMs.keys()) this.#missed.add(waiter);
  }

  hasMissed(waiter: Waiter): boolean {
    return this.#missed.has(waiter);
  }

  /** As `Line.review`. */
  review(nowMs: number): Iterable<Waiter> {
    for (const [waiter, sinceMs] of this.#sinceMs) {
      if (nowMs - sinceMs < CALLED_MS || this.#late.has(waiter)) continue;
      this.#late.add(waiter);
      this.#promised -= waiter.count;
    }
    return this.#late;
  }
}
