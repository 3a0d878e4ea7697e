/** Pages of collections in a map, which notices a page that is dropped twice, or read after it was dropped. */
import assert from "node:assert/strict";
import type { Pages } from "../../src/collections/editable-tree.js";
import { Cursor, isLeaf, LEVEL_BYTES, type NodeBytes, pageAt, spanOf } from "../../src/collections/node.js";
import { type Bytes, copyBytes } from "../../src/core/bytes.js";

export class MemoryPages implements Pages {
  /** For those who still read an earlier root. */
  keepsDropped = false;
  readonly #pages = new Map<number, NodeBytes>();
  /** How often a page was asked for. */
  reads = 0;
  #made = 0;
  readonly #lent: Bytes[] = [];

  newPage(): number {
    this.#made += 1;
    return this.#made;
  }

  write(page: number, { bytes, start, end }: NodeBytes): void {
    this.#onChange();
    assert.ok(!this.#pages.has(page), `page ${page} is written twice`);
    this.#pages.set(page, { bytes: copyBytes(bytes, start, end), start: 0, end: end - start });
  }

  read(page: number): NodeBytes {
    this.reads += 1;
    const node = this.#pages.get(page);
    assert.ok(node !== undefined, `page ${page} is not there`);
    return node;
  }

  /** What it lends is overwritten by the next change, so that whoever keeps it is found out. */
  peek(page: number): NodeBytes {
    const { bytes } = this.read(page);
    const lent = copyBytes(bytes);
    this.#lent.push(lent);
    return spanOf(lent);
  }

  #onChange(): void {
    for (const bytes of this.#lent.splice(0)) bytes.fill(0xff);
  }

  drop(page: number): void {
    this.#onChange();
    if (this.keepsDropped) return;
    assert.ok(this.#pages.delete(page), `page ${page} is dropped, but not there`);
  }

  dropTree(page: number): void {
    for (const below of this.below(this.read(page))) this.drop(below);
    this.drop(page);
  }

  numbers(): number[] {
    return [...this.#pages.keys()].sort((a, b) => a - b);
  }

  /** All pages that a root leads to. */
  below(root: NodeBytes): number[] {
    if (isLeaf(root)) return [];
    const pages: number[] = [];
    const cursor = new Cursor();
    for (let at = root.start + LEVEL_BYTES; at < root.end; at = cursor.next) {
      cursor.readChild(root.bytes, at);
      const page = pageAt(root.bytes, at);
      pages.push(page, ...this.below(this.read(page)));
    }
    return pages.sort((a, b) => a - b);
  }
}
