/**
 * `.env` files: `NAME=value` a line, as shells and their many readers agree on it. `export` may stand before, comments
 * begin with `#`, and in quotes a value may go over several lines. In double quotes `\n`, `\"` and `\\` are escapes.
 * What they read differently is refused.
 */
import { RECORD_STRING } from "../../../codec/record-batch.js";
import { EMPTY_BYTES, utf8ToBytes } from "../../../core/bytes.js";
import type { RecordReader } from "./reader.js";
import { type BadLine, keyProblem, type LoadRecord, recordOf } from "./records.js";
import { NOT_CLOSED, NOT_UTF8, TextLines, TOO_LONG } from "./text-lines.js";

export const ENV_LINE = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=\s*/;
const VALUE_LENGTH_MAX = 1024 * 1024;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t" };

export class EnvReader implements RecordReader {
  line = 0;
  record: LoadRecord = recordOf(0, EMPTY_BYTES, RECORD_STRING, EMPTY_BYTES);
  bad: BadLine = { line: 0, column: 0, reason: "" };
  readonly #lines = new TextLines();
  /** Of one entry: several where its value is in quotes that later lines close. */
  #entryLines: string[] = [];
  #entryLength = 0;
  /** What closes the value; undefined for one without quotes. */
  #quote: string | undefined;
  #problem: string | undefined;
  #isAtEnd = false;

  hides(line: number): boolean {
    return this.#lines.number >= line && (this.#problem !== undefined || this.read() === "bad");
  }

  push(chunk: Uint8Array): void {
    this.#lines.push(chunk);
  }

  finish(): void {
    this.#isAtEnd = true;
    this.#lines.finish();
  }

  next(): boolean {
    while (this.#lines.next()) if (this.#takeLine()) return true;
    if (!this.#isAtEnd || this.#problem !== OPEN) return false;
    this.#problem = NOT_CLOSED;
    return true;
  }

  /** Whether the entry ends with this line. */
  #takeLine(): boolean {
    const { bytes, start, end, number, isTooLong } = this.#lines;
    const isOpen = this.#problem === OPEN;
    if (!isOpen) this.line = number;
    this.#problem = undefined;
    if (isTooLong) this.#problem = TOO_LONG;
    else if (!this.#lines.isText()) this.#problem = NOT_UTF8;
    else {
      const text = bytes.utf8Slice(start, end);
      if (this.#endsWith(text, isOpen)) return true;
      if (this.#entryLength <= VALUE_LENGTH_MAX) this.#problem = OPEN;
      else this.#problem = "the quote that opens here is not closed within 1 MiB";
    }
    return this.#problem !== OPEN;
  }

  /** Adds a line to the entry, or begins one with it; whether the entry is whole then. Only the line is looked at. */
  #endsWith(text: string, isOpen: boolean): boolean {
    let valueStart = 0;
    if (!isOpen) {
      const head = ENV_LINE.exec(text)?.[0].length ?? text.length;
      this.#quote = /["'`]/.test(text.charAt(head)) ? text[head] : undefined;
      valueStart = head + 1;
      this.#entryLines = [];
      this.#entryLength = 0;
    }
    this.#entryLines.push(text);
    this.#entryLength += text.length + 1;
    return this.#quote === undefined || hasQuote(text, valueStart, this.#quote);
  }

  read(): "record" | "blank" | "bad" {
    if (this.#problem !== undefined) return this.#refuse(this.#problem);
    const text = this.#entryLines.join("\n");
    if (/^\s*(?:#|$)/.test(text)) return "blank";
    const [head, name] = ENV_LINE.exec(text) ?? [];
    if (head === undefined) return this.#refuse("expected NAME=value");
    const trouble = keyProblem(name.length);
    if (trouble !== undefined) return this.#refuse(trouble);
    const rest = text.slice(head.length);
    // Right behind the `=`, as inside a value, a shell takes `#` for a sign.
    const value = head.endsWith("=") && rest.startsWith("#") ? undefined : valueOf(rest);
    if (value === undefined) {
      const isQuoted = /^["'`]/.test(rest);
      return this.#refuse(
        isQuoted
          ? "text behind the closing quote"
          : "put the value in quotes: its # may begin a comment, or not",
      );
    }
    this.record = recordOf(this.line, utf8ToBytes(name), RECORD_STRING, utf8ToBytes(value));
    return "record";
  }

  #refuse(reason: string): "bad" {
    this.bad = { line: this.line, column: 0, reason };
    this.#problem = undefined;
    return "bad";
  }
}

/** The entry goes on in the next line. */
const OPEN = "open";
/** A value in quotes, and what is behind it on its line. */
const QUOTED = /^(?:"((?:\\[^]|[^"\\])*)"|'([^']*)'|`([^`]*)`)\s*(?:#.*)?$/;

/** Whether the value is closed from `start` on. A double quote behind a backslash closes nothing. */
function hasQuote(line: string, start: number, quote: string): boolean {
  let at = line.indexOf(quote, start);
  while (at >= 0 && quote === '"' && isEscaped(line, start, at)) at = line.indexOf(quote, at + 1);
  return at >= 0;
}

function isEscaped(line: string, start: number, at: number): boolean {
  let backslashes = 0;
  while (at - backslashes > start && line[at - backslashes - 1] === "\\") backslashes += 1;
  return backslashes % 2 === 1;
}

/** Undefined when readers differ about it. */
function valueOf(text: string): string | undefined {
  const quoted = QUOTED.exec(text);
  if (quoted !== null) {
    const [, double, single, back] = quoted;
    return (
      double?.replaceAll(/\\([nrt"\\$`])/g, (_, sign: string) => ESCAPES[sign] ?? sign) ?? single ?? back
    );
  }
  if (/^["'`]/.test(text)) return undefined;
  const plain = text.replace(/(?:^|\s)#.*$/, "").trim();
  return plain.includes("#") ? undefined : plain;
}
