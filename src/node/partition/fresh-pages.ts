/**
 * The latest pages, held back while commands on one collection follow each other, as on a queue. Each replaces pages of the one
 * before: those never reach the store.
 *
 * Invariant: between two batches none is held back, so that checkpoints and snapshots have them all.
 */
import type { NodeBytes } from "../../collections/node.js";

/** Enough for what one command makes in two high trees. */
const PAGES_MAX = 16;

export class FreshPages {
  readonly #store: (page: number, node: NodeBytes) => void;
  /** The oldest first. */
  readonly #pages: number[] = [];
  readonly #nodes: NodeBytes[] = [];
  #isHolding = false;

  constructor(store: (page: number, node: NodeBytes) => void) {
    this.#store = store;
  }

  hold(): void {
    this.#isHolding = true;
  }

  /** Stores what is held back, and from now on each page at once. */
  release(): void {
    this.#isHolding = false;
    while (this.#pages.length > 0) this.#storeOldest();
  }

  get(page: number): NodeBytes | undefined {
    const at = this.#pages.indexOf(page);
    return at < 0 ? undefined : this.#nodes[at];
  }

  add(page: number, node: NodeBytes): void {
    if (!this.#isHolding) {
      this.#store(page, node);
      return;
    }
    if (this.#pages.length === PAGES_MAX) this.#storeOldest();
    this.#pages.push(page);
    this.#nodes.push(node);
  }

  /** Returns whether it was held back. */
  remove(page: number): boolean {
    const at = this.#pages.indexOf(page);
    if (at >= 0) this.#removeAt(at);
    return at >= 0;
  }

  clear(): void {
    this.#pages.length = 0;
    this.#nodes.length = 0;
  }

  #storeOldest(): void {
    this.#store(this.#pages[0], this.#nodes[0]);
    this.#removeAt(0);
  }

  /** `splice` would make an array. */
  #removeAt(at: number): void {
    for (let i = at + 1; i < this.#pages.length; i += 1) {
      this.#pages[i - 1] = this.#pages[i];
      this.#nodes[i - 1] = this.#nodes[i];
    }
    this.#pages.pop();
    this.#nodes.pop();
  }
}
