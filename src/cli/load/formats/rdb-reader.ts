/** Snapshot files of Redis: values with their expiry and database; those of types that there are not are counted by type. */
import { RECORD_STRING } from "../../../codec/record-batch.js";
import { asBytes, type Bytes, EMPTY_BYTES } from "../../../core/bytes.js";
import { ByteFeed, type Waiting } from "./byte-feed.js";
import { type RdbEntry, RdbError, RdbParser } from "./rdb-parser.js";
import type { RecordReader } from "./reader.js";
import { type BadLine, badPartReason, keyProblem, type LoadRecord, recordOf } from "./records.js";

const isMore = ({ collection }: Extract<RdbEntry, { kind: "value" }>): boolean =>
  collection !== undefined && collection.after > 0;

/** The auxiliary field by which Redis marks the snapshot of an append-only file: `aof-preamble` before release 7. */
const AOF_MARKS = ["\xfa\x08aof-base\xc0\x01", "\xfa\x0caof-preamble\xc0\x01"];
/** Auxiliary fields come before the first key, and take about 200 bytes. */
const HEAD_BYTES = 512;

const TOO_LONG = "the value is longer than 64 MiB";

export class RdbReader implements RecordReader {
  /** Keys, from 1: there are no lines. */
  line = 0;
  record: LoadRecord = recordOf(0, EMPTY_BYTES, RECORD_STRING, EMPTY_BYTES);
  bad: BadLine = { line: 0, column: 0, reason: "" };
  database = 0;
  /** The snapshot begins an append-only file; known before the first key. */
  isAofBase = false;
  #head = "";
  readonly #feed = new ByteFeed();
  readonly #parser = new RdbParser(this.#feed);
  #isAtEnd = false;
  /** The snapshot is whole, and has been read. */
  #isEnded = false;
  #step: Waiting<RdbEntry | undefined> | undefined = this.#begin();
  #found: RdbEntry | RdbError | undefined;

  push(chunk: Uint8Array): void {
    const bytes = asBytes(chunk);
    this.#feed.push(bytes);
    if (this.#head.length === HEAD_BYTES) return;
    this.#head += bytes.latin1Slice(0, Math.min(bytes.length, HEAD_BYTES - this.#head.length));
    this.isAofBase = AOF_MARKS.some((mark) => this.#head.includes(mark));
  }

  finish(): void {
    this.#isAtEnd = true;
  }

  /** What the last chunk has behind the end of the snapshot; undefined before that end. */
  rest(): Bytes | undefined {
    return this.#isEnded ? this.#feed.takeRest() : undefined;
  }

  next(): boolean {
    while (this.#step !== undefined) {
      const found = this.#goOn(this.#step);
      if (found === undefined) return false;
      if (found instanceof RdbError || found.kind === "end") this.#step = undefined;
      else this.#step = this.#parser.entry();
      this.#isEnded = !(found instanceof RdbError) && found.kind === "end";
      if (this.#isEnded) return false;
      this.#found = found;
      // Further items of a collection belong to the same key.
      if (found instanceof RdbError || found.kind !== "value" || !isMore(found)) this.line += 1;
      return true;
    }
    return false;
  }

  *#begin(): Waiting<RdbEntry> {
    yield* this.#parser.header();
    return yield* this.#parser.entry();
  }

  /** Undefined while the next chunk is waited for. */
  #goOn(step: Waiting<RdbEntry | undefined>): RdbEntry | RdbError | undefined {
    try {
      const { done, value } = step.next();
      if (done === true) return value;
      return this.#isAtEnd ? new RdbError("it is cut off") : undefined;
    } catch (error) {
      if (error instanceof RdbError) return error;
      throw error;
    }
  }

  hides(): boolean {
    return this.#found instanceof RdbError;
  }

  read(): "record" | "blank" | "bad" {
    const found = this.#found;
    if (found === undefined || found instanceof RdbError) {
      return this.#refuse(`${found?.message ?? ""}; nothing behind it was read`);
    }
    if (found.kind === "other") return this.#refuse("", { leftOut: found.type });
    if (found.kind === "end") return "blank";
    const { key, value, database, expiresAtMs, collection } = found;
    const problem = keyProblem(key.length);
    // The first part of a collection has told it.
    if (problem !== undefined) return isMore(found) ? "blank" : this.#refuse(problem, { key });
    if (value === undefined) return this.#refuse(isMore(found) ? badPartReason(TOO_LONG) : TOO_LONG, { key });
    this.database = database;
    this.record = recordOf(this.line, key, RECORD_STRING, value, expiresAtMs, collection);
    return "record";
  }

  #refuse(reason: string, about: Pick<BadLine, "leftOut" | "key"> = {}): "bad" {
    const partOf = this.#parser.continuedKey;
    this.bad = { line: this.line, column: 0, reason, partOf, ...about };
    return "bad";
  }
}
