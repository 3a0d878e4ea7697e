/** The commands for which a node's clients hold later calls back. The node must not stop before it has seen those calls. */
export class Holds {
  /** No client takes a new call. */
  isStopping = false;
  readonly #open = new Set<Promise<void>>();

  /** `answered` never rejects. When it resolves, the calls behind the command have begun, or wait for the next such one. */
  add(answered: Promise<void>): void {
    const over = answered.then(() => void this.#open.delete(over));
    this.#open.add(over);
  }

  /** Resolves when no call is held back. */
  async stop(): Promise<void> {
    this.isStopping = true;
    while (this.#open.size > 0) await Promise.all(this.#open);
  }
}
