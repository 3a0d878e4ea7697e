/**
 * Unions, intersections and differences of sets and sorted sets, in steps. Members come in the order of the first source that has
 * them, and scores are put together in the order of the sources. Source: Redis 7.0, `t_zset.c`.
 */
import { MinikeyError } from "../core/errors.js";
import { countSized, LIGHT_ITEMS_A_STEP, repeat, TREE_ITEMS_A_STEP, type Work } from "../core/work.js";
import { checkGatheredBytes } from "./byte-strings.js";
import { MemberTable } from "./member-table.js";
import { Members } from "./members.js";
import { bytesIn, countOf, type Span } from "./node.js";
import { readScore, SCORE_BYTES, SortedSet } from "./sorted-set.js";
import type { Tree } from "./tree.js";

export type Aggregate = "SUM" | "MIN" | "MAX";

/** Members that were chosen for their hashes are kept in a `Map`, and V8 throws a `RangeError` when that gets more than 2^24 entries. */
const UNION_MEMBERS_MAX = 16_000_000;
/** Beyond it a set is searched where it lies, which takes no memory. */
const SEARCHED_MEMBERS_MAX = 1_000_000;
/** One search in a tree takes about as long as putting so many short members into a table. */
const MEMBERS_A_SEARCH = 8;
const SHORT_MEMBER_BYTES_MAX = 128;
/** With more sources to take from it, a difference is better put into a table than gone through for each. */
const SIFTING_SOURCES_MAX = 3;

/** Infinity times 0, and infinity less infinity, are 0. */
const orZero = (value: number): number => (Number.isNaN(value) ? 0 : value);

/** A sorted set, or a set, whose members all have score 1; empty for a key that is not there. Its scores are multiplied. */
export class Source {
  readonly size: number;
  readonly #set: SortedSet | Tree | undefined;
  readonly #tree: Tree | undefined;
  readonly #factor: number;

  constructor(set: SortedSet | Tree | undefined, factor = 1) {
    this.size = set?.size ?? 0;
    this.#set = set;
    this.#tree = set instanceof SortedSet ? set.order : set;
    this.#factor = factor;
  }

