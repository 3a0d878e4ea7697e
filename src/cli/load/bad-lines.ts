/**
 * Says which lines were no records: the first ones in full, the others by number, so that a wrong file does not flood
 * the terminal.
 */
import type { BadLine } from "./formats/records.js";
import { NOT_UTF8 } from "./formats/text-lines.js";
import { quoteKey } from "./quote-key.js";

const LINES_SHOWN = 20;
const ENCODING_CURE =
  "minikey: a text in another encoding is read when it is named, as --encoding windows-1252";

export class BadLines {
  readonly #name: string;
  readonly #print: (line: string) => void;
  #count = 0;
  /** Without those that are counted by kind. */
  #named = 0;
  readonly #leftOut = new Map<string, number>();
  #isOtherEncoding = false;

  constructor(name: string, print: (line: string) => void) {
    this.#name = name;
    this.#print = print;
  }

  get count(): number {
    return this.#count;
  }

  /** Column 0: the whole line is meant. */
  report({ line, column, reason, leftOut, key }: BadLine): void {
    this.#count += 1;
    if (leftOut !== undefined) {
      this.#leftOut.set(leftOut, (this.#leftOut.get(leftOut) ?? 0) + 1);
      return;
    }
    this.#named += 1;
    this.#isOtherEncoding ||= reason === NOT_UTF8;
    if (this.#named > LINES_SHOWN) return;
    const place = `${this.#name}:${line}${column === 0 ? "" : `:${column}`}`;
    this.#print(key === undefined ? `${place}: ${reason}` : `${place}: ${quoteKey(key)}: ${reason}`);
  }

  /** Says how many were not shown, and what may help. */
  summarize(): void {
    const hidden = this.#named - LINES_SHOWN;
    if (hidden > 0) this.#print(`… and ${hidden} more bad line${hidden === 1 ? "" : "s"}`);
    if (this.#leftOut.size > 0) {
      const kinds = [...this.#leftOut].map(([kind, count]) => `${kind} (${count.toLocaleString("en")})`);
      this.#print(`left out, as there is nothing like it here: ${kinds.join(", ")}`);
    }
    if (this.#isOtherEncoding) this.#print(ENCODING_CURE);
  }
}
