/** Unions, intersections and differences of sorted sets, and of sets. Source: Redis 7.0, `t_zset.c`. */
import { MemberTable } from "../../collections/member-table.js";
import { compareSpans, type Span } from "../../collections/node.js";
import type { SortedSet } from "../../collections/sorted-set.js";
import type { Tree } from "../../collections/tree.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { parseDouble } from "../double-text.js";
import { syntaxError } from "../errors.js";
import { NO_LIST, type Reply } from "../reply.js";
import { isWord, keyReply, numberArg } from "../spec.js";
import type { Args, CommandSpec, KeyValueView } from "../types.js";
import { type CollectionFields, collectionCommand } from "./command.js";
import { countArg, countedKeys, isOption, keyCountArg } from "./count-args.js";
import { isWorthTable, unionTable } from "./members-in-memory.js";
import { readSortedSet, readTree } from "./open.js";
import { membersIn, type Scored } from "./sorted-set-ranges.js";
import { memberReply, pairReply, popMembers, scoredReply, storeMembers } from "./sorted-sets.js";

type Operation = "union" | "intersection" | "difference";

/** A sorted set, or a set, whose members all have score 1. */
interface Source {
  /** Of its members; undefined for a key that is not there. */
  readonly tree: Tree | undefined;
  readonly size: number;
  scoreOf(member: Span): number | undefined;
  members(): readonly Scored[];
}

function sourceOf(view: KeyValueView, key: Key): Source {
  if (view.get(key)?.type === "set") return sourceOfSet(readTree(view, key, "set"));
  const set: SortedSet | undefined = readSortedSet(view, key);
  return {
    tree: set?.order,
    size: set?.size ?? 0,
    scoreOf: (member) => set?.scoreOf(member),
    members: () => (set === undefined ? [] : membersIn(set, { from: 0, to: set.size })),
  };
}

function sourceOfSet(set: Tree | undefined): Source {
  return {
    tree: set,
    size: set?.size ?? 0,
    scoreOf: (member) => (set?.seek(member).isFound === true ? 1 : undefined),
    members() {
      const members: Scored[] = [];
      const walk = set?.walk(0);
      while (walk?.advance() === true) {
        members.push({ member: { bytes: walk.bytes, start: walk.keyStart, end: walk.keyEnd }, score: 1 });
      }
      return members;
    },
  };
}

interface Weighed {
  readonly source: Source;
  readonly weight: number;
}

// --- Arguments ---

type Aggregate = "SUM" | "MIN" | "MAX";
const AGGREGATES = ["SUM", "MIN", "MAX"] as const;

interface Options {
  readonly weights: readonly number[];
  readonly aggregate: Aggregate;
  readonly withScores: boolean;
}

/** `numkeys` at argument `at`; what follows the keys is looked at after them, as in Redis. */
function checkKeyCount(name: string, at: number): (args: Args) => void {
  return (args) => {
    const count = numberArg(args, at);
    if (count < 1) {
      throw new MinikeyError("BAD_REQUEST", `at least 1 input key is needed for '${name}' command`);
    }
    if (count > args.count - at - 1) throw syntaxError();
  };
}

/** `[WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]` behind `count` keys from argument `first` on. */
function parseOptions(
  args: Args,
  first: number,
  count: number,
  operation: Operation,
  mayScore: boolean,
): Options {
  const weights = Array.from({ length: count }, () => 1);
  let aggregate: Aggregate = "SUM";
  let withScores = false;
  const isWeighed = operation !== "difference";
  for (let i = first + count; i < args.count; i += 1) {
    if (isWeighed && isWord(args, i, "WEIGHTS") && i + count < args.count) {
      for (let at = 0; at < count; at += 1) weights[at] = weightArg(args, i + 1 + at);
      i += count;
    } else if (isWeighed && isOption(args, i, "AGGREGATE")) {
      const named = AGGREGATES.find((word) => isWord(args, i + 1, word));
      if (named === undefined) throw syntaxError();
      aggregate = named;
      i += 1;
    } else if (mayScore && isWord(args, i, "WITHSCORES")) withScores = true;
    else throw syntaxError();
  }
  return { weights, aggregate, withScores };
}

function weightArg(args: Args, i: number): number {
  const weight = parseDouble(args.bytes, args.start(i), args.end(i));
  if (weight === undefined) throw new MinikeyError("NOT_A_FLOAT", "weight value is not a float");
  return weight;
}

