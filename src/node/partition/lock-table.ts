/**
 * Which transaction holds which keys of a partition. No key has two holders.
 *
 * On a follower mostly nobody asks between a vote and its commit. So a transaction's keys are listed only when somebody does.
 */
import type { Key } from "../../core/bytes.js";
import { YoungMap } from "../../core/young-map.js";

export interface LockHolder {
  readonly id: string;
  /** One may be named twice. */
  readonly locked: readonly Key[];
}

export class LockTable {
  readonly #holders = new YoungMap<Key, string>();
  /** The latest, until somebody asks. */
  #unlisted: LockHolder | undefined;
  #listedCount = 0;

  get isEmpty(): boolean {
    return this.#listedCount === 0 && this.#unlisted === undefined;
  }

  holderOf(key: Key): string | undefined {
    if (this.isEmpty) return undefined;
    this.#list();
    return this.#holders.get(key);
  }

  /** Its keys must be free. */
  lock(holder: LockHolder): void {
    if (holder.locked.length === 0) return;
    this.#list();
    this.#unlisted = holder;
  }

  /** The same object that has locked them. */
  unlock(holder: LockHolder): void {
    if (holder === this.#unlisted) this.#unlisted = undefined;
    else if (holder.locked.length > 0) this.#release(holder);
  }

  #list(): void {
    if (this.#unlisted === undefined) return;
    const { id, locked } = this.#unlisted;
    for (const key of locked) this.#holders.set(key, id);
    this.#unlisted = undefined;
    this.#listedCount += 1;
  }

  #release({ locked }: LockHolder): void {
    this.#listedCount -= 1;
    if (this.#listedCount === 0) this.#holders.clear();
    else for (const key of locked) this.#holders.delete(key);
  }
}
