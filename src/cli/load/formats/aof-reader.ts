/**
 * Append-only files of Redis: commands as clients send them, perhaps behind a snapshot.
 *
 *     REDIS0010 …                                 what was there when the file was begun
 *     *2 $6 SELECT $1 0                           which database the next ones are for
 *     *3 $3 SET $1 k $1 v                         each word behind its length, each line ended by \r\n
 *     #TS:1700000000                              when, where Redis was told to note it
 */
import { asBytes, type Bytes } from "../../../core/bytes.js";
import { ByteFeed, type Waiting } from "./byte-feed.js";
import { RdbReader } from "./rdb-reader.js";
import type { RecordReader } from "./reader.js";
import type { BadLine, LoadRecord } from "./records.js";

const LF = 0x0a;
const LINE_BYTES_MAX = 64;
const WORDS_MAX = 1024 * 1024;
const WORD_BYTES_MAX = 64 * 1024 * 1024;
const TOO_MANY_WORDS = "the command has more than 1,048,576 words";
const TOO_LONG_A_WORD = "a word of the command is longer than 64 MiB";

class AofError extends Error {}

/** Its words, or why they were passed over. */
type Command = readonly Bytes[] | string;

export class AofReader implements RecordReader {
  /** Keys of the snapshot and commands, from 1: there are no lines. */
  line = 0;
  bad: BadLine = { line: 0, column: 0, reason: "" };
  /** What `read` found last, when that is a command: its words. */
  command: readonly Bytes[] = [];
  readonly #snapshot = new RdbReader();
  readonly #feed = new ByteFeed();
  #isInSnapshot: boolean | undefined;
  #isAtEnd = false;
  #selected: number | undefined;
  #step: Waiting<Command> | undefined = this.#readCommand();
  #found: Command | AofError = [];

  get record(): LoadRecord {
    return this.#snapshot.record;
  }

  get database(): number {
    return this.#selected ?? this.#snapshot.database;
  }

  /** Redis wrote the snapshot for commands to follow it. */
  get hasAofBase(): boolean {
    return this.#snapshot.isAofBase;
  }

  hides(): boolean {
    return this.#isInSnapshot === true ? this.#snapshot.hides() : this.#found instanceof AofError;
  }

  push(chunk: Uint8Array): void {
    this.#isInSnapshot ??= chunk[0] === 0x52;
    if (this.#isInSnapshot) this.#snapshot.push(chunk);
    else this.#feed.push(asBytes(chunk));
  }

  finish(): void {
    this.#isAtEnd = true;
    if (this.#isInSnapshot === true) this.#snapshot.finish();
  }

  next(): boolean {
    if (this.#isInSnapshot === true) {
      if (this.#snapshot.next()) {
        this.line = this.#snapshot.line;
        return true;
      }
      const rest = this.#snapshot.rest();
      if (rest === undefined) return false;
      this.#isInSnapshot = false;
      this.#feed.push(rest);
    }
    if (this.#step === undefined) return false;
    try {
      const { done, value } = this.#step.next();
      if (done === true) {
        this.#found = value;
        // Also by commands that are left out.
        if (typeof value !== "string" && /^select$/i.test(value[0].latin1Slice()))
          this.#selected = Number(value[1]?.latin1Slice());
        this.#step = this.#readCommand();
      } else {
        if (!this.#isAtEnd || !this.#isBegun) return false;
        throw new AofError("the file ends inside a command");
      }
    } catch (error) {
      if (!(error instanceof AofError)) throw error;
      this.#found = error;
      this.#step = undefined;
    }
    this.line += 1;
    return true;
  }

  read(): "record" | "blank" | "bad" | "command" {
    if (this.#isInSnapshot === true) {
      const found = this.#snapshot.read();
      if (found === "bad") this.bad = this.#snapshot.bad;
      return found;
    }
    const found = this.#found;
    if (found instanceof AofError || typeof found === "string") {
      const reason = typeof found === "string" ? found : `${found.message}; nothing behind it was read`;
      this.bad = { line: this.line, column: 0, reason };
      return "bad";
    }
    this.command = found;
    return "command";
  }

  /** Something of a command has come. */
  #isBegun = false;

  *#readCommand(): Waiting<Command> {
    this.#isBegun = false;
    let head = yield* this.#line();
    while (head.startsWith("#")) {
      this.#isBegun = false;
      head = yield* this.#line();
    }
    const count = Number(/^\*(\d+)$/.exec(head)?.[1] ?? 0);
    if (count === 0) throw new AofError("expected a command, as *3");
    const words: Bytes[] = [];
    let refusal = count > WORDS_MAX ? TOO_MANY_WORDS : undefined;
    for (let i = 0; i < count; i += 1) {
      const length = /^\$(\d+)$/.exec(yield* this.#line())?.[1];
      if (length === undefined) throw new AofError("expected a word, as $3");
      if (Number(length) > WORD_BYTES_MAX) refusal ??= TOO_LONG_A_WORD;
      if (refusal === undefined) words.push(yield* this.#feed.take(Number(length)));
      else yield* this.#feed.skip(Number(length));
      yield* this.#feed.skip(2);
    }
    return refusal ?? words;
  }

  /** Without its end. */
  *#line(): Waiting<string> {
    let text = "";
    for (;;) {
      const byte = yield* this.#feed.byte();
      this.#isBegun = true;
      if (byte === LF) return text.replace(/\r$/, "");
      text += String.fromCharCode(byte);
      if (text.length > LINE_BYTES_MAX) throw new AofError("expected a command, as *3");
    }
  }
}
