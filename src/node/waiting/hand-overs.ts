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

export class HandOvers {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  /** In this period, by the name of the line. It outlasts the line, which goes whenever all of its clients are served. */
  readonly #heldMs = new Map<string, number>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "after" | "monotonicMs">) {
    this.#clock = clock;
  }

  /** `onSpent`: the line's time has run out while it holds somebody back. */
  forLine(name: string, onSpent: () => void): HandOver {
    let held: { readonly sinceMs: number; readonly cancel: CancelTimer } | undefined;
    const spend = (leftMs: number): void => {
      held = undefined;
      this.#charge(name, leftMs);
      onSpent();
    };
    return {
      tryHold: () => {
        if (held !== undefined) return true;
        const leftMs = Math.ceil(HELD_MS_MAX - this.#heldMsOf(name));
        if (leftMs <= 0) return false;
        held = { sinceMs: this.#clock.monotonicMs(), cancel: this.#clock.after(leftMs, () => spend(leftMs)) };
        return true;
      },
      release: () => {
        if (held === undefined) return;
        held.cancel();
        this.#charge(name, this.#clock.monotonicMs() - held.sinceMs);
        held = undefined;
      },
    };
  }

  #charge(name: string, heldMs: number): void {
    this.#heldMs.set(name, this.#heldMsOf(name) + heldMs);
  }

  #heldMsOf(name: string): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#heldMs.clear();
      this.#periodEndMs = nowMs + PERIOD_MS;
    }
    return this.#heldMs.get(name) ?? 0;
  }
}
