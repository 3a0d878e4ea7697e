/**
 * A change to a large collection that is worked out on one node and made in a partition later: the pages that are new, and
 * those that go. It holds for the version of the collection that it was made from, in the partition that it was read from.
 *
 * Only the partition can number pages. Until then new ones count from `FIRST_NEW_PAGE`, which no partition reaches.
 */
import { assert } from "../core/assert.js";
import { type Bytes, pooledCopy } from "../core/bytes.js";
import type { Pages } from "./editable-tree.js";
import { Cursor, isLeaf, LEVEL_BYTES, type NodeBytes, pageAt, setPageAt, spanOf } from "./node.js";
import { childPages, rootsOf } from "./record.js";
import type { PageReader } from "./tree.js";

export const FIRST_NEW_PAGE = 2 ** 47;

export interface PagePatch {
  readonly record: Bytes;
  /** Page `FIRST_NEW_PAGE + i` at `i`, each behind those that it leads to. */
  readonly pages: readonly Bytes[];
  /** To go alone, and with all below them. */
  readonly dropped: readonly number[];
  readonly droppedTrees: readonly number[];
}

/** The pages of one collection: those of its partition as far as they are asked for, and new ones. */
export class DraftPages implements Pages {
  readonly #partition: PageReader;
  /** Both kinds. */
  readonly #pages = new Map<number, NodeBytes>();
  readonly #total: { sizeBytes: number };
  #made = 0;

  /** `partition`: what it gives must never change. `total`: where the new pages are counted. */
  constructor(partition: PageReader, total: { sizeBytes: number }) {
    this.#partition = partition;
    this.#total = total;
  }

  newPage(): number {
    this.#made += 1;
    return FIRST_NEW_PAGE + this.#made;
  }

  read(page: number): NodeBytes {
    const known = this.#pages.get(page);
    if (known !== undefined) return known;
    assert(page < FIRST_NEW_PAGE, "new page % is missing", page);
    const node = this.#partition.read(page);
    this.#pages.set(page, node);
    return node;
  }

  peek(page: number): NodeBytes {
    return this.read(page);
  }

  write(page: number, node: NodeBytes): void {
    this.#total.sizeBytes += node.end - node.start;
    this.#pages.set(page, node);
  }

  /** Which of the partition's pages go is found out at the end, by what is left. */
  drop(page: number): void {
    const node = page < FIRST_NEW_PAGE ? undefined : this.#pages.get(page);
    if (node === undefined) return;
    this.#total.sizeBytes -= node.end - node.start;
    this.#pages.delete(page);
  }

  dropTree(page: number): void {
    this.drop(page);
  }

  /**
   * From the record in the partition, if that was read, to one that was made here. `isWhole`: they have no page in common, and
   * the patch is for a key that is not there.
   */
  patch(before: NodeBytes | undefined, after: NodeBytes): { patch: PagePatch; isWhole: boolean } {
    const kept = new Set<number>();
    const pages: Bytes[] = [];
    const collect = (page: number): number => {
      if (page < FIRST_NEW_PAGE) {
        kept.add(page);
        return page;
      }
      const bytes = renumbered(this.read(page), collect);
      return FIRST_NEW_PAGE + pages.push(bytes) - 1;
    };
    const record = renumbered(after, collect);
    if (kept.size === 0) return { patch: { record, pages, dropped: [], droppedTrees: [] }, isWhole: true };
    assert(before !== undefined, "pages are found by the record");
    return { patch: { record, pages, ...this.#allBut(kept, before) }, isWhole: false };
  }

  /** Below a page that was never read nothing can have been kept: nobody here knows what is there. */
  #allBut(kept: ReadonlySet<number>, record: NodeBytes): Pick<PagePatch, "dropped" | "droppedTrees"> {
    const dropped: number[] = [];
    const droppedTrees: number[] = [];
    const dropBelow = (node: NodeBytes): void => {
      for (const page of childPages(node)) {
        if (kept.has(page)) continue;
        const child = this.#pages.get(page);
        (child === undefined ? droppedTrees : dropped).push(page);
        if (child !== undefined) dropBelow(child);
      }
    };
    for (const root of rootsOf(record)) dropBelow(root);
    return { dropped, droppedTrees };
  }
}

/** Writes the new pages under numbers of their own, and returns the record that leads to them. Drops nothing. */
export function writePatch(patch: PagePatch, target: Pick<Pages, "newPage" | "write">): NodeBytes {
  const numbers: number[] = [];
  const numberOf = (page: number): number => (page < FIRST_NEW_PAGE ? page : numbers[page - FIRST_NEW_PAGE]);
  for (const bytes of patch.pages) {
    const node = spanOf(bytes);
    const page = target.newPage();
    target.write(page, isLeaf(node) ? node : spanOf(renumbered(node, numberOf)));
    numbers.push(page);
  }
  return spanOf(renumbered(spanOf(patch.record), numberOf));
}

/** A copy of a node, or of a record, that leads to other pages. */
function renumbered({ bytes, start, end }: NodeBytes, numberOf: (page: number) => number): Bytes {
  const copy = pooledCopy(bytes, start, end);
  const cursor = new Cursor();
  for (const node of rootsOf(spanOf(copy))) {
    if (isLeaf(node)) continue;
    for (let at = node.start + LEVEL_BYTES; at < node.end; at = cursor.next) {
      cursor.readChild(copy, at);
      const page = pageAt(copy, at);
      const number = numberOf(page);
      if (number !== page) setPageAt(copy, at, number);
    }
  }
  return copy;
}
