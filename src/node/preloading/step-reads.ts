/**
 * The records that one kind of background step reads. While the store is cold they are preloaded, and the step reads no others
 * (docs/adr/0053). Their sizes and the disk's pace are not known before: so it begins with few, and goes by the last step.
 */

import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { type AdmittedReads } from "../../eventual/reconcile.js";
import { type Clock } from "../../ports/clock.js";
import { type BackgroundOwner, NOTHING_TO_PRELOAD, type Preloader } from "../../ports/preloader.js";

const FIRST_KEYS = 16;
/** However slow the disk: each step may cost a round trip. */
const TIMED_KEYS_MIN = 4;
const KEYS_MAX = 256;
/** About, of one step. A comparison is given up after some seconds of silence. */
const LOAD_MS = 200;

export interface Preloading {
  readonly preloader: Preloader;
  readonly clock: Pick<Clock, "monotonicMs">;
}

export interface StepStore {
  readonly group: GroupId;
  readonly preloading?: Preloading | undefined;
}

export class StepReads implements AdmittedReads {
  readonly #store: StepStore;
  readonly #owner: BackgroundOwner;
  readonly #again: () => void;
  #keysMax = FIRST_KEYS;
  /** Of the last load, until a step has taken it. */
  #keys: ReadonlySet<Key> | undefined;
  #preload = NOTHING_TO_PRELOAD;

  /** `again`: has the step run once more, later. */
  constructor(store: StepStore, owner: BackgroundOwner, again: () => void) {
    this.#store = store;
    this.#owner = owner;
    this.#again = again;
  }

  get isLoading(): boolean {
    return !this.#preload.isDone;
  }

  admit(wanted: number, nextKeys: (countMax: number) => readonly Key[]): number {
    if (this.isLoading) return 0;
    const loaded = this.#keys;
    this.#keys = undefined;
    const { group, preloading } = this.#store;
    if (preloading?.preloader.isCold !== true || !preloading.preloader.holds(group)) return wanted;
    const countMax = Math.min(wanted, Math.max(this.#keysMax, loaded?.size ?? 0));
    // They may be others by now.
    const keys = nextKeys(countMax);
    const lacking = keys.findIndex((key) => loaded?.has(key) !== true);
    if (lacking !== 0) return lacking < 0 ? countMax : lacking;
    const loadsMax = Math.min(wanted, this.#keysMax);
    this.#load(keys.slice(0, loadsMax), preloading);
    return this.isLoading ? 0 : loadsMax;
  }

  noteFull(count: number): void {
    this.#keysMax = Math.min(Math.max(count, 1), this.#keysMax);
  }

  #load(keys: readonly Key[], { preloader, clock }: Preloading): void {
    const { group } = this.#store;
    const beganMs = clock.monotonicMs();
    this.#preload = preloader.preload(
      keys.map((key) => ({ group, key })),
      this.#owner,
      () => {
        this.#keys = new Set(keys);
        this.#noteLoaded(keys.length, clock.monotonicMs() - beganMs);
        this.#again();
      },
    );
    if (!this.isLoading) this.#noteLoaded(keys.length, 0);
  }

  #noteLoaded(count: number, tookMs: number): void {
    const inTime = Math.max(Math.ceil((count * LOAD_MS) / Math.max(tookMs, 1)), TIMED_KEYS_MIN);
    this.#keysMax = Math.min(Math.max(this.#keysMax, 2 * count), inTime, KEYS_MAX);
  }
}
