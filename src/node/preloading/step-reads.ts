/**
 * The records that one kind of background step reads. While the store is cold they are preloaded, and the step reads no others
 * (docs/adr/0053). Their sizes are not known before: so it begins with few, and goes by how many have filled the last step.
 */

import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { type AdmittedReads } from "../../eventual/reconcile.js";
import type { BackgroundOwner, Preload, Preloader } from "../../ports/preloader.js";

const FIRST_KEYS = 16;
const KEYS_MAX = 256;

export interface StepStore {
  readonly group: GroupId;
  readonly preloader?: Preloader | undefined;
}

export class StepReads implements AdmittedReads {
  readonly #store: StepStore;
  readonly #owner: BackgroundOwner;
  readonly #again: () => void;
  #keysMax = FIRST_KEYS;
  #loading: { readonly first: Key | undefined; readonly preload: Preload } | undefined;

  /** `again`: has the step run once more, later. */
  constructor(store: StepStore, owner: BackgroundOwner, again: () => void) {
    this.#store = store;
    this.#owner = owner;
    this.#again = again;
  }

  get isLoading(): boolean {
    return this.#loading?.preload.isDone === false;
  }

  admit(wanted: number, nextKeys: (countMax: number) => readonly Key[]): number {
    if (this.isLoading) return 0;
    const loaded = this.#loading;
    this.#loading = undefined;
    const store = this.#store;
    if (store.preloader?.isCold !== true || !store.preloader.holds(store.group)) return wanted;
    const countMax = Math.min(wanted, this.#keysMax);
    const keys = nextKeys(countMax).map((key) => ({ group: store.group, key }));
    const first = keys.at(0)?.key;
    // What was loaded is not asked for again: a slow disk would never have all of it at once.
    if (first !== loaded?.first) {
      const preload = store.preloader.preload(keys, this.#owner, this.#again);
      if (!preload.isDone) this.#loading = { first, preload };
    }
    if (this.#loading !== undefined) return 0;
    if (keys.length === this.#keysMax) this.#keysMax = Math.min(2 * countMax, KEYS_MAX);
    return countMax;
  }

  noteFull(count: number): void {
    this.#keysMax = Math.min(Math.max(count, 1), KEYS_MAX);
  }
}
