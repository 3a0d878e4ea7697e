/** Unions, intersections and differences of sorted sets, and of sets. Source: Redis 7.0, `t_zset.c`. */
import {
  type Aggregate,
  bySize,
  countShared,
  difference,
  intersection,
  Source,
  union,
} from "../../../collections/algebra.js";
import type { Members } from "../../../collections/members.js";
import type { SortedSet } from "../../../collections/sorted-set.js";
import type { Tree } from "../../../collections/tree.js";
import { MinikeyError } from "../../../core/errors.js";
import { listOf } from "../../../core/lists.js";
import type { Work } from "../../../core/work.js";
import { syntaxError } from "../../errors.js";
import { parseDouble } from "../../numbers/double-text.js";
import { isWord, numberArg } from "../../spec.js";
import { ITEM_WEIGHT, stepwise } from "../../stepwise.js";
import type { Args, CommandSpec, LastingView, Steps, Weigh } from "../../types.js";
import { combinedWeight, type Operation, storeMembers } from "../combining.js";
import { type CollectionFields, collectionCommand } from "../command.js";
import { countArg, countedKeys, isOption } from "../count-args.js";
import { membersReply } from "../item-replies.js";
import { readSortedSet, readTree } from "../open.js";
import { checkRepeats, type KeyArgs } from "../repeated-keys.js";
import { multiPop, parseMultiPop } from "./sorted-set-removal.js";

// --- Arguments ---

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
    checkRepeats(args, { first: at + 1, count });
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

/** Those that `numkeys`, at argument `at`, counts. */
const keysAt = (args: Args, at: number): KeyArgs => ({ first: at + 1, count: numberArg(args, at) });

const setsAt = (
  view: LastingView,
  args: Args,
  { first, count }: KeyArgs,
): readonly (SortedSet | Tree | undefined)[] =>
  listOf(count, (i) => {
    const key = args.key(first + i);
    return view.get(key)?.type === "set" ? readTree(view, key, "set") : readSortedSet(view, key);
  });

/** `check` comes first: whatever another node let through into the log must not stop a replica. */
const weighing =
  (check: (args: Args) => void, at: number, operation: Operation, itemWeight = ITEM_WEIGHT.combined): Weigh =>
  (view, args) => {
    check(args);
    return combinedWeight(view, args, keysAt(args, at), operation, itemWeight);
  };

/** Of the sets that `numkeys`, at argument `at`, counts; in the order of a sorted set. */
function* combine(
  view: LastingView,
  args: Args,
  at: number,
  operation: Operation,
): Work<{ readonly members: Members; readonly withScores: boolean }> {
  const keys = keysAt(args, at);
  const sets = setsAt(view, args, keys);
  const { weights, aggregate, withScores } = parseOptions(args, keys.first, keys.count, operation, at === 1);
  const sources = sets.map((set, i) => new Source(set, weights[i]));
  // By size, as Redis adds scores up: another order may give another sum.
  const members = yield* operation === "difference"
    ? difference(sources)
    : (operation === "union" ? union : intersection)(bySize(sources), aggregate);
  return { members: yield* members.sorted(), withScores };
}

/** `ZINTERCARD numkeys key … [LIMIT count]` */
function* cardinality(view: LastingView, args: Args): Steps {
  const keys = keysAt(args, 1);
  const sources = setsAt(view, args, keys).map((set) => new Source(set));
  let countMax = 0;
  for (let i = keys.first + keys.count; i < args.count; i += 2) {
    if (!isOption(args, i, "LIMIT")) throw syntaxError();
    countMax = countArg(args, i + 1, 0, "LIMIT can't be negative");
  }
  const count = yield* countShared(sources, countMax || Number.POSITIVE_INFINITY);
  return () => count;
}

// --- Table ---

const sortedSet = (fields: CollectionFields): CommandSpec => collectionCommand("sorted-set", fields);

function shown(name: string, opcode: number, operation: Operation, summary: string): CommandSpec {
  const check = checkKeyCount(name.toLowerCase(), 1);
  return sortedSet({
    name,
    opcode,
    arity: -3,
    flags: "readonly movablekeys",
    keys: countedKeys(1),
    keyAccess: "RO access",
    summary,
    check,
    ...stepwise(weighing(check, 1, operation), function* (view, args) {
      const { members, withScores } = yield* combine(view, args, 1, operation);
      return () => membersReply(members, withScores);
    }),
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
    ...stepwise(weighing(check, 2, operation), function* (view, args) {
      check(args);
      const { members } = yield* combine(view, args, 2, operation);
      return yield* storeMembers(view, args.key(1), "zset", members);
    }),
  });
}

const checkCardinality = checkKeyCount("zintercard", 1);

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
    check: checkCardinality,
    ...stepwise(weighing(checkCardinality, 1, "intersection", ITEM_WEIGHT.matched), cardinality),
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
    ...multiPop(1),
  }),
];
