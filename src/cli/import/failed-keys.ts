/** Says which keys were not copied: the first ones by name, and those of types that there are not by their number. */
import { quoteKey } from "../load/quote-key.js";
import type { LeftOut } from "./source.js";

const KEYS_SHOWN = 20;

export class FailedKeys {
  readonly #print: (line: string) => void;
  readonly #kinds = new Map<string, number>();
  #named = 0;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  get count(): number {
    return this.#named + [...this.#kinds.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Before everything is looked at once more. */
  clear(): void {
    this.#kinds.clear();
    this.#named = 0;
  }

  report({ key, kind, reason = "" }: LeftOut): void {
    if (kind !== undefined) {
      this.#kinds.set(kind, (this.#kinds.get(kind) ?? 0) + 1);
      return;
    }
    this.#named += 1;
    if (this.#named > KEYS_SHOWN) return;
    this.#print(`${quoteKey(key)}: ${reason}`);
  }

  summarize(): void {
    const hidden = this.#named - KEYS_SHOWN;
    if (hidden > 0) this.#print(`… and ${hidden} more key${hidden === 1 ? "" : "s"}`);
    if (this.#kinds.size === 0) return;
    const kinds = [...this.#kinds].map(([kind, count]) => `${kind} (${count.toLocaleString("en")})`);
    this.#print(`left out, as there is nothing like it here: ${kinds.join(", ")}`);
  }
}
