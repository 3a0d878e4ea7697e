/**
 * A script reads keys as it comes to them, so it may see a state that never was (docs/adr/0032). As a rule that is noticed when
 * it ends. But on such a state it may never end, as when it waits for as many elements as a counter says.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import { asReply } from "../../protocol/refusal.js";
import { distinct, type QueuedTransaction } from "./queued-transaction.js";
import type { TransactionSource } from "./transaction-source.js";

/** A run that has read no further key for so long may be in such a loop. */
const QUIET_MS = 1_000;

/** The run is to begin again, on all of its keys at one moment. That does not count as a conflict. */
export class TornRun extends MinikeyError {
  constructor() {
    super("CONFLICT", "the keys were changed by others at the same time");
  }
}

export class TornReads {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #source: TransactionSource;
  readonly #member: QueuedTransaction;
  /** So many of the keys that were read were read together, or have had their comparison. */
  #togetherCount: number;
  #readCount = 0;
  #readAtMs = 0;

  /** Before the run: `source` has only what was read together. */
  constructor(clock: Pick<Clock, "monotonicMs">, source: TransactionSource, member: QueuedTransaction) {
    this.#clock = clock;
    this.#source = source;
    this.#member = member;
    this.#togetherCount = source.entries.size;
  }

  /** Between two turns of the run. May reject with `TornRun`. */
  async check(): Promise<void> {
    const { entries } = this.#source;
    const nowMs = this.#clock.monotonicMs();
    if (entries.size !== this.#readCount) [this.#readCount, this.#readAtMs] = [entries.size, nowMs];
    if (entries.size === this.#togetherCount || nowMs - this.#readAtMs < QUIET_MS) return;
    const member = this.#member;
    const keys = [...entries.keys()];
    const current = await member.transaction.readTogether(keys, entries).catch(asReply);
    this.#togetherCount = keys.length;
    // They are compared when the script ends. Further tries would use up its time.
    if (current instanceof MinikeyError) return;
    if (keys.every((key) => current.get(key)?.version === entries.get(key)?.version)) return;
    member.keys = distinct([...member.keys, ...keys]);
    throw new TornRun();
  }
}
