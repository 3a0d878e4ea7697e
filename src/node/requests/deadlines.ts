/**
 * When a command over several partitions runs out of time. It has its time anew after an election in its keyspace: locks stay
 * meanwhile, and a try that has held them for too long is given up. Each of its requests has a limit, too (request-clock.ts).
 *
 * - Deadlines are by the node's clock.
 * - A congested leader (docs/adr/0051) is a pause as an election is.
 * - Pauses put a deadline off by `ELECTIONS_MS_MAX` at most, however many follow each other.
 */
import type { KeyspaceId } from "../../core/ids.js";
import { within } from "../../core/within.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import { ELECTIONS_MS_MAX } from "../cluster/elections.js";

/** How much longer than one request a command of several steps may take before its client is answered. */
const STEPS_GRACE_MS = 300;

export class Deadlines {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #requestTimeoutMs: number;
  /** When one of the keyspace's groups was last seen to pause. */
  readonly #pausedMs = new Map<KeyspaceId, number>();

  constructor(clock: Pick<Clock, "after" | "monotonicMs">, requestTimeoutMs: number) {
    this.#clock = clock;
    this.#requestTimeoutMs = requestTimeoutMs;
  }

  notePause(keyspace: KeyspaceId): void {
    this.#pausedMs.set(keyspace, this.#clock.monotonicMs());
  }

  forget(keyspace: KeyspaceId): void {
    this.#pausedMs.delete(keyspace);
  }

  /** Until the deadline, or until `anewMs` after the last pause. Negative when both are over. */
  leftMs(keyspace: KeyspaceId, deadlineMs: number, anewMs: number): number {
    const putOffMs = (this.#pausedMs.get(keyspace) ?? Number.NEGATIVE_INFINITY) + anewMs;
    return (
      Math.max(deadlineMs, Math.min(putOffMs, deadlineMs + ELECTIONS_MS_MAX)) - this.#clock.monotonicMs()
    );
  }

  /** Of a wait for locks, or for other transactions: after an election it has a request's time. */
  isOver(keyspace: KeyspaceId, deadlineMs: number): boolean {
    return this.leftMs(keyspace, deadlineMs, this.#requestTimeoutMs) < 0;
  }

  /** Calls `run` when a command's time and its grace are over. `spentMs`: of that time, so far. */
  after(keyspace: KeyspaceId, timeMs: number, run: () => void, spentMs = 0): CancelTimer {
    const limitMs = timeMs + STEPS_GRACE_MS;
    let deadlineMs: number | undefined;
    const leftMs = (): number => {
      deadlineMs ??= this.#clock.monotonicMs() - Math.max(0, spentMs - limitMs);
      return this.leftMs(keyspace, deadlineMs, limitMs);
    };
    return this.#whenNoneIsLeft(Math.max(0, limitMs - spentMs), leftMs, run);
  }

  #whenNoneIsLeft(firstMs: number, leftMs: () => number, run: () => void): CancelTimer {
    const onTime = (): void => {
      const delayMs = leftMs();
      if (delayMs > 0) cancel = this.#clock.after(Math.ceil(delayMs), onTime);
      else run();
    };
    let cancel = this.#clock.after(firstMs, onTime);
    return () => cancel();
  }

  /** What `work` gives, or undefined when the deadline `isOver` first. */
  until<T>(keyspace: KeyspaceId, deadlineMs: number, work: Promise<T>): Promise<T | undefined> {
    const leftMs = (): number => this.leftMs(keyspace, deadlineMs, this.#requestTimeoutMs);
    return within(
      { after: (firstMs, run) => this.#whenNoneIsLeft(firstMs, leftMs, run) },
      Math.max(0, leftMs()),
      work,
    );
  }

  /** What `work` gives, or undefined when its time is over first. */
  within<T>(keyspace: KeyspaceId, timeMs: number, work: Promise<T>): Promise<T | undefined> {
    return within({ after: (delayMs, run) => this.after(keyspace, delayMs, run) }, timeMs, work);
  }
}
