/**
 * Keys of this node's transactions. In `Requests` those that are committed, until this node's replicas have applied it:
 * what they show of these keys may be older than what its clients were told. In `TransactionCommits` all that
 * are under way.
 *
 * Often nobody asks for a key while its transaction lasts. So keys are put into the table only when somebody does.
 */
import type { Key } from "../../core/bytes.js";
import { YoungMap } from "../../core/young-map.js";

/** One transaction. */
interface Ending {
  /** From 1 on, in the order in which they began. */
  readonly sequence: number;
  readonly keys: readonly Key[];
  /** Another node has committed it: its end may be learnt seconds later. */
  readonly isShipped: boolean;
  readonly waiting: (() => void)[];
}

export class EndingKeys {
  lastSequence = 0;
  /** Oldest first. */
  readonly #all = new Set<Ending>();
  /** Oldest first. */
  readonly #byKey = new YoungMap<Key, Ending[]>();
  /** Not in the table yet, oldest first. */
  readonly #unlisted = new Set<Ending>();

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  has(key: Key): boolean {
    return this.#find(key) !== undefined;
  }

  /** Returns what to call, once or more, when the transaction's partitions have confirmed its end, or never will. */
  begin(keys: readonly Key[], isShipped = false): () => void {
    this.lastSequence += 1;
    const ending: Ending = { sequence: this.lastSequence, keys, isShipped, waiting: [] };
    this.#all.add(ending);
    this.#unlisted.add(ending);
    return () => {
      if (!this.#all.delete(ending)) return;
      if (!this.#unlisted.delete(ending)) this.#unlist(ending);
      for (const run of ending.waiting.splice(0)) run();
    };
  }

  /** Calls `run` when nothing is ending that has any of these keys: now, or later. */
  after(keys: readonly Key[], run: () => void): void {
    const key = keys.find((one) => this.has(one));
    if (key === undefined) run();
    else this.#find(key)?.waiting.push(() => this.after(keys, run));
  }

  /** The same, but it waits for none that begins later. */
  afterPresent(keys: readonly Key[], run: () => void): void {
    // Mostly a transaction waits for its own end, and may have very many keys to list.
    const [oldest] = this.#all;
    if (this.#all.size === 1 && this.#unlisted.size === 1 && oldest.keys.includes(keys[0])) {
      oldest.waiting.push(run);
      return;
    }
    const present = new Set<Ending>();
    for (const key of this.isEmpty ? [] : keys) {
      if (this.has(key)) for (const ending of this.#byKey.get(key) ?? []) present.add(ending);
    }
    let open = present.size;
    if (open === 0) run();
    for (const { waiting } of present) {
      waiting.push(() => {
        open -= 1;
        if (open === 0) run();
      });
    }
  }

  /** Calls `run` when all up to that sequence number have ended, but for those that were shipped. */
  afterAllUpTo(sequence: number, run: () => void): void {
    const oldest = this.#oldestUpTo(sequence, false);
    if (oldest === undefined) run();
    else oldest.waiting.push(() => this.afterAllUpTo(sequence, run));
  }

  hasShippedUpTo(sequence: number): boolean {
    return this.#oldestUpTo(sequence, true) !== undefined;
  }

  #oldestUpTo(sequence: number, isShipped: boolean): Ending | undefined {
    for (const ending of this.#all) {
      if (ending.sequence > sequence) break;
      if (ending.isShipped === isShipped) return ending;
    }
    return undefined;
  }

  #find(key: Key): Ending | undefined {
    if (this.#unlisted.size > 0) {
      for (const ending of this.#unlisted) for (const one of ending.keys) this.#list(one, ending);
      this.#unlisted.clear();
    }
    return this.#byKey.get(key)?.at(-1);
  }

  #list(key: Key, ending: Ending): void {
    const endings = this.#byKey.get(key);
    if (endings === undefined) this.#byKey.set(key, [ending]);
    else endings.push(ending);
  }

  #unlist(ending: Ending): void {
    if (this.#all.size === this.#unlisted.size) {
      this.#byKey.clear();
      return;
    }
    for (const key of ending.keys) {
      const endings = this.#byKey.get(key) ?? [];
      const at = endings.indexOf(ending);
      if (at !== -1) endings.splice(at, 1);
      if (endings.length === 0) this.#byKey.delete(key);
    }
  }
}