// --- Results ---

/** Infinity times 0, and infinity less infinity, are 0. */
const orZero = (value: number): number => (Number.isNaN(value) ? 0 : value);

function together(aggregate: Aggregate, a: number, b: number): number {
  if (aggregate === "SUM") return orZero(a + b);
  return aggregate === "MIN" ? Math.min(a, b) : Math.max(a, b);
}

/** In which scores are added up: another order may give another sum. */
const bySize = (sources: readonly Weighed[]): readonly Weighed[] =>
  sources.toSorted((a, b) => a.source.size - b.source.size);

function union(sources: readonly Weighed[], aggregate: Aggregate): readonly Scored[] {
  const table = unionTable(sources.map(({ source }) => source));
  const scores: number[] = [];
  for (const { source, weight } of bySize(sources)) {
    for (const { member, score } of source.members()) {
      const i = table.add(member);
      const own = orZero(weight * score);
      scores[i] = i === scores.length ? own : together(aggregate, scores[i], own);
    }
  }
  return table.members.map((member, i) => ({ member, score: scores[i] }));
}

/** Tells the score of a member, about so many times. */
function scoreFinder(source: Source, times: number): (member: Span) => number | undefined {
  if (source.tree === undefined || !isWorthTable(source.tree, times))
    return (member) => source.scoreOf(member);
  const table = new MemberTable(source.size);
  const members = source.members();
  for (const { member } of members) table.add(member);
  return (member) => {
    const i = table.find(member);
    return i < 0 ? undefined : members[i].score;
  };
}

function intersection(sources: readonly Weighed[], aggregate: Aggregate): readonly Scored[] {
  const [smallest, ...others] = bySize(sources);
  let shared = smallest.source
    .members()
    .map(({ member, score }) => ({ member, score: orZero(smallest.weight * score) }));
  for (const { source, weight } of others) {
    const scoreOf = scoreFinder(source, shared.length);
    shared = shared.filter((one) => {
      const found = scoreOf(one.member);
      if (found !== undefined) one.score = together(aggregate, one.score, orZero(weight * found));
      return found !== undefined;
    });
  }
  return shared;
}

function difference([first, ...others]: readonly Source[]): readonly Scored[] {
  let members = first.members();
  for (const other of others) {
    const scoreOf = scoreFinder(other, members.length);
    members = members.filter(({ member }) => scoreOf(member) === undefined);
  }
  return members;
}

/** Of the sets that `numkeys`, at argument `at`, counts; in the order of a sorted set. */
function combine(
  view: KeyValueView,
  args: Args,
  at: number,
  operation: Operation,
): { readonly members: readonly Scored[]; readonly withScores: boolean } {
  const first = at + 1;
  const count = numberArg(args, at);
  const found = sourcesOf(view, args, first, count);
  const { weights, aggregate, withScores } = parseOptions(args, first, count, operation, at === 1);
  const sources = found.map((source, i) => ({ source, weight: weights[i] }));
  const members =
    operation === "difference"
      ? difference(found)
      : operation === "union"
        ? union(sources, aggregate)
        : intersection(sources, aggregate);
  return { members: members.toSorted(inOrder), withScores };
}

const sourcesOf = (view: KeyValueView, args: Args, first: number, count: number): readonly Source[] =>
  Array.from({ length: count }, (_, i) => sourceOf(view, args.key(first + i)));

function inOrder({ member: a, score: x }: Scored, { member: b, score: y }: Scored): number {
  if (x !== y) return x < y ? -1 : 1;
  return compareSpans(a.bytes, a.start, a.end, b.bytes, b.start, b.end);
}

/** `ZINTERCARD numkeys key … [LIMIT count]` */
function countShared(view: KeyValueView, args: Args): Reply {
  const count = numberArg(args, 1);
  const sources = sourcesOf(view, args, 2, count).map((source) => ({ source, weight: 1 }));
  let countMax = 0;
  for (let i = 2 + count; i < args.count; i += 2) {
    if (!isOption(args, i, "LIMIT")) throw syntaxError();
    countMax = countArg(args, i + 1, 0, "LIMIT can't be negative");
  }
  return countMax === 0 ? intersection(sources, "SUM").length : countSharedUpTo(sources, countMax);
}

