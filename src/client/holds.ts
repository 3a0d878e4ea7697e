/** What the clients of a node in the program's own thread share: whether it takes calls, and what its stop waits for. */
import { MinikeyError } from "../core/errors.js";
import { nodeStopping } from "../node/protocol/refusal.js";

/** The commands for which a node's clients hold later calls back. The node must not stop before it has seen those calls. */
export class Holds {
  /** What calls reject with once the node cannot go on. */
  failure: MinikeyError | undefined;
  #isStopping = false;
  readonly #open = new Set<Promise<void>>();

  /** Why no client takes a new call. */
  get refusal(): MinikeyError | undefined {
    return this.failure ?? (this.#isStopping ? nodeStopping() : undefined);
  }

  /** `answered` never rejects. When it resolves, the calls behind the command have begun, or wait for the next such one. */
  add(answered: Promise<void>): void {
    const over = answered.then(() => void this.#open.delete(over));
    this.#open.add(over);
  }

  fail(cause: unknown): void {
    const code = cause instanceof MinikeyError ? cause.code : "INTERNAL";
    const message = cause instanceof Error ? cause.message : String(cause);
    this.failure = new MinikeyError(code, message, { outcome: "not-applied", cause });
  }

  /** Resolves when no call is held back. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    while (this.#open.size > 0) await Promise.all(this.#open);
  }
}
