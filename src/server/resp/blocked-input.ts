/**
 * What a client sends behind a command that waits, as `BLPOP` does. Only by reading all of it does the node learn that the
 * client has gone; else it would take an element for nobody.
 */
import type { ByteBudget } from "./parsing/byte-budget.js";

const MIB = 1024 * 1024;
/** Any client may have so much. */
const OWN_BYTES = MIB;
/** And more, up to this, while the node has room. */
const BYTES_MAX = 32 * MIB;
/** That room. */
export const BLOCKED_INPUT_BYTES_MAX = 128 * MIB;

export class BlockedInput {
  readonly #budget: ByteBudget;
  #takenBytes = 0;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
  }

  /** Whether the connection reads on with so much at hand. */
  tryKeep(sizeBytes: number): boolean {
    const lackingBytes = sizeBytes - OWN_BYTES - this.#takenBytes;
    if (lackingBytes <= 0) return true;
    if (sizeBytes > BYTES_MAX || !this.#budget.tryTake(lackingBytes)) return false;
    this.#takenBytes += lackingBytes;
    return true;
  }

  /** No more than that is at hand any more. */
  shrinkTo(sizeBytes: number): void {
    const keptBytes = Math.min(this.#takenBytes, Math.max(0, sizeBytes - OWN_BYTES));
    this.#budget.give(this.#takenBytes - keptBytes);
    this.#takenBytes = keptBytes;
  }
}
