/** The commands that wait for a connection, in the order of their places: one that is sent again comes back to its own. */
import { Queue } from "../core/queue.js";
import type { Outgoing } from "./outgoing.js";

export class SendQueue {
  readonly #items = new Queue<Outgoing>();
  #lastPlace = Number.NEGATIVE_INFINITY;
  /** They are sorted when the first is asked for: thousands may come back at once. */
  #isSorted = true;

  get length(): number {
    return this.#items.length;
  }

  add(outgoing: Outgoing): void {
    if (outgoing.place >= this.#lastPlace || this.#items.length === 0) this.#lastPlace = outgoing.place;
    else this.#isSorted = false;
    this.#items.push(outgoing);
  }

  addAll(commands: readonly Outgoing[]): void {
    for (const outgoing of commands) this.add(outgoing);
  }

  peek(): Outgoing | undefined {
    this.#sort();
    return this.#items.peek();
  }

  shift(): void {
    this.#sort();
    this.#items.shift();
  }

  takeAll(): Outgoing[] {
    this.#sort();
    return this.#items.takeAll();
  }

  /** `visit` may answer them. Those that are answered go, with the values that they hold. */
  sweep(visit: (outgoing: Outgoing) => void): void {
    let hasAnswered = false;
    this.#items.forEach((outgoing) => {
      visit(outgoing);
      hasAnswered ||= outgoing.isAnswered;
    });
    if (hasAnswered) this.#items.prepend(this.#items.takeAll().filter(({ isAnswered }) => !isAnswered));
  }

  #sort(): void {
    if (this.#isSorted) return;
    this.#isSorted = true;
    this.#items.prepend(this.#items.takeAll().toSorted((a, b) => a.place - b.place));
  }
}
