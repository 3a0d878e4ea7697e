/**
 * What one replica answers of several keys at once is bounded: all of it is in memory, here and where it goes, and one
 * frame carries it.
 */
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { StoredValue } from "../../../ports/storage-engine.js";
import type { CommandReplica } from "../parts.js";

/** Less than a frame may have. */
export const ANSWER_BYTES_MAX = 128 * 1024 * 1024;

export function answerTooLarge(): MinikeyError {
  const most = `${ANSWER_BYTES_MAX / 1024 / 1024} MiB`;
  return new MinikeyError(
    "BAD_REQUEST",
    `the values of these keys have more than ${most} together: ask for fewer at a time`,
  );
}

export interface StoredRecords {
  /** In the order of the keys; valid until the next write. */
  readonly records: readonly (StoredValue | undefined)[];
  readonly sizeBytes: number;
}

/** Undefined when they are too large for one answer. */
export function storedRecords(replica: CommandReplica, keys: readonly Key[]): StoredRecords | undefined {
  const records: (StoredValue | undefined)[] = [];
  let sizeBytes = 0;
  for (const key of keys) {
    const record = replica.state.stored(key);
    if (record !== undefined) sizeBytes += record.end - record.start;
    if (sizeBytes > ANSWER_BYTES_MAX) return undefined;
    records.push(record);
  }
  return { records, sizeBytes };
}
