/** JSON that does not stand one record a line: an array, one object, or objects over several lines. */
import type { DocumentParser } from "./documents.js";
import { type JsonParts, JsonSplitter } from "./json-splitter.js";
import type { RecordReader } from "./reader.js";
import type { BadLine, LoadRecord } from "./records.js";
import { LINE_BYTES_MAX } from "./text-lines.js";

const WHOLE: Readonly<Record<JsonParts, string>> = { elements: "array", members: "object", values: "value" };

export class JsonReader implements RecordReader {
  bad: BadLine = { line: 0, column: 0, reason: "" };
  readonly #splitter: JsonSplitter;
  readonly #parts: JsonParts;
  readonly #parser: DocumentParser;
  #isAtEnd = false;
  #isCutOff = false;

  constructor(parts: JsonParts, parser: DocumentParser) {
    this.#parts = parts;
    this.#splitter = new JsonSplitter(parts, LINE_BYTES_MAX);
    this.#parser = parser;
  }

  get line(): number {
    return this.#splitter.number;
  }

  get record(): LoadRecord {
    return this.#parser.record;
  }

  hides(): boolean {
    return this.#isCutOff;
  }

  push(chunk: Uint8Array): void {
    this.#splitter.push(chunk);
  }

  finish(): void {
    this.#isAtEnd = true;
    this.#splitter.finish();
  }

  next(): boolean {
    if (this.#splitter.next()) return true;
    if (!this.#isAtEnd || this.#splitter.isClosed || this.#isCutOff) return false;
    this.#isCutOff = true;
    return true;
  }

  read(): "record" | "blank" | "bad" {
    if (this.#isCutOff) {
      this.bad = {
        line: this.line,
        column: 0,
        reason: `the file ends before the JSON ${WHOLE[this.#parts]} does`,
      };
      return "bad";
    }
    const found = this.#parser.parse(this.#splitter);
    if (found === "bad") this.bad = this.#located(this.#parser.bad);
    return found;
  }

  /** The parser counts columns from where the part begins. */
  #located(bad: BadLine): BadLine {
    const { column } = bad;
    const { bytes, start, end, number, indent } = this.#splitter;
    if (column === 0) return { ...bad, line: number };
    const before = bytes.utf8Slice(start, end).slice(0, column - 1);
    const lineStart = before.lastIndexOf("\n") + 1;
    if (lineStart > 0) {
      return { ...bad, line: number + before.split("\n").length - 1, column: column - lineStart };
    }
    return { ...bad, line: number, column: indent < 0 ? 0 : indent + column };
  }
}
