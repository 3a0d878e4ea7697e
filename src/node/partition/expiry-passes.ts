/**
 * Goes through a node's partitions for keys whose time has come. Where many are due together, as after a load with one time to
 * live, a pass takes several turns of the event loop.
 */
import type { Clock } from "../../ports/clock.js";

/** In one pass. */
const PARTITION_KEYS_MAX = 1_000;
/** After so many keys a turn takes no further partition. */
const TURN_KEYS = 500;
/** Nor after so long: a new leader has its unsaved expiries to sort. */
const TURN_MS = 5;
/** But it has this part of the time that other work has just had: keys must go as fast as clients bring them. */
const SHARE = 0.5;

/** Returns how many keys were due. */
type ExpireIn<Partition> = (partition: Partition, countMax: number) => number;

export class ExpiryPasses<Partition> {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #expireIn: ExpireIn<Partition>;
  #isUnderWay = false;

  constructor(clock: Pick<Clock, "after" | "monotonicMs">, expireIn: ExpireIn<Partition>) {
    this.#clock = clock;
    this.#expireIn = expireIn;
  }

  /** Unless one is under way. `partitions` leaves out those that go meanwhile, as the iterator of a `Map` does. */
  begin(partitions: Iterator<Partition>): void {
    if (!this.#isUnderWay) this.#goOn(partitions, 0);
  }

  #goOn(partitions: Iterator<Partition>, waitedMs: number): void {
    const clock = this.#clock;
    const beganMs = clock.monotonicMs();
    this.#isUnderWay = false;
    let count = 0;
    let tookMs = 0;
    while ((count < TURN_KEYS && tookMs < TURN_MS) || tookMs < SHARE * waitedMs) {
      const next = partitions.next();
      if (next.done === true) return;
      count += this.#expireIn(next.value, PARTITION_KEYS_MAX);
      tookMs = clock.monotonicMs() - beganMs;
    }
    const pausedMs = clock.monotonicMs();
    this.#isUnderWay = true;
    clock.after(0, () => this.#goOn(partitions, clock.monotonicMs() - pausedMs));
  }
}
