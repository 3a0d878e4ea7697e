/** What the `MGET`s of a connection that were under way together have shown, so that no read behind them shows anything older. */
import type { Reply } from "../../../commands/reply.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";

/** In the place of a version: there is no such key. */
export const ABSENT = 0;

/**
 * How recent a reply is. Of an `MGET`, the version of each key. Of a read of one key, a revision of its partition that was
 * committed before it began.
 */
export type Shown = { readonly versions: readonly number[] } | { readonly floor: number };

export class ShownVersions {
  readonly #versions = new Map<Key, number>();

  /** False when the reply may be older than one that was admitted before it. */
  admit(keys: readonly Key[], reply: Reply, shown: Shown): boolean {
    if ("floor" in shown) return this.#isRecent(keys[0], reply, shown.floor);
    if (reply instanceof MinikeyError) return true;
    const { versions } = shown;
    if (!keys.every((key, i) => follows(versions[i], this.#versions.get(key)))) return false;
    keys.forEach((key, i) => this.#versions.set(key, versions[i]));
    return true;
  }

  #isRecent(key: Key, reply: Reply, floor: number): boolean {
    const earlier = this.#versions.get(key);
    if (earlier === undefined) return true;
    return earlier === ABSENT ? reply === null : earlier <= floor;
  }
}

/** Since when a key is absent is not known, so a change from or to that may be one backwards. */
const follows = (version: number, earlier: number | undefined): boolean =>
  earlier === undefined || version === earlier || (earlier !== ABSENT && version > earlier);
