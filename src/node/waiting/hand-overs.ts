/**
 * How long the clients of a line may be held back for the sake of their order.
 *
 * Clients that are called together race for the first element. So each is called when the one before it has been served, which
 * takes a replicated write. A busy queue cannot afford that, nor can clients behind one whose node hangs: a line holds clients back
 * for `HELD_MS_MAX` in each period at most, and calls them together for the rest of it.
 */
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { HandOver } from "./line.js";

const PERIOD_MS = 10_000;
/** Enough for some hundred clients, and a small share of a busy queue's time. */
const HELD_MS_MAX = 400;

type HandOverClock = Pick<Clock, "after" | "monotonicMs">;

export class HandOvers {
  readonly clock: HandOverClock;
  /** In this period, by the name of the line. It outlasts the line, which goes whenever all of its clients are served. */
  readonly #heldMs = new Map<string, number>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(clock: HandOverClock) {
    this.clock = clock;
  }

  /** `onSpent`: the line's time has run out while it holds somebody back. */
  forLine(name: string, onSpent: () => void): HandOver {
    return new LineHandOver(this, name, onSpent);
  }

  charge(name: string, heldMs: number): void {
    this.#heldMs.set(name, this.heldMsOf(name) + heldMs);
  }

  heldMsOf(name: string): number {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#heldMs.clear();
      this.#periodEndMs = nowMs + PERIOD_MS;
    }
    return this.#heldMs.get(name) ?? 0;
  }
}

/** A class, since closures would take several times the memory in each line. */
class LineHandOver implements HandOver {
  readonly #all: HandOvers;
  readonly #name: string;
  readonly #onSpent: () => void;
  #held: { readonly sinceMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(all: HandOvers, name: string, onSpent: () => void) {
    this.#all = all;
    this.#name = name;
    this.#onSpent = onSpent;
  }

  tryHold(): boolean {
    if (this.#held !== undefined) return true;
    const leftMs = Math.ceil(HELD_MS_MAX - this.#all.heldMsOf(this.#name));
    if (leftMs <= 0) return false;
    const { clock } = this.#all;
    this.#held = { sinceMs: clock.monotonicMs(), cancel: clock.after(leftMs, () => this.#spend(leftMs)) };
    return true;
  }

  release(): void {
    if (this.#held === undefined) return;
    this.#held.cancel();
    this.#all.charge(this.#name, this.#all.clock.monotonicMs() - this.#held.sinceMs);
    this.#held = undefined;
  }

  #spend(leftMs: number): void {
    this.#held = undefined;
    this.#all.charge(this.#name, leftMs);
    this.#onSpent();
  }
}
