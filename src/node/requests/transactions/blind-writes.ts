/** What a transaction writes that reads nothing, as `MSET`: it rests on no version, and so needs no draft. */

import type { Reply } from "../../../commands/reply.js";
import type { StagedWrite } from "../../../commands/transactions/draft.js";
import { NO_VERSION, type StagingTerms, tooMuchToWrite } from "../../../commands/transactions/staged-view.js";
import type { KeyValueView, ValueType } from "../../../commands/types.js";
import type { Bytes, Key } from "../../../core/bytes.js";
import { isCollection } from "../../../core/value-types.js";
import type { Transaction } from "./queued-transaction.js";

export interface BlindWrites {
  /** In their order. They refer to the command's arguments. */
  readonly writes: readonly StagedWrite[];
  readonly reply: Reply;
}

/** One for all: to make an error takes longer than a `RENAME`. */
const READS = new Error("the transaction reads");

function reads(): never {
  throw READS;
}

class BlindView implements KeyValueView {
  readonly nowMs: number;
  readonly valueBytesMax: number;
  readonly writes: StagedWrite[] = [];
  writtenBytes = 0;
  events: KeyValueView["events"] = undefined;
  readonly get = reads;
  readonly has = reads;
  readonly setExpiry = reads;
  readonly delete = reads;
  readonly purge = reads;
  readonly clear = reads;
  readonly count = reads;
  readonly keys = reads;

  constructor({ nowMs, valueBytesMax }: StagingTerms) {
    this.nowMs = nowMs;
    this.valueBytesMax = valueBytesMax;
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    if (isCollection(type)) reads();
    this.writes.push({ action: "put", key, type, expiresAtMs, value: { bytes, start, end } });
    this.writtenBytes += end - start;
    return NO_VERSION;
  }
}

/** Undefined when it reads. */
export function blindWritesOf(
  transaction: Pick<Transaction, "run">,
  terms: StagingTerms,
): BlindWrites | undefined {
  const view = new BlindView(terms);
  try {
    const reply = transaction.run(view);
    const refusal = tooMuchToWrite(view.writtenBytes, terms.valueBytesMax);
    return refusal === undefined ? { writes: view.writes, reply } : { writes: [], reply: refusal };
  } catch (error) {
    if (error === READS) return undefined;
    throw error;
  }
}
