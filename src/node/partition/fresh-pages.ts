/**
 * The latest pages, held back while commands on one collection follow each other, as on a queue. Each replaces pages of the one
 * before: those never reach the store.
 *
 * Invariants:
 * - Between two batches none is held back, so that checkpoints and snapshots have them all.
 * - Between two commands only these pages refer to lent memory: the store copies, a reply is retained before its command ends,
 *   and a read outside a command moves its page out.
 */
import { copyOfSpan, type NodeBytes } from "../../collections/node.js";
import { allocUnsafeBytes, type Bytes } from "../../core/bytes.js";
import { LentMemory } from "./lent-memory.js";

/** Enough for what one command makes in two high trees. */
const PAGES_MAX = 16;

export class FreshPages {
  readonly #store: (page: number, node: NodeBytes) => void;
  /** The oldest first. */
  readonly #pages: number[] = [];
  readonly #nodes: NodeBytes[] = [];
  #isHolding = false;
  #isInCommand = false;
  #memory: LentMemory | undefined;

  constructor(store: (page: number, node: NodeBytes) => void) {
    this.#store = store;
  }

  get isHolding(): boolean {
    return this.#isHolding;
  }

  /** `isFollowed`: by one on the same key. */
  beginCommand(isFollowed: boolean): void {
    this.#isInCommand = true;
    this.#isHolding ||= isFollowed;
  }

  endCommand(isFollowed: boolean): void {
    this.#isInCommand = false;
    if (!isFollowed) this.release();
    else if (this.#memory?.isScarce === true) this.#giveMemoryBack();
  }

  /** As `Pages` has it. */
  readonly allocate = (sizeBytes: number): Bytes => {
    if (!this.#isInCommand) return allocUnsafeBytes(sizeBytes);
    this.#memory ??= LentMemory.borrow();
    return this.#memory.allocate(sizeBytes);
  };

  /** Stores what is held back, and from now on each page at once. */
  release(): void {
    this.#isHolding = false;
    while (this.#pages.length > 0) this.#storeOldest();
    this.#giveMemoryBack();
  }

  #giveMemoryBack(): void {
    for (let i = 0; i < this.#nodes.length; i += 1) this.#moveOut(i);
    this.#memory?.giveBack();
    this.#memory = undefined;
  }

  has(page: number): boolean {
    return this.#pages.includes(page);
  }

  get(page: number): NodeBytes | undefined {
    const at = this.#pages.indexOf(page);
    if (at < 0) return undefined;
    return this.#isInCommand ? this.#nodes[at] : this.#moveOut(at);
  }

  /** Of lent memory, if the page lies there. */
  #moveOut(at: number): NodeBytes {
    if (this.#memory?.has(this.#nodes[at].bytes) === true) this.#nodes[at] = copyOfSpan(this.#nodes[at]);
    return this.#nodes[at];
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
