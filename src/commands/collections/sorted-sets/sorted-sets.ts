/** Sorted sets, one at a time. Source: Redis 7.2, `t_zset.c`. */

import { Members } from "../../../collections/members.js";
import type { SortedSet } from "../../../collections/sorted-set.js";
import { MinikeyError } from "../../../core/errors.js";
import { notAFloat, syntaxError, wrongArity } from "../../errors.js";
import { parseDouble } from "../../numbers/double-text.js";
import { DoubleReply, NO_LIST, type Reply } from "../../reply.js";
import { isWord, numberArg, TWO_KEYS } from "../../spec.js";
import { ITEM_WEIGHT, stepwise } from "../../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { storeMembers } from "../combining.js";
import { type CollectionFields, collectionCommand, randomCommand } from "../command.js";
import { drawing } from "../draws.js";
import { answeringEach, counting, type ItemEdit, itemByItem } from "../item-by-item.js";
import { forManySearches, readSortedSet, SortedSetEdit, spanArg } from "../open.js";
import { checkScanCursor, scanSortedSet } from "../scan-items.js";
import {
  countIn,
  limited,
  membersIn,
  type Positions,
  type RangeKind,
  type RangeOf,
  rangeArgs,
  rangeReply,
  rangeReplyInSteps,
} from "./sorted-set-ranges.js";
import { popCommand, removal } from "./sorted-set-removal.js";

const read = (view: WeighedView, args: Args) => readSortedSet(view, args.key(1));

const scoreReply = (score: number | undefined): Reply =>
  score === undefined ? null : new DoubleReply(score);

// --- ZADD, ZINCRBY ---

interface AddOptions {
  readonly onlyNew: boolean;
  readonly onlyOld: boolean;
  readonly onlyGreater: boolean;
  readonly onlyLess: boolean;
  readonly countsChanges: boolean;
  readonly increments: boolean;
  /** The argument with the first score. */
  readonly first: number;
}

const ADD_WORDS = ["NX", "XX", "GT", "LT", "CH", "INCR"] as const;

const NO_OPTIONS: AddOptions = {
  onlyNew: false,
  onlyOld: false,
  onlyGreater: false,
  onlyLess: false,
  countsChanges: false,
  increments: false,
  first: 2,
};
const INCREMENT: AddOptions = { ...NO_OPTIONS, increments: true };

export function parseAddOptions(args: Args): AddOptions {
  const isPlain = args.count > 2 && args.count % 2 === 0 && !ADD_WORDS.some((word) => isWord(args, 2, word));
  return isPlain ? NO_OPTIONS : parseGivenOptions(args);
}

function parseGivenOptions(args: Args): AddOptions {
  const given = new Set<(typeof ADD_WORDS)[number]>();
  let first = 2;
  for (; first < args.count; first += 1) {
    const word = ADD_WORDS.find((one) => isWord(args, first, one));
    if (word === undefined) break;
    given.add(word);
  }
  const pairs = args.count - first;
  if (pairs === 0 || pairs % 2 !== 0) throw syntaxError();
  const has = (word: (typeof ADD_WORDS)[number]) => given.has(word);
  if (has("NX") && has("XX")) {
    throw new MinikeyError("SYNTAX", "XX and NX options at the same time are not compatible");
  }
  if ((has("GT") && has("NX")) || (has("LT") && has("NX")) || (has("GT") && has("LT"))) {
    throw new MinikeyError("SYNTAX", "GT, LT, and/or NX options at the same time are not compatible");
  }
  if (has("INCR") && pairs > 2) {
    throw new MinikeyError("SYNTAX", "INCR option supports a single increment-element pair");
  }
  return {
    onlyNew: has("NX"),
    onlyOld: has("XX"),
    onlyGreater: has("GT"),
    onlyLess: has("LT"),
    countsChanges: has("CH"),
    increments: has("INCR"),
    first,
  };
}

function scoreArg(args: Args, i: number): number {
  const score = parseDouble(args.bytes, args.start(i), args.end(i));
  if (score === undefined) throw notAFloat();
  return score;
}

function checkAdd(args: Args): void {
  for (let i = parseAddOptions(args).first; i < args.count; i += 2) scoreArg(args, i);
}

