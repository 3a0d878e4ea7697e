/**
 * Patterns by their literal prefix. A channel is matched only against those whose prefix it has, so a pattern for each
 * of many users (`user:17:*`) costs a message nothing. Those that begin with a wildcard are all tried.
 */
import { Glob } from "../../commands/glob/glob.js";
import type { Key } from "../../core/bytes.js";
import { ChurnMap } from "../../core/churn-map.js";

/** Longer prefixes are cut: a message costs one lookup for each length of prefix. */
const PREFIX_LENGTH_MAX = 64;

interface Pattern<T> {
  readonly glob: Glob;
  readonly value: T;
  /** Patterns that were added before it. */
  readonly sequence: number;
}

const prefixOf = (glob: Glob): Key => glob.prefix.slice(0, PREFIX_LENGTH_MAX);

export class PatternIndex<T> {
  /** By the length of a prefix, by that prefix, and by the whole pattern. None is empty. */
  readonly #byLength = new Map<number, ChurnMap<Key, Map<Key, Pattern<T>>>>();
  #added = 0;

  add(pattern: Key, value: T): void {
    const glob = new Glob(pattern);
    const prefix = prefixOf(glob);
    const byPrefix = this.#byLength.get(prefix.length) ?? new ChurnMap<Key, Map<Key, Pattern<T>>>();
    const patterns = byPrefix.get(prefix) ?? new Map<Key, Pattern<T>>();
    patterns.set(pattern, { glob, value, sequence: this.#added });
    this.#added += 1;
    this.#byLength.set(prefix.length, byPrefix.set(prefix, patterns));
  }

  delete(pattern: Key): void {
    const prefix = prefixOf(new Glob(pattern));
    const byPrefix = this.#byLength.get(prefix.length);
    const patterns = byPrefix?.get(prefix);
    patterns?.delete(pattern);
    if (patterns?.size === 0) byPrefix?.delete(prefix);
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length);
  }

  /** Calls `visit` with the value of each pattern that the channel matches, the oldest first. Returns how many were tried. */
  match(channel: Key, visit: (value: T) => void): number {
    if (this.#byLength.size === 0) return 0;
    let tried = 0;
    const matching: Pattern<T>[] = [];
    for (const [length, byPrefix] of this.#byLength) {
      const patterns = byPrefix.get(channel.slice(0, length));
      if (patterns === undefined) continue;
      tried += patterns.size;
      for (const pattern of patterns.values()) if (pattern.glob.matches(channel)) matching.push(pattern);
    }
    for (const { value } of matching.sort((a, b) => a.sequence - b.sequence)) visit(value);
    return tried;
  }
}
