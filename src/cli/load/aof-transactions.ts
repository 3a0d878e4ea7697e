/** Holds the commands of an append-only file back from `MULTI` to `EXEC`. Redis, too, leaves out a transaction that has no end. */
import type { Bytes } from "../../core/bytes.js";
import type { BadLine } from "./formats/records.js";

export interface LoggedCommand {
  /** In upper case. */
  readonly name: string;
  readonly words: readonly Bytes[];
  readonly database: number;
  readonly line: number;
}

/** They say what belongs together, and where: readers know the database. */
const MARKS: ReadonlySet<string> = new Set(["MULTI", "EXEC", "SELECT"]);
/** Of a larger transaction the commands are handed on as they come. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;
/** Of a word, beside its bytes. */
const WORD_BYTES = 100;

export const nameOf = (words: readonly Bytes[]): string => words[0].latin1Slice().toUpperCase();

export const isMark = (name: string): boolean => MARKS.has(name);

export class AofTransactions {
  readonly #onBad: (bad: BadLine) => void;
  #open: { readonly line: number; readonly held: LoggedCommand[]; sizeBytes: number } | undefined;

  constructor(onBad: (bad: BadLine) => void) {
    this.#onBad = onBad;
  }

  /** Of the `MULTI` whose commands are held back. */
  get openLine(): number | undefined {
    return this.#open?.line;
  }

  /** Returns those that are to be carried out now, without marks. */
  take(command: LoggedCommand): readonly LoggedCommand[] {
    const { name, words, line } = command;
    if (name === "EXEC") return this.#release();
    if (name === "MULTI") {
      this.end();
      this.#open = { line, held: [], sizeBytes: 0 };
    }
    if (isMark(name)) return [];
    if (this.#open === undefined) return [command];
    this.#open.held.push(command);
    for (const word of words) this.#open.sizeBytes += WORD_BYTES + word.length;
    return this.#open.sizeBytes > HELD_BYTES_MAX ? this.#release() : [];
  }

  /** No `EXEC` will come. */
  end(): void {
    const line = this.openLine;
    this.#open = undefined;
    if (line !== undefined)
      this.#onBad({ line, column: 0, reason: "this MULTI has no EXEC, and is left out" });
  }

  #release(): readonly LoggedCommand[] {
    const held = this.#open?.held ?? [];
    this.#open = undefined;
    return held;
  }
}
