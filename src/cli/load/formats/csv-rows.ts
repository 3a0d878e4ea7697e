/**
 * CSV and TSV (RFC 4180) as rows of cells. A cell in quotes may hold delimiters and line ends, and `""` for a quote;
 * blanks around the quotes count for nothing.
 *
 * A row that is wrong ends with its line, so that the next one is read: a library that looks for the closing quote
 * instead loses rows without a word.
 */
import { NOT_CLOSED, NOT_UTF8, TextLines } from "./text-lines.js";

export const DELIMITERS = [",", ";", "\t"] as const;
export type Delimiter = (typeof DELIMITERS)[number];

const CR = 0x0d;
/** Characters of a row: no larger one could be stored. */
const ROW_LENGTH_MAX = 16 * 1024 * 1024;

export class CsvRows {
  /** The line on which the row begins. */
  line = 0;
  /** Valid when there is no `problem`. */
  cells: string[] = [];
  /** Why the row is none. */
  problem: string | undefined;
  readonly #lines = new TextLines();
  readonly #delimiter: Delimiter;
  readonly #isSpaced: boolean;
  /** The text of a cell whose closing quote has not come yet, part by part. */
  #open: string[] | undefined;
  #openLength = 0;
  #isAtEnd = false;

  /** @param isSpaced a blank follows each delimiter */
  constructor(delimiter: Delimiter, isSpaced = false) {
    this.#delimiter = delimiter;
    this.#isSpaced = isSpaced;
  }

  /** As `RecordReader` has it. */
  hides(line: number): boolean {
    return this.problem !== undefined && this.#lines.number >= line;
  }

  push(chunk: Uint8Array): void {
    this.#lines.push(chunk);
  }

  finish(): void {
    this.#isAtEnd = true;
    this.#lines.finish();
  }

  /** Goes to the next row; false when more of the stream is needed for it. */
  next(): boolean {
    while (this.#lines.next()) if (this.#takeLine()) return true;
    if (!this.#isAtEnd || this.#open === undefined) return false;
    return this.#fail(NOT_CLOSED);
  }

  /** Whether the row ends with this line. */
  #takeLine(): boolean {
    const { bytes, start, end, number } = this.#lines;
    if (this.#open === undefined) {
      this.line = number;
      this.cells = [];
      this.problem = undefined;
    }
    if (this.#lines.isTooLong || this.#openLength > ROW_LENGTH_MAX) return this.#fail("the row is too long");
    if (!this.#lines.isText()) return this.#fail(NOT_UTF8);
    // A line end in a cell stays as it is.
    const lineEnd = end < bytes.length && bytes[end] === CR ? "\r\n" : "\n";
    return this.#takeCells(bytes.utf8Slice(start, end), lineEnd);
  }

  #takeCells(text: string, lineEnd: string): boolean {
    const delimiter = this.#delimiter;
    let at = 0;
    for (;;) {
      if (this.#open === undefined) {
        const quote = skipBlanks(text, at, delimiter);
        if (text[quote] !== '"') {
          const end = text.indexOf(delimiter, at);
          const start = this.#isSpaced && text[at] === " " ? at + 1 : at;
          this.cells.push(end < 0 ? text.slice(start) : text.slice(start, end));
          if (end < 0) return true;
          at = end + 1;
          continue;
        }
        this.#open = [];
        this.#openLength = 0;
        at = quote + 1;
      }
      const end = text.indexOf('"', at);
      if (end < 0) {
        this.#add(text.slice(at) + lineEnd);
        return false;
      }
      this.#add(text.slice(at, end));
      at = end + 1;
      if (text[at] === '"') {
        this.#add('"');
        at += 1;
        continue;
      }
      this.cells.push(this.#open.join(""));
      this.#open = undefined;
      this.#openLength = 0;
      const next = skipBlanks(text, at, delimiter);
      if (next === text.length) return true;
      if (text[next] !== delimiter)
        return this.#fail('text behind a closing quote; a quote in a cell is written ""');
      at = next + 1;
    }
  }

  #add(part: string): void {
    this.#open?.push(part);
    this.#openLength += part.length;
  }

  #fail(problem: string): true {
    this.problem = problem;
    this.#open = undefined;
    this.#openLength = 0;
    return true;
  }
}

function skipBlanks(text: string, start: number, delimiter: Delimiter): number {
  let at = start;
  while (text[at] === " " || (text[at] === "\t" && delimiter !== "\t")) at += 1;
  return at;
}