  scoreOf(member: Span): number | undefined {
    const set = this.#set;
    if (!(set instanceof SortedSet)) return set?.seek(member).isFound === true ? this.#factor : undefined;
    const score = set.scoreOf(member);
    return score === undefined ? undefined : orZero(this.#factor * score);
  }

  /** Until `visit` returns false. */
  each(visit: (member: Span, score: number) => boolean, membersAStep?: number): Work {
    const walk = this.#tree?.walk(0);
    const headBytes = this.#set instanceof SortedSet ? SCORE_BYTES : 0;
    return repeat(() => {
      if (walk?.advance() !== true) return false;
      const { bytes, keyStart, keyEnd } = walk;
      const score = headBytes === 0 ? 1 : readScore(bytes, keyStart);
      const member = { bytes, start: keyStart + headBytes, end: keyEnd };
      return visit(member, orZero(this.#factor * score)) && keyEnd - keyStart;
    }, membersAStep);
  }

  /** Whether it is better put into a table when so many members are looked for. Its first leaf tells if they are short. */
  isWorthTable(searches: number): boolean {
    const tree = this.#tree;
    if (tree === undefined || this.size > Math.min(SEARCHED_MEMBERS_MAX, MEMBERS_A_SEARCH * searches))
      return false;
    const { leaf } = tree.leafAt(0);
    return leaf.end - leaf.start <= SHORT_MEMBER_BYTES_MAX * countOf(leaf, tree.shape);
  }
}

export const bySize = (sources: readonly Source[]): readonly Source[] =>
  sources.toSorted((a, b) => a.size - b.size);

function together(aggregate: Aggregate, a: number, b: number): number {
  if (aggregate === "SUM") return orZero(a + b);
  return aggregate === "MIN" ? Math.min(a, b) : Math.max(a, b);
}

/** Throws `VALUE_TOO_LARGE`, as the others do for members that take too much memory. */
export function* union(sources: readonly Source[], aggregate: Aggregate = "SUM"): Work<Members> {
  if (sources.reduce((sum, { size }) => sum + size, 0) > UNION_MEMBERS_MAX) {
    throw new MinikeyError(
      "VALUE_TOO_LARGE",
      `the keys of a union may have at most ${UNION_MEMBERS_MAX} members together`,
    );
  }
  const table = new MemberTable(sources.reduce((most, { size }) => Math.max(most, size), 0));
  const { members } = table;
  const add = (member: Span, score: number): boolean => {
    const known = members.length;
    const i = table.add(member, score);
    if (i < known) members.setScoreAt(i, together(aggregate, members.scoreAt(i), score));
    return true;
  };
  for (const source of sources) {
    yield* table.reserve(source.size);
    yield* source.each(add);
    yield;
  }
  return table.members;
}

/** The smallest source is best the first. */
export const intersection = (sources: readonly Source[], aggregate: Aggregate = "SUM"): Work<Members> =>
  sift(sources, (own, found) => (found === undefined ? undefined : together(aggregate, own, found)));

export function* difference([first, ...rest]: readonly Source[]): Work<Members> {
  const others = rest.filter(({ size }) => size > 0);
  const isSifted = others.length <= SIFTING_SOURCES_MAX || first.size > UNION_MEMBERS_MAX;
  if (isSifted) return yield* sift([first, ...others], unlessFound);
  // Only what the second source leaves counts towards the limit of gathered bytes.
  const remainder = yield* Remainder.of(yield* sift([first, others[0]], unlessFound));
  for (const other of others.slice(1)) {
    yield* remainder.subtract(other);
    yield;
  }
  return yield* remainder.members();
}

const unlessFound = (own: number, found: number | undefined): number | undefined =>
  found === undefined ? own : undefined;

/** Members from which many sources are taken, each at a cost that goes by its own size at most: Redis's second algorithm. */
class Remainder {
  readonly #table: MemberTable;
  /** By a member's number: 1 when a source has it. */
  readonly #isGone: Uint8Array;
  /** In order, the numbers of those that stay, and of some that have gone. */
  #numbers: number[] = [];
  #count: number;
  #longestBytes = 0;

  private constructor(count: number) {
    this.#table = new MemberTable(count);
    this.#isGone = new Uint8Array(count);
    this.#count = count;
  }

  static *of(members: Members): Work<Remainder> {
    const remainder = new Remainder(members.length);
    const table = remainder.#table;
    yield* table.reserve(members.length);
    yield* members.each((member, score) => {
      remainder.#numbers.push(table.add(member, score));
      remainder.#longestBytes = Math.max(remainder.#longestBytes, member.end - member.start);
    }, LIGHT_ITEMS_A_STEP);
    return remainder;
  }

  /** Throws `VALUE_TOO_LARGE` exactly where `sift` would: all replicas must refuse the same commands. */
  *subtract(source: Source): Work {
    const isLimited = source.isWorthTable(this.#count);
    if (!isLimited && MEMBERS_A_SEARCH * source.size > this.#count) return yield* this.#searchIn(source);
    let sizeBytes = 0;
    yield* source.each((member) => {
      sizeBytes += member.end - member.start;
      if (isLimited) checkGatheredBytes(sizeBytes);
      // To find a member is to hash all its bytes.
      const number = member.end - member.start > this.#longestBytes ? -1 : this.#table.find(member);
      if (number >= 0) this.#remove(number);
      return true;
    });
  }

  *#searchIn(source: Source): Work {
    const { names } = this.#table.members;
    const staying: number[] = [];
    yield* this.#eachStaying((number) => {
      if (source.scoreOf(names.at(number)) === undefined) staying.push(number);
      else this.#remove(number);
    }, TREE_ITEMS_A_STEP);
    this.#numbers = staying;
  }

  #remove(number: number): void {
    if (this.#isGone[number] === 0) this.#count -= 1;
    this.#isGone[number] = 1;
  }

  #eachStaying(visit: (number: number) => void, membersAStep: number): Work {
    const numbers = this.#numbers;
    const { names } = this.#table.members;
    const visitAt = (i: number): number => {
      if (this.#isGone[numbers[i]] !== 0) return 0;
      visit(numbers[i]);
      return bytesIn(names.at(numbers[i]));
    };
    return countSized(numbers.length, visitAt, membersAStep);
  }

  *members(): Work<Members> {
    const all = this.#table.members;
    const staying = new Members(this.#count);
    yield* this.#eachStaying(
      (number) => staying.add(all.names.at(number), all.scoreAt(number)),
      LIGHT_ITEMS_A_STEP,
    );
    return staying;
  }
}

/** The members of the first source, through each of the others. `scoreOf`: undefined for one that goes. */
function* sift(
  [first, ...others]: readonly Source[],
  scoreOf: (own: number, found: number | undefined) => number | undefined,
): Work<Members> {
  let members: Members | undefined;
  for (const other of others) {
    const count = members?.length ?? first.size;
    const staying = new Members(count);
    const { find, searchesAStep } = yield* finderOf(other, count);
    const keep = (member: Span, own: number): boolean => {
      const score = scoreOf(own, find(member));
      if (score !== undefined) staying.add(member, score);
      return true;
    };
    yield* members === undefined ? first.each(keep, searchesAStep) : members.each(keep, searchesAStep);
    members = staying;
    yield;
  }
  if (members !== undefined) return members;
  const all = new Members(first.size);
  yield* first.each((member, score) => all.add(member, score) >= 0);
  return all;
}

interface Finder {
  /** The member's score; undefined when it is not there. */
  readonly find: (member: Span) => number | undefined;
  readonly searchesAStep: number;
}

/** For about so many searches. */
function* finderOf(source: Source, searches: number): Work<Finder> {
  if (!source.isWorthTable(searches)) {
    return { find: (member) => source.scoreOf(member), searchesAStep: TREE_ITEMS_A_STEP };
  }
  const table = new MemberTable(source.size);
  yield* table.reserve(source.size);
  yield* source.each((member, score) => table.add(member, score) >= 0);
  const find = (member: Span): number | undefined => {
    const i = table.find(member);
    return i < 0 ? undefined : table.members.scoreAt(i);
  };
  return { find, searchesAStep: LIGHT_ITEMS_A_STEP };
}

/** How many members all sources have, up to `countMax`. With a limit member by member, as the first few may be enough. */
export function* countShared(sources: readonly Source[], countMax: number): Work<number> {
  const sorted = bySize(sources);
  const [smallest, ...others] = sorted;
  if (countMax >= smallest.size) return (yield* intersection(sorted)).length;
  let shared = 0;
  yield* smallest.each((member) => {
    if (others.every((source) => source.scoreOf(member) !== undefined)) shared += 1;
    return shared < countMax;
  }, TREE_ITEMS_A_STEP);
  return shared;
}
