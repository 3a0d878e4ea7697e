/**
 * Commands that write several partitions and read nothing (`MSET`) share transactions: all that a node has of them in
 * one turn of the event loop, or has gathered among many (gathering.ts), is prepared, committed and forgotten as one. Each
 * partition then takes three steps for all, not three a command.
 *
 * They are under way at the same time, so that they take effect at the same moment is as good as any other order. In a
 * transaction they are written in the order in which they came.
 *
 * What shares a transaction also shares its end. One that certainly was not carried out, since a key was held, leaves
 * it to each of its commands to try again: together with others only while nothing is known to be in its way.
 */

import { MinikeyError } from "../../../core/errors.js";
import { type Clock } from "../../../ports/clock.js";
import type { Company, TransactionPlace } from "../../protocol/transaction-place.js";
import { Gathering } from "../gathering.js";
import type { Commit } from "./transaction-commits.js";
import { joinParts, sizeOf } from "./transaction-parts.js";

/**
 * What became of one try. `committed`: and not yet known to all, unless the level asks for it. An error: it was refused
 * together with others, perhaps for the sake of one of these.
 */
export type Outcome = "committed" | "not committed" | "not tried" | MinikeyError;

/** One try to commit. */
export interface Try extends Commit {
  readonly place: TransactionPlace;
}

interface Waiting extends Try {
  readonly sizeBytes: number;
  resolve(outcome: Outcome): void;
  reject(error: unknown): void;
}

export interface SharedTransactionsHost {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  /** Has `flush` called at the end of this turn. */
  wake(transactions: SharedTransactions): void;
  /** Rejects when it cannot be known, and with what refused it when trying again would not help. */
  commit(one: Commit): Promise<Outcome>;
}

/** A transaction takes no more commands from so many bytes on. */
const SHARED_BYTES_MAX = 256 * 1024;
/** Usually under way, from which on a transaction waits for those that are about to come. */
const COMMANDS_MIN = 16;

export class SharedTransactions {
  isAwake = false;
  readonly #host: SharedTransactionsHost;
  #waiting: Waiting[] = [];
  readonly #gathering: Gathering;
  /** Commands whose transactions are under way. */
  #committing = 0;

  constructor(host: SharedTransactionsHost) {
    this.#host = host;
    this.#gathering = new Gathering(COMMANDS_MIN, host.clock, () => host.wake(this));
  }

  /** Those that have come since the last transaction began. */
  get company(): Company {
    return this.#waiting;
  }

  /** As `commit`, together with that company. */
  join({ parts, level, deadlineMs, onCommitted, place }: Try): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const sizeBytes = sizeOf(parts);
      this.#waiting.push({ parts, level, deadlineMs, onCommitted, place, sizeBytes, resolve, reject });
      this.#host.wake(this);
      place.keepCompany(this.#waiting);
    });
  }

  /** At the end of a turn. */
  flush(): void {
    const waiting = this.#waiting;
    const count = this.#countTogether(waiting);
    const hasRoom = count === waiting.length;
    if (hasRoom && this.#gathering.mustWait(count, count + this.#committing)) return;
    this.#gathering.onLeft(waiting.length);
    this.#waiting = [];
    const shared = waiting.splice(0, count);
    if (waiting.length > 0) this.#putOff(waiting);
    if (shared.length > 0) this.#commit(shared);
  }

  /** Of one level, and not too much. */
  #countTogether(waiting: readonly Waiting[]): number {
    let sizeBytes = 0;
    const end = waiting.findIndex((each, i) => {
      if (i > 0 && (each.level !== waiting[0].level || sizeBytes >= SHARED_BYTES_MAX)) return true;
      sizeBytes += each.sizeBytes;
      return false;
    });
    return end === -1 ? waiting.length : end;
  }

  /** They are no company for those that they came with. */
  #putOff(waiting: readonly Waiting[]): void {
    for (const each of waiting) {
      each.place.keepCompany(undefined);
      each.resolve("not tried");
    }
  }

  /** Those that wait for company do so by how long this has taken. */
  #onEnd(commands: number): void {
    this.#committing -= commands;
    this.#host.wake(this);
  }

  #commit(shared: readonly Waiting[]): void {
    const [{ level, deadlineMs }] = shared;
    const onCommitted = () => {
      for (const each of shared) each.onCommitted();
    };
    const parts = joinParts(shared.map((each) => each.parts));
    this.#committing += shared.length;
    this.#host.commit({ parts, level, deadlineMs, onCommitted }).then(
      (outcome) => {
        this.#onEnd(shared.length);
        for (const each of shared) {
          if (outcome !== "committed") each.place.keepCompany(undefined);
          each.resolve(outcome);
        }
      },
      (error: unknown) => {
        this.#onEnd(shared.length);
        const isCertain = error instanceof MinikeyError && error.outcome !== "unknown";
        for (const each of shared) {
          each.place.keepCompany(undefined);
          if (isCertain && shared.length > 1) each.resolve(error);
          else each.reject(error);
        }
      },
    );
  }
}
