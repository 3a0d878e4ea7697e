/** Preloads the keys of the next few items of a replica's queue side by side, while they wait in their order (docs/adr/0053). */
import type { GroupId } from "../../core/ids.js";
import type { Preload, Preloader, WantedKey } from "../../ports/preloader.js";

/** What is loaded much sooner may be gone again. */
const ITEMS_AHEAD = 16;

export interface PreloadWindowParts<Item> {
  readonly preloader: Preloader | undefined;
  readonly group: GroupId;
  keysOf(item: Item): readonly WantedKey[];
  /** Of some item. */
  readonly onLoaded: () => void;
}

export class PreloadWindow<Item extends object> {
  readonly #parts: PreloadWindowParts<Item>;
  readonly #preloads = new WeakMap<Item, Preload>();

  constructor(parts: PreloadWindowParts<Item>) {
    this.#parts = parts;
  }

  /** Whether the item at `head` is to wait for `onLoaded`. */
  mustWait(items: readonly (Item | undefined)[], head: number): boolean {
    const { preloader } = this.#parts;
    return (
      preloader?.isCold === true && !this.#isFirstLoaded(items.slice(head, head + ITEMS_AHEAD), preloader)
    );
  }

  #isFirstLoaded(items: readonly (Item | undefined)[], preloader: Preloader): boolean {
    const [first] = items.map((item) => item && (this.#preloads.get(item) ?? this.#begin(item, preloader)));
    return first?.isDone !== false;
  }

  #begin(item: Item, preloader: Preloader): Preload {
    const { group, onLoaded } = this.#parts;
    const keys = this.#parts
      .keysOf(item)
      .map(({ key, isHeadEnough = false }) => ({ group, key, isHeadEnough }));
    const preload = preloader.preload(keys, group, onLoaded);
    this.#preloads.set(item, preload);
    return preload;
  }
}
