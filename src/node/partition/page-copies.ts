/** Copies of the pages that go from a partition while somebody reads its collections as they were (store-pages.ts). */
import type { NodeBytes } from "../../collections/node.js";

/** Beyond it the reader may miss a page. The pages may be of any collection. */
const SIZE_BYTES_MAX = 64 * 1024 * 1024;

export class PageCopies {
  readonly pages = new Map<number, NodeBytes>();
  /** It gets no more. */
  readonly close: () => void;
  /** Is called before the reader may miss a page. Without it the reader finds that out, and begins again. */
  onEnding: (() => void) | undefined = undefined;
  readonly #partition: { readonly made: number };
  #last = Number.POSITIVE_INFINITY;
  #sizeBytes = 0;

  constructor(partition: { readonly made: number }, close: () => void) {
    this.#partition = partition;
    this.close = close;
  }

  /** The reader has its records: they lead to no page that is made from now on. */
  limitToPresent(): void {
    this.#last = this.#partition.made;
  }

  wants(page: number): boolean {
    return page <= this.#last && this.#sizeBytes < SIZE_BYTES_MAX;
  }

  add(page: number, node: NodeBytes): void {
    this.pages.set(page, node);
    this.#sizeBytes += node.end - node.start;
    if (this.#sizeBytes >= SIZE_BYTES_MAX) this.onEnding?.();
  }
}
