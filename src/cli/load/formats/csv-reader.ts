/**
 * Rows of CSV as records: the header names the columns, one of them is the key, and a row is a document of all its
 * cells, as texts. Two columns called key and value are what their names say, and the value is stored as bytes.
 */
import { RECORD_JSON, RECORD_STRING } from "../../../codec/record-batch.js";
import { EMPTY_BYTES, utf8ToBytes } from "../../../core/bytes.js";
import { CsvRows, type Delimiter } from "./csv-rows.js";
import type { RecordReader } from "./reader.js";
import { type BadLine, keyProblem, type LoadRecord, recordOf } from "./records.js";

export interface CsvLayout {
  readonly delimiter: Delimiter;
  /** The line of the header. */
  readonly headerLine: number;
  readonly columns: readonly string[];
  /** The column that is the key. */
  readonly key: string;
  /** Columns whose cells are numbers. */
  readonly numbers: readonly string[];
  /** A blank follows each delimiter, and is no part of the cell. */
  readonly isSpaced: boolean;
}

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

export class CsvReader implements RecordReader {
  record: LoadRecord = recordOf(0, EMPTY_BYTES, RECORD_STRING, EMPTY_BYTES);
  bad: BadLine = { line: 0, column: 0, reason: "" };
  readonly #rows: CsvRows;
  readonly #layout: CsvLayout;
  readonly #keyAt: number;
  readonly #valueAt: number;
  /** Of each column, what stands before its cell in the document. */
  readonly #heads: readonly string[];
  readonly #isNumber: readonly boolean[];

  constructor(layout: CsvLayout) {
    const { columns, numbers } = layout;
    this.#layout = layout;
    this.#rows = new CsvRows(layout.delimiter, layout.isSpaced);
    this.#keyAt = columns.indexOf(layout.key);
    const isPair =
      columns.length === 2 &&
      columns
        .map((name) => name.toLowerCase())
        .toSorted()
        .join() === "key,value";
    this.#valueAt = isPair ? 1 - this.#keyAt : -1;
    this.#heads = columns.map((name, i) => `${i === 0 ? "{" : ","}${JSON.stringify(name)}:`);
    this.#isNumber = columns.map((name) => numbers.includes(name));
  }

  get line(): number {
    return this.#rows.line;
  }

  hides(line: number): boolean {
    return this.#rows.hides(line);
  }

  push(chunk: Uint8Array): void {
    this.#rows.push(chunk);
  }

  finish(): void {
    this.#rows.finish();
  }

  next(): boolean {
    while (this.#rows.next()) if (this.#rows.line > this.#layout.headerLine) return true;
    return false;
  }

  read(): "record" | "blank" | "bad" {
    const { cells, problem } = this.#rows;
    if (problem !== undefined) return this.#refuse(problem);
    // Spreadsheets write empty rows with their delimiters.
    if (cells.every((cell) => cell.trim() === "")) return "blank";
    const { columns } = this.#layout;
    const isTooWide = cells.slice(columns.length).some((cell) => cell.trim() !== "");
    if (isTooWide || cells.length < columns.length) {
      return this.#refuse(`${cells.length} cells, and the header has ${columns.length}`);
    }
    const key = utf8ToBytes(cells[this.#keyAt]);
    const trouble = keyProblem(key.length);
    if (trouble !== undefined) return this.#refuse(trouble);
    if (this.#valueAt >= 0) {
      this.record = recordOf(this.line, key, RECORD_STRING, utf8ToBytes(cells[this.#valueAt]));
      return "record";
    }
    const document = this.#documentOf(cells);
    if (document === undefined) return "bad";
    this.record = recordOf(this.line, key, RECORD_JSON, utf8ToBytes(document));
    return "record";
  }

  #documentOf(cells: readonly string[]): string | undefined {
    let text = "";
    for (const [i, head] of this.#heads.entries()) {
      const cell = cells[i];
      const isNumber = this.#isNumber[i];
      if (isNumber && !JSON_NUMBER.test(cell.trim())) {
        // An empty cell is no number, and no mistake either.
        if (cell.trim() !== "") {
          this.#refuse(`${this.#layout.columns[i]}: ${JSON.stringify(cell)} is no number as JSON has it`);
          return undefined;
        }
        text += `${head}null`;
      } else text += head + (isNumber ? cell.trim() : JSON.stringify(cell));
    }
    return `${text}}`;
  }

  #refuse(reason: string): "bad" {
    this.bad = { line: this.line, column: 0, reason };
    return "bad";
  }
}
