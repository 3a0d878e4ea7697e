/**
 * Patterns by their literal prefix. A name is matched only against those whose prefix it has, so a pattern for each of
 * many users (`user:17:*`) costs it nothing. Where many have the same prefix, as `__keyspace@*__:user:17:*`, their
 * infixes tell them apart: the longest literal text behind a wildcard.
 */
import type { Key } from "../../core/bytes.js";
import { ChurnMap } from "../../core/churn-map.js";
import { Glob } from "./glob.js";

/** Longer prefixes and infixes are cut: a name costs lookups for each of their lengths. */
const LITERAL_LENGTH_MAX = 64;
/** Once a prefix has so many patterns, further ones are kept by their infix. */
const FIRST_PATTERNS_MAX = 16;

interface Pattern<T> {
  readonly glob: Glob;
  readonly value: T;
  /** Patterns that were added before it. */
  readonly sequence: number;
}

/** By their texts. */
type Patterns<T> = Map<Key, Pattern<T>>;

const prefixOf = (glob: Glob): Key => glob.prefix.slice(0, LITERAL_LENGTH_MAX);
const infixOf = (glob: Glob): Key => glob.infix.slice(0, LITERAL_LENGTH_MAX);

export class PatternIndex<T> {
  /** None is empty. */
  readonly #byPrefix = new LiteralMap<PrefixGroup<T>>();
  #added = 0;

  /** The index does not have the pattern yet. */
  add(pattern: Key, value: T): void {
    const glob = new Glob(pattern);
    const group = this.#byPrefix.ensure(prefixOf(glob), () => new PrefixGroup());
    group.add(pattern, { glob, value, sequence: this.#added });
    this.#added += 1;
  }

  delete(pattern: Key): void {
    const glob = new Glob(pattern);
    const group = this.#byPrefix.get(prefixOf(glob));
    group?.delete(pattern, glob);
    if (group?.isEmpty === true) this.#byPrefix.delete(prefixOf(glob));
  }

  /** Calls `visit` with the value of each pattern that the name matches, the oldest first. Returns how many were tried. */
  match(name: Key, visit: (value: T) => void): number {
    if (this.#byPrefix.lengthCount === 0) return 0;
    let tried = 0;
    const matching: Pattern<T>[] = [];
    for (const patterns of this.#candidatesFor(name)) {
      tried += patterns.size;
      for (const pattern of patterns.values()) if (pattern.glob.matches(name)) matching.push(pattern);
    }
    for (const { value } of matching.sort((a, b) => a.sequence - b.sequence)) visit(value);
    return tried;
  }

  /** Whether the name matches a pattern whose value `isWanted` takes. */
  hasMatch(name: Key, isWanted: (value: T) => boolean): boolean {
    for (const patterns of this.#candidatesFor(name)) {
      for (const { glob, value } of patterns.values()) if (isWanted(value) && glob.matches(name)) return true;
    }
    return false;
  }

  #candidatesFor(name: Key): Patterns<T>[] {
    const candidates: Patterns<T>[] = [];
    this.#byPrefix.visitAt(name, 0, (group) => group.collectCandidates(name, candidates));
    return candidates;
  }
}

/** The patterns that have one prefix. */
class PrefixGroup<T> {
  readonly #first: Patterns<T> = new Map();
  /** The further ones. None is empty. */
  #byInfix: LiteralMap<Patterns<T>> | undefined = undefined;
  #furtherCount = 0;

  get isEmpty(): boolean {
    return this.#first.size + this.#furtherCount === 0;
  }

  add(text: Key, pattern: Pattern<T>): void {
    if (this.#first.size < FIRST_PATTERNS_MAX) this.#first.set(text, pattern);
    else {
      this.#byInfix ??= new LiteralMap();
      this.#byInfix.ensure(infixOf(pattern.glob), () => new Map()).set(text, pattern);
      this.#furtherCount += 1;
    }
  }

  delete(text: Key, glob: Glob): void {
    if (this.#first.delete(text)) return;
    const infix = infixOf(glob);
    const patterns = this.#byInfix?.get(infix);
    if (patterns?.delete(text) === true) this.#furtherCount -= 1;
    if (patterns?.size === 0) this.#byInfix?.delete(infix);
  }

  /** Adds all that may match the name, each once. */
  collectCandidates(name: Key, candidates: Patterns<T>[]): void {
    candidates.push(this.#first);
    const byInfix = this.#byInfix;
    if (byInfix === undefined) return;
    // A search of the name may take more lookups than there are patterns to try.
    const isSearched = name.length * byInfix.lengthCount < this.#furtherCount;
    for (const patterns of isSearched ? byInfix.foundIn(name) : byInfix.values()) candidates.push(patterns);
  }
}

/** Values by literal texts, which are looked for inside a name. */
class LiteralMap<V extends object> {
  /** By the length of a literal, and by that literal. None is empty. */
  readonly #byLength = new Map<number, ChurnMap<Key, V>>();

  /** How many lookups a place in a name costs. */
  get lengthCount(): number {
    return this.#byLength.size;
  }

  get(literal: Key): V | undefined {
    return this.#byLength.get(literal.length)?.get(literal);
  }

  /** Returns the literal's value, which is made if there is none. */
  ensure(literal: Key, make: () => V): V {
    const values = this.#byLength.get(literal.length) ?? new ChurnMap<Key, V>();
    const value = values.get(literal) ?? make();
    this.#byLength.set(literal.length, values.set(literal, value));
    return value;
  }

  delete(literal: Key): void {
    const values = this.#byLength.get(literal.length);
    values?.delete(literal);
    if (values?.size === 0) this.#byLength.delete(literal.length);
  }

  *values(): IterableIterator<V> {
    for (const values of this.#byLength.values()) yield* values.values();
  }

  /** Calls `visit` for each literal that begins at this place of the name. */
  visitAt(name: Key, start: number, visit: (value: V) => void): void {
    for (const [length, values] of this.#byLength) {
      const value = values.get(name.slice(start, start + length));
      if (value !== undefined) visit(value);
    }
  }

  /** Of the literals that the name has anywhere. */
  foundIn(name: Key): Set<V> {
    const found = new Set<V>();
    const add = (value: V) => found.add(value);
    for (let start = 0; start <= name.length; start += 1) this.visitAt(name, start, add);
    return found;
  }
}