function add(view: LastingView, args: Args, options: AddOptions): ItemEdit {
  const { onlyNew, onlyOld, onlyGreater, onlyLess, countsChanges, increments, first } = options;
  const edit = new SortedSetEdit(view, args.key(1));
  let added = 0;
  let updated = 0;
  let result: number | undefined;
  const take = (i: number): void => {
    const member = spanArg(args, i + 1);
    const old = edit.set.scoreOf(member);
    if (old === undefined ? onlyOld : onlyNew) return;
    const score = scoreArg(args, i) + (increments ? (old ?? 0) : 0);
    if (Number.isNaN(score)) {
      throw new MinikeyError("OUT_OF_RANGE", "resulting score is not a number (NaN)");
    }
    if (old !== undefined && ((onlyGreater && score <= old) || (onlyLess && score >= old))) return;
    result = score;
    if (old === score) return;
    edit.set.put(member, score, old);
    if (old === undefined) added += 1;
    else updated += 1;
  };
  const finish = (target: KeyValueView): Reply => {
    if (added + updated > 0) edit.save(target);
    if (increments) return result === undefined ? null : new DoubleReply(result);
    return countsChanges ? added + updated : added;
  };
  return { first, take, finish };
}

// --- Removing ---

const REMOVE = itemByItem(1, (view, args) => {
  const edit = new SortedSetEdit(view, args.key(1));
  return counting(edit, (i) => {
    const member = spanArg(args, i);
    const score = edit.set.scoreOf(member);
    if (score !== undefined) edit.set.remove(member, score);
    return score !== undefined;
  });
});

// --- Reading ---

function runRank(view: KeyValueView, args: Args, isReversed: boolean): Reply {
  const withScore = args.count === 4;
  const set = read(view, args);
  const member = spanArg(args, 2);
  const score = set?.scoreOf(member);
  if (set === undefined || score === undefined) return withScore ? NO_LIST : null;
  const rank = set.rankOf(member, score);
  const place = isReversed ? set.size - 1 - rank : rank;
  return withScore ? [place, new DoubleReply(score)] : place;
}

/** `ZRANK key member [WITHSCORE]` */
function checkRank(args: Args): void {
  if (args.count > 4) throw wrongArity(args.text(0).toLowerCase());
  if (args.count === 4 && !isWord(args, 3, "WITHSCORE")) throw syntaxError();
}

function count(kind: RangeKind): Pick<CommandSpec, "check" | "run"> {
  return {
    check: (args) => {
      rangeArgs(args, kind, 2, 3);
    },
    run: (view, args) => {
      const set = read(view, args);
      if (set === undefined) return 0;
      return countIn(rangeArgs(args, kind, 2, 3)(set));
    },
  };
}

// --- Ranges ---

interface RangeOptions {
  readonly kind: RangeKind;
  readonly isReversed: boolean;
  readonly withScores: boolean;
  readonly limit: readonly [offset: number, count: number] | undefined;
  readonly range: RangeOf;
}

/**
 * `min max` from argument `at` on, and what follows. `kind`, `isReversed`: as the command's name says it; `ZRANGE` has words
 * for them.
 */
