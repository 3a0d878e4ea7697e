/** The patterns of a selector, for its keys or its channels. Hundreds of them cost a name little more than a few. */
import type { Glob } from "../commands/glob/glob.js";
import { PatternIndex } from "../commands/glob/pattern-index.js";
import type { Key } from "../core/bytes.js";

/** So many are tried faster than they are looked up. */
const TRIED_MAX = 16;

export interface Pattern {
  readonly pattern: Key;
  readonly glob: Glob;
}

export class PatternList<T extends Pattern> {
  readonly #patterns: readonly T[];
  /** Made at the first use: most users never come to this node. */
  #index: PatternIndex<T> | undefined = undefined;

  /** No two have the same text. */
  constructor(patterns: readonly T[]) {
    this.#patterns = patterns;
  }

  /** Whether one of those that `isWanted` takes matches the name. */
  hasMatch(name: Key, isWanted: (pattern: T) => boolean): boolean {
    if (this.#patterns.length <= TRIED_MAX) {
      return this.#patterns.some((each) => isWanted(each) && each.glob.matches(name));
    }
    this.#index ??= indexOf(this.#patterns);
    return this.#index.hasMatch(name, isWanted);
  }
}

function indexOf<T extends Pattern>(patterns: readonly T[]): PatternIndex<T> {
  const index = new PatternIndex<T>();
  for (const each of patterns) index.add(each.pattern, each);
  return index;
}
