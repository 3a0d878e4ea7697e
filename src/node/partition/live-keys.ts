/**
 * Lists a partition's keys without reading their values, which may have megabytes and lie on disk. A record says when it expires;
 * but so does the `expiry` table, and few of its keys are due at any time.
 */
import type { KeyRange } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import { dueKeys } from "./expiry-table.js";
import { readExpiry } from "./record.js";

/** With more, each short page would pay for all of them: the records are read instead. */
export const DUE_KEYS_MAX = 128;

export class LiveKeys {
  readonly #store: Pick<GroupStore, "isEmpty" | "peek" | "range">;
  /** Of the last walk: `RANDOMKEY` takes hundreds at one time. */
  #due: { readonly atMs: number; readonly keys: ReadonlySet<Key> } | undefined;

  constructor(store: Pick<GroupStore, "isEmpty" | "peek" | "range">) {
    this.#store = store;
  }

  /** The `expiry` table may have got other lines. */
  onExpiriesChanged(): void {
    this.#due = undefined;
  }

  /** In order, without those whose time has come. */
  *at(nowMs: number, { after = "", prefix = "", budget }: KeyRange): IterableIterator<Key> {
    const due = this.#dueAt(nowMs);
    const keysOnly = due.size <= DUE_KEYS_MAX;
    const range = { start: after, exclusive: true, prefix, keysOnly, onDeleted: budget?.onDeleted };
    for (const [key, listed] of this.#store.range("data", range)) {
      const record = !keysOnly ? listed : due.has(key) ? this.#store.peek("data", key) : undefined;
      const expiresAtMs = record === undefined ? 0 : readExpiry(record);
      const isThere = expiresAtMs === 0 || expiresAtMs > nowMs;
      if (isThere) yield key;
      if (record !== undefined) budget?.noteRead(record.end - record.start);
      if (budget?.pass(key, isThere) === false) return;
    }
  }

  #dueAt(nowMs: number): ReadonlySet<Key> {
    if (this.#due?.atMs !== nowMs) {
      this.#due = { atMs: nowMs, keys: new Set(dueKeys(this.#store, nowMs, DUE_KEYS_MAX + 1)) };
    }
    return this.#due.keys;
  }
}
