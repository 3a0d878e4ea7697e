/**
 * A list that one connection alone appends to, from its scripts and with plain commands: `token action result`. It shows
 * which of them took effect, with what result, and in which order.
 */
import assert from "node:assert/strict";
import { type Answer, isKnown, isRefused } from "../../cluster/client.js";

export interface JournalEntry {
  readonly number: number;
  readonly action: string;
  readonly result: string;
}

function parseEntry(line: string): JournalEntry {
  const [token, action, result] = line.split(" ");
  return { number: Number(token.split(".")[1]), action, result };
}

export class Journal {
  readonly key: string;
  readonly #name: string;
  #sent = 0;
  /** Results, by number. */
  readonly #acknowledged = new Map<number, string>();
  readonly #refused = new Set<number>();
  readonly #seen = new Set<string>();
  #lastAcknowledged = 0;

  constructor(prefix: string, name: string) {
    this.key = `${prefix}journal:${name}`;
    this.#name = name;
  }

  /** The number of the last write that was sent. */
  get sent(): number {
    return this.#sent;
  }

  /** For the next write. */
  newToken(): string {
    this.#sent += 1;
    return `${this.#name}.${this.#sent}`;
  }

  /** Answers come in the order of their commands. */
  onWritten(number: number, result: Answer): void {
    if (isRefused(result)) this.#refused.add(number);
    if (!isKnown(result)) return;
    this.#acknowledged.set(number, String(result));
    this.#lastAcknowledged = number;
  }

  /** What is wrong with the last entry, as a read saw it that was sent behind `sent` writes. */
  onRead(sent: number, line: string | null): string | undefined {
    if (line !== null) this.#seen.add(line);
    const number = line === null ? 0 : parseEntry(line).number;
    const text = `a read of ${this.key} that was sent behind write ${sent} ends with write ${number}`;
    if (number > sent) return text;
    return number < this.#lastAcknowledged ? `${text}, and ${this.#lastAcknowledged} was done` : undefined;
  }

  /** Holds the list as it is at the end against all answers. */
  check(lines: readonly string[]): JournalEntry[] {
    const entries = lines.map(parseEntry);
    const results = new Map<number, string>();
    let last = 0;
    for (const { number, result } of entries) {
      assert(!results.has(number), `${this.key}: write ${number} was applied twice`);
      assert(number > last, `${this.key}: write ${number} was applied after write ${last}`);
      assert(!this.#refused.has(number), `${this.key}: write ${number} was refused, and applied`);
      results.set(number, result);
      last = number;
    }
    for (const [number, result] of this.#acknowledged) {
      const applied = results.get(number) ?? "is lost";
      assert(applied === result, `${this.key}: write ${number} answered ${result}, and ${applied}`);
    }
    for (const line of this.#seen) assert(lines.includes(line), `${this.key}: ${line} was read, and is lost`);
    return entries;
  }
}
