/**
 * Copies of the inner pages that are read again and again: every read of a large collection passes some on its way to a
 * leaf. A page never changes, so a copy is right for as long as its number means the same page.
 *
 * A page is copied when it is read for the second time. One that the next write replaces costs no copy.
 */
import { IndexedNode } from "../../collections/children.js";
import { PAGE_BYTES_MAX } from "../../collections/editable-tree.js";
import { isLeaf, type NodeBytes } from "../../collections/node.js";

/** Some 16 MiB: enough for four sorted sets of a million short members. */
const PAGES_MAX = 8_192;

/** By page; undefined for one that was read once. */
type Copies = Map<number, NodeBytes | undefined>;

/** What the partitions of a node have together. When more pages are read than fit, all are forgotten. */
export class InnerPageRoom {
  /** Of the partitions that have any. */
  readonly #all = new Set<Copies>();
  #count = 0;

  add(copies: Copies, page: number): void {
    if (this.#count === PAGES_MAX) for (const each of this.#all) this.clear(each);
    copies.set(page, undefined);
    this.#all.add(copies);
    this.#count += 1;
  }

  remove(copies: Copies, page: number): void {
    if (!copies.delete(page)) return;
    this.#count -= 1;
    if (copies.size === 0) this.#all.delete(copies);
  }

  clear(copies: Copies): void {
    this.#count -= copies.size;
    this.#all.delete(copies);
    copies.clear();
  }
}

export class InnerPages {
  readonly #room: InnerPageRoom;
  readonly #copies: Copies = new Map();

  constructor(room: InnerPageRoom) {
    this.#room = room;
  }

  get(page: number): NodeBytes | undefined {
    return this.#copies.get(page);
  }

  /** The page was read from the store. */
  noteRead(page: number, node: NodeBytes): void {
    if (isLeaf(node) || node.end - node.start > PAGE_BYTES_MAX) return;
    if (this.#copies.has(page)) this.#copies.set(page, new IndexedNode(node));
    else this.#room.add(this.#copies, page);
  }

  forget(page: number): void {
    this.#room.remove(this.#copies, page);
  }

  clear(): void {
    this.#room.clear(this.#copies);
  }
}