/** Member by member, as the first few may be enough. */
function countSharedUpTo(sources: readonly Weighed[], countMax: number): number {
  const [smallest, ...others] = bySize(sources);
  let shared = 0;
  for (const { member } of smallest.source.members()) {
    if (others.every(({ source }) => source.scoreOf(member) !== undefined)) shared += 1;
    if (shared === countMax) break;
  }
  return shared;
}

// --- ZMPOP ---

/** `ZMPOP numkeys key … MIN|MAX [COUNT count]`; `countAt`: the argument that is the number of keys. */
export function parseMultiPop(
  args: Args,
  countAt: number,
): { readonly isHighest: boolean; readonly count: number } {
  const at = countAt + 1 + keyCountArg(args, countAt);
  if (at >= args.count || !(isWord(args, at, "MIN") || isWord(args, at, "MAX"))) throw syntaxError();
  const isHighest = isWord(args, at, "MAX");
  if (at + 1 === args.count) return { isHighest, count: 1 };
  if (!isOption(args, at + 1, "COUNT")) throw syntaxError();
  const count = countArg(args, at + 2, 1, "count should be greater than 0");
  if (at + 3 < args.count) throw syntaxError();
  return { isHighest, count };
}

/** `countAt`: as `parseMultiPop` has it. */
export const runMultiPop =
  (countAt: number) =>
  (view: KeyValueView, args: Args): Reply => {
    const { isHighest, count } = parseMultiPop(args, countAt);
    const last = countAt + keyCountArg(args, countAt);
    for (let i = countAt + 1; i <= last; i += 1) {
      const popped = popMembers(view, args.key(i), count, isHighest);
      if (popped.length > 0) return [keyReply(args.key(i)), popped.map(pairReply)];
    }
    return NO_LIST;
  };

// --- Table ---

const sortedSet = (fields: CollectionFields): CommandSpec => collectionCommand("sorted-set", fields);

function shown(name: string, opcode: number, operation: Operation, summary: string): CommandSpec {
  return sortedSet({
    name,
    opcode,
    arity: -3,
    flags: "readonly movablekeys",
    keys: countedKeys(1),
    keyAccess: "RO access",
    summary,
    check: checkKeyCount(name.toLowerCase(), 1),
    run: (view, args) => {
      const { members, withScores } = combine(view, args, 1, operation);
      return withScores ? scoredReply(members) : members.map(memberReply);
    },
  });
}

function stored(name: string, opcode: number, operation: Operation, summary: string): CommandSpec {
  const check = checkKeyCount(name.toLowerCase(), 2);
  return sortedSet({
    name,
    opcode,
    arity: -4,
    flags: "write denyoom movablekeys",
    keys: { ...countedKeys(2), first: 1 },
    keyAccess: ["OW update", "RO access"],
    summary,
    check,
    run(view, args) {
      // Whatever another node let through into the log must not stop a replica.
      check(args);
      return storeMembers(view, args.key(1), combine(view, args, 2, operation).members);
    },
  });
}

export const SORTED_SET_ALGEBRA: readonly CommandSpec[] = [
  shown("ZUNION", 424, "union", "Add multiple sorted sets"),
  shown("ZINTER", 425, "intersection", "Intersect multiple sorted sets"),
  shown("ZDIFF", 426, "difference", "Subtract multiple sorted sets"),
  stored(
    "ZUNIONSTORE",
    427,
    "union",
    "Add multiple sorted sets and store the resulting sorted set in a new key",
  ),
  stored(
    "ZINTERSTORE",
    428,
    "intersection",
    "Intersect multiple sorted sets and store the resulting sorted set in a new key",
  ),
  stored(
    "ZDIFFSTORE",
    429,
    "difference",
    "Subtract multiple sorted sets and store the resulting sorted set in a new key",
  ),
  sortedSet({
    name: "ZINTERCARD",
    opcode: 430,
    arity: -3,
    flags: "readonly movablekeys",
    keys: countedKeys(1),
    keyAccess: "RO access",
    summary: "Intersect multiple sorted sets and return the cardinality of the result",
    check: checkKeyCount("zintercard", 1),
    run: countShared,
  }),
  sortedSet({
    name: "ZMPOP",
    opcode: 431,
    arity: -4,
    flags: "write movablekeys",
    keys: countedKeys(1),
    keyAccess: "RW access delete",
    summary: "Remove and return members with scores in a sorted set",
    check: (args) => {
      parseMultiPop(args, 1);
    },
    run: runMultiPop(1),
  }),
];
