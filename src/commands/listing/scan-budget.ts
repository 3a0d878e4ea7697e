/**
 * How much one page of a scan may cost beside its keys. Any number of records without a key may lie between two keys: deletions
 * in an eventual keyspace (docs/adr/0014) or not yet saved (docs/adr/0010), and what has expired and is not removed yet. And a record
 * that has to be read may have megabytes. What looks for keys ends when its budget is spent, and goes on in another turn.
 */
import type { Key } from "../../core/bytes.js";

/** Each takes about a millisecond. */
export const TOMBSTONES_MAX = 1_000;
const READ_BYTES_MAX = 2 * 1024 * 1024;
/** A step of a pattern's search takes as long as so many bytes to read. */
const STEP_BYTES = 8;

export class ScanBudget {
  #tombstones = 0;
  #readBytes = 0;
  #spentAt: Key | undefined;

  /** The last record that was looked at, when the walk was cut short there: what follows is not known. */
  get spentAt(): Key | undefined {
    return this.#spentAt;
  }

  /** Of the record at which the walk is. */
  noteRead(sizeBytes: number): void {
    this.#readBytes += sizeBytes;
  }

  noteSearch(steps: number): void {
    this.#readBytes += STEP_BYTES * steps;
  }

  /** For `RangeOptions`. */
  readonly onDeleted = (key: Key): boolean => this.pass(key, false);

  /** The walk is done with the record of `key`. False: it ends here. */
  pass(key: Key, isThere: boolean): boolean {
    if (!isThere) this.#tombstones += 1;
    if (this.#tombstones < TOMBSTONES_MAX && this.#readBytes < READ_BYTES_MAX) return true;
    this.#spentAt ??= key;
    return false;
  }
}
