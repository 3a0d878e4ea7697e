/**
 * Keys of this node's transactions. In `Requests` those that are committed, until their partitions have confirmed it:
 * what this node's replicas show of them may be older than what its clients were told. In `TransactionCommits` all that
 * are under way.
 */
import type { Key } from "../../core/bytes.js";

/** One transaction; those who wait for it. */
type Ending = (() => void)[];

export class EndingKeys {
  readonly #byKey = new Map<Key, Ending>();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  has(key: Key): boolean {
    return this.#byKey.has(key);
  }

  /** Returns what to call, once or more, when the transaction's partitions have confirmed its end, or never will. */
  begin(keys: readonly Key[]): () => void {
    const ending: Ending = [];
    for (const key of keys) this.#byKey.set(key, ending);
    return () => {
      for (const key of keys) if (this.#byKey.get(key) === ending) this.#byKey.delete(key);
      for (const run of ending.splice(0)) run();
    };
  }

  /** Calls `run` when nothing is ending that has any of these keys: now, or later. */
  after(keys: readonly Key[], run: () => void): void {
    const key = keys.find((one) => this.#byKey.has(one));
    if (key === undefined) run();
    else this.#byKey.get(key)?.push(() => this.after(keys, run));
  }
}
