/** Preloads the keys of the next few items of a replica's queue side by side, while they wait in their order (docs/adr/0053). */
import type { GroupId } from "../../core/ids.js";
import type { Preload, Preloader } from "../../ports/preloader.js";

/** What is loaded much sooner may be gone again. */
const ITEMS_AHEAD = 16;

export interface PreloadWindowParts<Item> {
  readonly preloader: Preloader | undefined;
  readonly group: GroupId;
  /** Its end is told to whoever waits for the window. */
  begin(item: Item, preloader: Preloader): Preload;
}

export class PreloadWindow<Item extends object> {
  readonly #parts: PreloadWindowParts<Item>;
  readonly #preloads = new WeakMap<Item, Preload>();

  constructor(parts: PreloadWindowParts<Item>) {
    this.#parts = parts;
  }

  /** Whether the item at `head` is to wait for its preload. */
  mustWait(items: readonly (Item | undefined)[], head: number): boolean {
    const { preloader, group } = this.#parts;
    if (preloader?.isCold !== true || !preloader.holds(group)) return false;
    return !this.#isFirstLoaded(items.slice(head, head + ITEMS_AHEAD), preloader);
  }

  #isFirstLoaded(items: readonly (Item | undefined)[], preloader: Preloader): boolean {
    const [first] = items.map((item) => item && (this.#preloads.get(item) ?? this.#begin(item, preloader)));
    return first?.isDone !== false;
  }

  #begin(item: Item, preloader: Preloader): Preload {
    const preload = this.#parts.begin(item, preloader);
    this.#preloads.set(item, preload);
    return preload;
  }
}
