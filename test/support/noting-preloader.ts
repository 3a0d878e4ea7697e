/** A store that lacks every key, and notes those that are read without ever having been loaded. */
import {
  type GroupKey,
  NOTHING_TO_PRELOAD,
  type Preload,
  type Preloader,
  type PreloadOwner,
} from "../../src/ports/preloader.js";

/** Calls `end` when so many keys are to count as loaded. */
type Disk = (count: number, end: () => void) => void;

export class NotingPreloader implements Preloader {
  isCold = false;
  readonly loads: { readonly owner: PreloadOwner; readonly keys: readonly string[] }[] = [];
  readonly missed: string[] = [];
  readonly holds = () => true;
  readonly lacks = () => true;
  readonly #loaded = new Set<string>();
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  preload(asked: readonly GroupKey[], owner: PreloadOwner, onDone: () => void): Preload {
    if (asked.length === 0) return NOTHING_TO_PRELOAD;
    const keys = asked.map(({ key }) => key);
    const preload = { isDone: false };
    this.#disk(keys.length, () => {
      this.loads.push({ owner, keys });
      for (const key of keys) this.#loaded.add(key);
      preload.isDone = true;
      onDone();
    });
    return preload;
  }

  noteRead(key: string): void {
    if (this.isCold && !this.#loaded.has(key)) this.missed.push(key);
  }
}
