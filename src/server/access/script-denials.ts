/**
 * Which of a script's denials are new to `ACL LOG`. A node may try a script many times, and a denial counts as often as it
 * came in one try. It is logged when it comes, since the script may never end.
 */
import type { Denied } from "./denial-log.js";

/** Denials of further kinds are counted as one kind. */
const KINDS_MAX = 128;
const FURTHER_KINDS = "";

interface Counts {
  logged: number;
  inTry: number;
}

export class ScriptDenials {
  /** By reason and object. */
  readonly #kinds = new Map<string, Counts>();

  beginTry(): void {
    for (const counts of this.#kinds.values()) counts.inTry = 0;
  }

  /** Returns whether it is to be logged: no earlier try has had as many of its kind. `object` is kept: see `cutForLog`. */
  count({ reason, object }: Denied): boolean {
    const own = `${reason} ${object}`;
    const kind = this.#kinds.has(own) || this.#kinds.size < KINDS_MAX ? own : FURTHER_KINDS;
    const counts = this.#kinds.get(kind) ?? { logged: 0, inTry: 0 };
    this.#kinds.set(kind, counts);
    counts.inTry += 1;
    if (counts.inTry <= counts.logged) return false;
    counts.logged = counts.inTry;
    return true;
  }
}