function parseRange(
  args: Args,
  at: number,
  { kind, isReversed, mayScore = true }: { kind?: RangeKind; isReversed?: boolean; mayScore?: boolean },
): RangeOptions {
  let withScores = false;
  let limit: RangeOptions["limit"];
  let found = kind;
  let reversed = isReversed;
  for (let i = at + 2; i < args.count; i += 1) {
    if (mayScore && isWord(args, i, "WITHSCORES")) withScores = true;
    else if (isWord(args, i, "LIMIT") && i + 2 < args.count) {
      limit = [numberArg(args, i + 1), numberArg(args, i + 2)];
      i += 2;
    } else if (reversed === undefined && isWord(args, i, "REV")) reversed = true;
    else if (found === undefined && isWord(args, i, "BYLEX")) found = "member";
    else if (found === undefined && isWord(args, i, "BYSCORE")) found = "score";
    else throw syntaxError();
  }
  const rangeKind = found ?? "rank";
  if (limit !== undefined && limit[1] !== -1 && rangeKind === "rank") {
    throw new MinikeyError(
      "SYNTAX",
      "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
    );
  }
  if (withScores && rangeKind === "member") {
    throw new MinikeyError("SYNTAX", "syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  const isBackwards = reversed === true;
  const isSwapped = isBackwards && rangeKind !== "rank";
  const range = rangeArgs(args, rangeKind, isSwapped ? at + 1 : at, isSwapped ? at : at + 1);
  return { kind: rangeKind, isReversed: isBackwards, withScores, limit, range };
}

function select(set: SortedSet, { kind, isReversed, limit, range }: RangeOptions): Positions {
  let positions = range(set);
  // Ranks count from the end that the range is read from.
  if (kind === "rank" && isReversed) {
    positions = { from: set.size - positions.to, to: set.size - positions.from };
  }
  return limit === undefined || kind === "rank" ? positions : limited(positions, ...limit, isReversed);
}

function ranges(how: {
  kind?: RangeKind;
  isReversed?: boolean;
}): Pick<CommandSpec, "check" | "run" | "readInSteps"> {
  return {
    check: (args) => {
      parseRange(args, 2, how);
    },
    run: (view, args) => {
      const options = parseRange(args, 2, how);
      const set = read(view, args);
      if (set === undefined) return [];
      return rangeReply(set, select(set, options), options.isReversed, options.withScores);
    },
    *readInSteps(view, args) {
      const options = parseRange(args, 2, how);
      const set = read(view, args);
      if (set === undefined) return [];
      return yield* rangeReplyInSteps(set, select(set, options), options.isReversed, options.withScores);
    },
  };
}

const parseStoredRange = (args: Args): RangeOptions => parseRange(args, 3, { mayScore: false });

const weighStoredRange: Weigh = (view, args) => {
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const set = readSortedSet(view, args.key(2));
  return set === undefined ? 0 : ITEM_WEIGHT.combined * countIn(select(set, parseStoredRange(args)));
};

/** `ZRANGESTORE destination source min max …` */
function* storeRange(view: LastingView, args: Args): Steps {
  const options = parseStoredRange(args);
  const { isReversed } = options;
  const set = readSortedSet(view, args.key(2));
  const members =
    set === undefined ? new Members(0) : yield* membersIn(set, select(set, options), isReversed);
  return yield* storeMembers(view, args.key(1), "zset", isReversed ? yield* members.sorted() : members);
}

// --- Table ---

const sortedSet = (fields: CollectionFields): CommandSpec => collectionCommand("sorted-set", fields);

const READ = { flags: "readonly fast", keyAccess: "RO access" } as const;
const READ_RANGE = { arity: -4, flags: "readonly", keyAccess: "RO access" } as const;
const REMOVE_RANGE = { arity: 4, flags: "write", keyAccess: "RW delete" } as const;
const POP = { arity: -2, flags: "write fast", keyAccess: "RW access delete" } as const;

export const SORTED_SET_COMMANDS: readonly CommandSpec[] = [
  sortedSet({
    name: "ZADD",
    opcode: 400,
    arity: -4,
    flags: "write denyoom fast",
    keyAccess: "RW update",
    summary: "Add one or more members to a sorted set, or update its score if it already exists",
    check: checkAdd,
    ...itemByItem(2, (view, args) => add(view, args, parseAddOptions(args))),
  }),
  sortedSet({
    name: "ZINCRBY",
    opcode: 401,
    arity: 4,
    flags: "write denyoom fast",
    keyAccess: "RW access update",
    summary: "Increment the score of a member in a sorted set",
    check: (args) => {
      scoreArg(args, 2);
    },
    ...itemByItem(2, (view, args) => add(view, args, INCREMENT)),
  }),
  sortedSet({
    name: "ZREM",
    opcode: 402,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Remove one or more members from a sorted set",
    ...REMOVE,
  }),
  sortedSet({
    ...REMOVE_RANGE,
    name: "ZREMRANGEBYRANK",
    opcode: 403,
    summary: "Remove all members in a sorted set within the given indexes",
    ...removal("rank"),
  }),
  sortedSet({
    ...REMOVE_RANGE,
    name: "ZREMRANGEBYSCORE",
    opcode: 404,
    summary: "Remove all members in a sorted set within the given scores",
    ...removal("score"),
  }),
  sortedSet({
    ...REMOVE_RANGE,
    name: "ZREMRANGEBYLEX",
    opcode: 405,
    summary: "Remove all members in a sorted set between the given lexicographical range",
    ...removal("member"),
  }),
  sortedSet({
    ...POP,
    name: "ZPOPMIN",
    opcode: 406,
    summary: "Remove and return members with the lowest scores in a sorted set",
    ...popCommand(false),
  }),
  sortedSet({
    ...POP,
    name: "ZPOPMAX",
    opcode: 407,
    summary: "Remove and return members with the highest scores in a sorted set",
    ...popCommand(true),
  }),
  sortedSet({
    name: "ZCARD",
    opcode: 408,
    arity: 2,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Get the number of members in a sorted set",
    run: (view, args) => read(view, args)?.size ?? 0,
  }),
  sortedSet({
    ...READ,
    name: "ZSCORE",
    opcode: 409,
    arity: 3,
    summary: "Get the score associated with the given member in a sorted set",
    run: (view, args) => scoreReply(read(view, args)?.scoreOf(spanArg(args, 2))),
  }),
  sortedSet({
    ...READ,
    name: "ZMSCORE",
    opcode: 410,
    arity: -3,
    summary: "Get the score associated with the given members in a sorted set",
    ...answeringEach((view, args) => {
      const set = readSortedSet(view, args.key(1), forManySearches);
      return (i) => scoreReply(set?.scoreOf(spanArg(args, i)));
    }),
  }),
  sortedSet({
    ...READ,
    name: "ZRANK",
    opcode: 411,
    arity: -3,
    summary: "Determine the index of a member in a sorted set",
    check: checkRank,
    run: (view, args) => runRank(view, args, false),
  }),
  sortedSet({
    ...READ,
    name: "ZREVRANK",
    opcode: 412,
    arity: -3,
    summary: "Determine the index of a member in a sorted set, with scores ordered from high to low",
    check: checkRank,
    run: (view, args) => runRank(view, args, true),
  }),
  sortedSet({
    ...READ,
    name: "ZCOUNT",
    opcode: 413,
    arity: 4,
    summary: "Count the members in a sorted set with scores within the given values",
    ...count("score"),
  }),
  sortedSet({
    ...READ,
    name: "ZLEXCOUNT",
    opcode: 414,
    arity: 4,
    summary: "Count the number of members in a sorted set between a given lexicographical range",
    ...count("member"),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZRANGE",
    opcode: 415,
    summary: "Return a range of members in a sorted set",
    ...ranges({}),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZREVRANGE",
    opcode: 416,
    summary: "Return a range of members in a sorted set, by index, with scores ordered from high to low",
    ...ranges({ kind: "rank", isReversed: true }),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZRANGEBYSCORE",
    opcode: 417,
    summary: "Return a range of members in a sorted set, by score",
    ...ranges({ kind: "score", isReversed: false }),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZREVRANGEBYSCORE",
    opcode: 418,
    summary: "Return a range of members in a sorted set, by score, with scores ordered from high to low",
    ...ranges({ kind: "score", isReversed: true }),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZRANGEBYLEX",
    opcode: 419,
    summary: "Return a range of members in a sorted set, by lexicographical range",
    ...ranges({ kind: "member", isReversed: false }),
  }),
  sortedSet({
    ...READ_RANGE,
    name: "ZREVRANGEBYLEX",
    opcode: 420,
    summary:
      "Return a range of members in a sorted set, by lexicographical range, ordered from higher to lower strings.",
    ...ranges({ kind: "member", isReversed: true }),
  }),
  sortedSet({
    name: "ZRANGESTORE",
    opcode: 421,
    arity: -5,
    flags: "write denyoom",
    keys: TWO_KEYS,
    keyAccess: ["OW update", "RO access"],
    summary: "Store a range of members from sorted set into another key",
    check: (args) => {
      parseStoredRange(args);
    },
    ...stepwise(weighStoredRange, storeRange),
  }),
  sortedSet({
    name: "ZSCAN",
    opcode: 422,
    arity: -3,
    flags: "readonly",
    keyAccess: "RO access",
    tips: ["nondeterministic_output"],
    summary: "Incrementally iterate sorted sets elements and associated scores",
    check: checkScanCursor,
    run: (view, args) => scanSortedSet(read(view, args), args),
  }),
  ...randomCommand("sorted-set", {
    name: "ZRANDMEMBER",
    opcode: 423,
    arity: -2,
    flags: "readonly",
    keyAccess: "RO access",
    tips: ["nondeterministic_output"],
    summary: "Get one or multiple random elements from a sorted set",
    ...drawing("zset"),
  }),
];
