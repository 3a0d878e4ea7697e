/**
 * The latest pages, held back while commands on one collection follow each other, as on a queue. Each replaces pages of the one
 * before, or edits them here: what they were in between never reaches the store.
 *
 * Invariants:
 * - Between two batches none is held back, so that checkpoints and snapshots have them all.
 * - Between two commands only these pages refer to lent memory: the store copies, a reply is retained before its command ends,
 *   and a read outside a command moves its page out.
 * - A page is edited only in a copy that no reader outside a command has.
 */
import { type Allocate, EditNode } from "../../collections/edit-node.js";
import { copyOfSpan, LEVEL_BYTES, type NodeBytes } from "../../collections/node.js";
import { allocUnsafeBytes, type Bytes } from "../../core/bytes.js";
import { LentMemory } from "./lent-memory.js";

/** Enough for what one command makes in two high trees. */
const PAGES_MAX = 16;

/** The copy in which a page is edited. */
class OwnCopy extends EditNode {}

const ownCopyOf = ({ bytes, start, end }: NodeBytes, allocate: Allocate): OwnCopy =>
  new OwnCopy(bytes[start], bytes, start + LEVEL_BYTES, end, allocate);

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

  /** −1 for none. The newest are asked for most. */
  #placeOf(page: number): number {
    let at = this.#pages.length - 1;
    while (at >= 0 && this.#pages[at] !== page) at -= 1;
    return at;
  }

  get(page: number): NodeBytes | undefined {
    const at = this.#placeOf(page);
    if (at < 0) return undefined;
    return this.#isInCommand ? this.#nodes[at] : this.#moveOut(at);
  }

  /** Of memory that changes, if the page lies there. */
  #moveOut(at: number): NodeBytes {
    const node = this.#nodes[at];
    if (node instanceof OwnCopy || this.#memory?.has(node.bytes) === true) this.#nodes[at] = copyOfSpan(node);
    return this.#nodes[at];
  }

  /** Whether the page would be held back, and is not. */
  lacks(page: number): boolean {
    return this.#isHolding && this.#placeOf(page) < 0;
  }

  /** Holds a page back that the store is about to lose. */
  takeOver(page: number, node: NodeBytes): void {
    this.add(page, ownCopyOf(node, this.allocate));
  }

  /** As `OpenCollection.splicePage`; undefined for a page that is not held back. */
  splice(
    page: number,
    newNumber: number,
    from: number,
    to: number,
    sizeBytes: number,
  ): NodeBytes | undefined {
    const at = this.#placeOf(page);
    if (at < 0) return undefined;
    const held = this.#nodes[at];
    const node = held instanceof OwnCopy ? held : ownCopyOf(held, this.allocate);
    node.splice(from, to, sizeBytes);
    this.#pages[at] = newNumber;
    this.#nodes[at] = node;
    return node;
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
    const at = this.#placeOf(page);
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
