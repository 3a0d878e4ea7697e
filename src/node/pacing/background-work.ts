/**
 * Work that comes in bulk and can wait for a turn, as that of a replica that catches up (docs/adr/0050). Steps have one share of
 * the node's time, however many partitions have some: as much as the *foreground* has, which is all that has no share.
 */
import type { CancelTimer, Clock } from "../../ports/clock.js";
import { TURN_MS, TurnShare } from "./turn-share.js";

/** Takes a few milliseconds at most. It adds itself again when there is more to do. */
export type Step = () => void;

export class BackgroundWork {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #turnMs: number;
  readonly #share: TurnShare;
  /** In the order in which they came. */
  readonly #steps = new Map<object, Step>();
  #cancelTurn: CancelTimer | undefined;
  #spentMs = 0;
  #isClosed = false;

  /** `turnMs`: as `NodeOptions` has it. */
  constructor(clock: Pick<Clock, "after" | "monotonicMs">, turnMs = TURN_MS) {
    this.#clock = clock;
    this.#turnMs = turnMs;
    this.#share = this.newShare();
  }

  /** Of so many `times` the foreground's time. What `spend` takes is not of it, or two shares would make each other grow. */
  newShare(times = 1): TurnShare {
    return new TurnShare(() => times * (this.#clock.monotonicMs() - this.#spentMs), this.#turnMs);
  }

  /** Runs it now, for an owner that keeps to a share by itself. Returns how long it took. */
  spend(work: () => void): number {
    const beganMs = this.#clock.monotonicMs();
    work();
    const tookMs = this.#clock.monotonicMs() - beganMs;
    this.#spentMs += tookMs;
    return tookMs;
  }

  /** Runs it later, behind those that wait. One that waits under the same `name` is replaced, at its place. */
  add(step: Step, name: object = step): void {
    if (this.#isClosed) return;
    this.#steps.set(name, step);
    if (this.#cancelTurn === undefined) this.#awaitTurn();
  }

  /** No step runs any more. */
  close(): void {
    this.#isClosed = true;
    this.#steps.clear();
    this.#cancelTurn?.();
  }

  #awaitTurn(): void {
    this.#share.beginWait();
    this.#cancelTurn = this.#clock.after(0, () => {
      const endMs = this.#clock.monotonicMs() + this.#share.takeMs();
      this.spend(() => this.#runUntil(endMs));
      this.#cancelTurn = undefined;
      if (this.#steps.size > 0) this.#awaitTurn();
    });
  }

  /** One step at least. */
  #runUntil(endMs: number): void {
    for (const [name, step] of this.#steps) {
      this.#steps.delete(name);
      step();
      if (this.#clock.monotonicMs() >= endMs) return;
    }
  }
}
