/**
 * The node's own commands are answered as they are read, and some take a good part of a millisecond, as `CLUSTER SHARDS` does. So a
 * connection takes a break whenever these have had a share of a turn: its next commands wait for the next turn.
 *
 * Their time adds up over turns. A break that was not needed costs less than to find out when a turn ends.
 */
import { COMMANDS } from "../../../commands/table.js";
import type { CommandSpec } from "../../../commands/types.js";
import type { Clock } from "../../../ports/clock.js";

const SHARE_MS = 4;

/** The frequent ones are spared the clock: those that Redis calls fast, and those that pass their work on to the data. */
const TIMED: ReadonlySet<CommandSpec> = new Set(
  COMMANDS.specs.filter(
    ({ routing, flags, script, name }) =>
      routing === "local" && !flags.includes("fast") && script === undefined && name !== "EXEC",
  ),
);

export const mayBeCostly = (spec: CommandSpec): boolean => TIMED.has(spec);

/** Of one connection. */
export class LocalBreaks {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  /** Since the last break. */
  #spentMs = 0;
  /** Undefined between breaks. */
  #waiting: Set<() => void> | undefined = undefined;

  constructor(clock: Pick<Clock, "after" | "monotonicMs">) {
    this.#clock = clock;
  }

  /** Runs it now, and counts its time. */
  spend<Result>(work: () => Result): Result {
    const beganMs = this.#clock.monotonicMs();
    const result = work();
    this.#spentMs += this.#clock.monotonicMs() - beganMs;
    if (this.#spentMs >= SHARE_MS && this.#waiting === undefined) this.#begin();
    return result;
  }

  /** Whether the connection takes a break. Then `goOn` is called once when that ends. */
  mustWait(goOn: () => void): boolean {
    this.#waiting?.add(goOn);
    return this.#waiting !== undefined;
  }

  #begin(): void {
    const waiting = new Set<() => void>();
    this.#waiting = waiting;
    this.#clock.after(0, () => {
      this.#spentMs = 0;
      this.#waiting = undefined;
      for (const goOn of waiting) goOn();
    });
  }
}
