/** What every format comes to: a cursor that goes from record to record of a stream. */
import type { Bytes } from "../../../core/bytes.js";
import type { BadLine, LoadRecord } from "./records.js";

/**
 * `push` a chunk (or `finish`), then go on with `next` until it is false. What lies there is read by `read`, so that
 * records that are left out cost little.
 */
export interface RecordReader {
  /** The line on which what `next` went to last begins, from 1; in a file without lines, its number. */
  readonly line: number;
  /** Of the last `read` that found one; valid until the next chunk. */
  readonly record: LoadRecord;
  /** Of the last `read` that found none. */
  readonly bad: BadLine;
  push(chunk: Uint8Array): void;
  /** Nothing comes any more. */
  finish(): void;
  next(): boolean;
  read(): "record" | "blank" | "bad" | "command";
  /** Whether `next` went to a fault because of which that later line is not read. */
  hides?(line: number): boolean;
  /** Which of the databases by number the record belongs to; absent where there are none. */
  readonly database?: number;
  /** Of the last `read` that found one: a command to be carried out again. */
  readonly command?: readonly Bytes[];
}
