/**
 * What was found out about the pages that were asked about last. Commands on a queue ask about the same ones, which lie on disk.
 * A page never changes, nor do those below it, so a fact is right for as long as the number means the same page.
 */

const PLACES = 256;

export class PageFacts<Fact> {
  readonly #find: (page: number) => Fact;
  /** By place; no page has the number 0. */
  readonly #pages = new Float64Array(PLACES);
  readonly #facts = Array.from<Fact>({ length: PLACES });

  constructor(find: (page: number) => Fact) {
    this.#find = find;
  }

  of(page: number): Fact {
    const place = page % PLACES;
    if (this.#pages[place] !== page) {
      this.#facts[place] = this.#find(page);
      this.#pages[place] = page;
    }
    return this.#facts[place];
  }
}
