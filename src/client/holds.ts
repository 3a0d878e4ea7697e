/** The commands for which a node's clients hold later calls back. The node has not seen these, and must not stop before them. */
export class Holds {
  readonly #open = new Set<Promise<void>>();

  /** `answered` never rejects. When it resolves, the calls behind the command have begun, or wait for the next such one. */
  add(answered: Promise<void>): void {
    const over = answered.then(() => void this.#open.delete(over));
    this.#open.add(over);
  }

  /** Calls `run` when there are none: at once, as a rule. */
  async afterAll(run: () => Promise<void>): Promise<void> {
    while (this.#open.size > 0) await Promise.all(this.#open);
    await run();
  }
}
