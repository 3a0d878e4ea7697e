/**
 * The sizes of the pages that were asked for last. Each pop from a queue asks for those of the same neighbours, which lie on disk.
 * A page never changes, so its size is right for as long as its number means the same page.
 */
import type { NodeBytes } from "../../collections/node.js";

const PLACES = 256;

export class PageSizes {
  readonly #peek: (page: number) => NodeBytes;
  /** By place; no page has the number 0. */
  readonly #pages = new Float64Array(PLACES);
  readonly #sizes = new Int32Array(PLACES);

  constructor(peek: (page: number) => NodeBytes) {
    this.#peek = peek;
  }

  of(page: number): number {
    const place = page % PLACES;
    if (this.#pages[place] !== page) {
      const { start, end } = this.#peek(page);
      this.#pages[place] = page;
      this.#sizes[place] = end - start;
    }
    return this.#sizes[place];
  }
}
