/**
 * A view that passes everything on to another, and lists what one command changes there. It makes the same writes as the
 * command would make without it.
 */
import { isEmpty } from "../../collections/node.js";
import type { Bytes, Key } from "../../core/bytes.js";
import type { Int64 } from "../../core/int64.js";
import type { Collections, Entry, KeyRange, KeyValueView, StreamEvent, ValueType } from "../types.js";

export type Change =
  /** `isNew`: the key did not exist. `isGone`: the write has emptied its collection. */
  | { readonly kind: "write"; readonly key: Key; readonly isNew: boolean; readonly isGone: boolean }
  | { readonly kind: "delete"; readonly key: Key; readonly existed: boolean }
  | { readonly kind: "expiry"; readonly key: Key; readonly expiresAtMs: number }
  | { readonly kind: "rename"; readonly key: Key; readonly to: Key }
  /** A change inside a stream's value, which the command has reported. */
  | { readonly kind: "stream"; readonly key: Key; readonly event: StreamEvent };

export class RecordingView implements KeyValueView {
  /** In the order in which they were made. */
  readonly changes: Change[] = [];
  readonly nowMs: number;
  readonly valueBytesMax: number;
  readonly collections?: Collections;
  readonly increment?: (key: Key, by: Int64) => void;
  readonly #view: KeyValueView;
  readonly #findsNewKeys: boolean;

  /** `findsNewKeys`: a key is read before it is written. Without that, `isNew` is false unless the command has shown it. */
  constructor(view: KeyValueView, findsNewKeys: boolean) {
    this.#view = view;
    this.#findsNewKeys = findsNewKeys;
    this.nowMs = view.nowMs;
    this.valueBytesMax = view.valueBytesMax;
    if (view.collections !== undefined) this.collections = this.#recordCollections(view.collections);
    if (view.increment !== undefined) {
      this.increment = (key, by) => {
        this.#recordWrite(key, false);
        view.increment?.(key, by);
      };
    }
  }

  #recordCollections(collections: Collections): Collections {
    return {
      pagesOf: (key) => collections.pagesOf(key),
      put: (key, type, record, expiresAtMs) => {
        this.#recordWrite(key, isEmpty(record));
        collections.put(key, type, record, expiresAtMs);
      },
      rename: (from, to, copy) => {
        this.changes.push({ kind: "rename", key: from, to });
        collections.rename(from, to, copy);
      },
    };
  }

  /** Called before the write. A delete followed by a write of the same key replaces a value: that is one change. */
  #recordWrite(key: Key, isGone: boolean): void {
    const last = this.changes.at(-1);
    if (last?.kind !== "delete" || last.key !== key) {
      this.changes.push({ kind: "write", key, isNew: this.#findsNewKeys && !this.#view.has(key), isGone });
    } else if (!isGone) {
      this.changes[this.changes.length - 1] = { kind: "write", key, isNew: !last.existed, isGone };
    }
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    this.#recordWrite(key, false);
    return this.#view.set(key, type, bytes, start, end, expiresAtMs);
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    this.changes.push({ kind: "expiry", key, expiresAtMs });
    return this.#view.setExpiry(key, expiresAtMs);
  }

  delete(key: Key): boolean {
    const existed = this.#view.delete(key);
    this.changes.push({ kind: "delete", key, existed });
    return existed;
  }

  noteStreamEvent(key: Key, event: StreamEvent): void {
    this.changes.push({ kind: "stream", key, event });
  }

  // --- Passed on unrecorded ---

  get(key: Key): Entry | undefined {
    return this.#view.get(key);
  }

  has(key: Key): boolean {
    return this.#view.has(key);
  }

  purge(key: Key): boolean {
    return this.#view.purge(key);
  }

  clear(): void {
    this.#view.clear();
  }

  count(): number {
    return this.#view.count();
  }

  keys(range: KeyRange): IterableIterator<Key> {
    return this.#view.keys(range);
  }
}
