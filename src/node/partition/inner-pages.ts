/**
 * Copies of the inner pages that are read again and again: every read of a large collection passes some on its way to a
 * leaf. A page never changes, so a copy is right for as long as its number means the same page.
 *
 * A page is copied when it is read for the second time. One that the next write replaces costs no copy.
 */
import { PAGE_BYTES_MAX } from "../../collections/editable-tree.js";
import { isLeaf, type NodeBytes, spanOf } from "../../collections/node.js";
import { copyBytes } from "../../core/bytes.js";

/** Some 3 MiB in all: enough for a sorted set of a million short members. When there are more, all are forgotten. */
const PAGES_MAX = 2_048;

export class InnerPages {
  /** Undefined for one that was read once. */
  readonly #copies = new Map<number, NodeBytes | undefined>();

  get(page: number): NodeBytes | undefined {
    return this.#copies.get(page);
  }

  /** The page was read from the store. */
  noteRead(page: number, node: NodeBytes): void {
    const { bytes, start, end } = node;
    if (isLeaf(node) || end - start > PAGE_BYTES_MAX) return;
    const isAgain = this.#copies.has(page);
    if (!isAgain && this.#copies.size === PAGES_MAX) this.clear();
    this.#copies.set(page, isAgain ? spanOf(copyBytes(bytes, start, end)) : undefined);
  }

  forget(page: number): void {
    this.#copies.delete(page);
  }

  clear(): void {
    this.#copies.clear();
  }
}
