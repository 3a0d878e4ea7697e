/**
 * Some collections of a partition as they are now, for a reader that takes many turns. Their records are copied, and so are the
 * pages that go meanwhile. Any other page lasts until the turn ends, as always.
 */
import type { Pages } from "../../collections/editable-tree.js";
import { LargePages } from "../../collections/large-pages.js";
import { copyOfSpan, type NodeBytes } from "../../collections/node.js";
import { StagedView, type StagingTerms } from "../../commands/transactions/staged-view.js";
import { baseToThrowAway, NO_PAGE_WRITES, neverApplied } from "../../commands/transactions/thrown-away.js";
import type { Collections, Entry, KeyValueView, WeighedView } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import type { StoreView } from "./store-view.js";

export class MomentView implements WeighedView {
  readonly collections: Collections;
  /** Nothing is read any more. */
  readonly close: () => void;
  readonly #terms: StagingTerms;
  readonly #pages: Pages;
  readonly #entries = new Map<Key, Entry | undefined>();

  /** `onEnding`: the pages are about to be lost. What is wanted of them must be read before it returns. */
  constructor(view: StoreView, keys: readonly Key[], onEnding: () => void) {
    for (const key of keys) {
      const entry = view.get(key);
      this.#entries.set(key, entry && { ...entry, ...copyOfSpan(entry) });
    }
    const copies = view.pages.copyPresent(onEnding);
    const read = (page: number): NodeBytes => copies.pages.get(page) ?? view.pages.read(page);
    const pages: Pages = { read, peek: read, newPage: neverApplied, ...NO_PAGE_WRITES };
    this.collections = { pagesOf: () => pages, put: neverApplied, rename: neverApplied };
    this.close = copies.close;
    this.#terms = { nowMs: view.nowMs, valueBytesMax: view.valueBytesMax };
    this.#pages = pages;
  }

  get(key: Key): Entry | undefined {
    return this.#entries.get(key);
  }

  /** For steps that keep pages for the next: each is copied as it is read. */
  lasting(): KeyValueView {
    const copies = new LargePages({ read: (page) => copyOfSpan(this.#pages.read(page)) });
    const reader = { read: (page: number) => copies.read(page), newPage: neverApplied };
    return new StagedView(
      this.#terms,
      baseToThrowAway(
        (key) => this.get(key),
        () => reader,
      ),
    );
  }
}
