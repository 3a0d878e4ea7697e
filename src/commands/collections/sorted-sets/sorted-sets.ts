/** Sorted sets, one at a time. Source: Redis 7.2, `t_zset.c`. */

import { MemberInPlace } from "../../../collections/member-in-place.js";
import { Members } from "../../../collections/members.js";
import type { SortedSet } from "../../../collections/sorted-set.js";
import { MinikeyError } from "../../../core/errors.js";
import { syntaxError, wrongArity } from "../../errors.js";
import { DoubleReply, NO_LIST, type Reply } from "../../reply.js";
import { isWord, numberArg, TWO_KEYS } from "../../spec.js";
import { ITEM_WEIGHT, stepwise, weightOfLengths } from "../../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { storeMembers } from "../combining.js";
import { type CollectionFields, collectionCommand, randomCommand } from "../command.js";
import { drawing } from "../draws.js";
import { answeringEach, counting, itemByItem } from "../item-by-item.js";
import { hasWords, type InPlaceForm, withInPlace } from "../one-item.js";
import { borrowSortedSet, forManySearches, readSortedSet, SortedSetEdit, spanArg } from "../open.js";
import { checkScanCursor, countScanned, scanSortedSet } from "../scan-items.js";
import { ADD, INCREMENT_BY, scoreReply } from "./sorted-set-additions.js";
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

const read = (view: WeighedView, args: Args) => borrowSortedSet(view, args.key(1));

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

const REMOVE_IN_PLACE: InPlaceForm = {
  type: "zset",
  hasOneItem: hasWords(3),
  run(set, args) {
    const member = MemberInPlace.find(set, spanArg(args, 2));
    if (member === undefined) return undefined;
    if (member.score === undefined) return 0;
    return member.tryRemove() ? 1 : undefined;
  },
};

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
}): Pick<CommandSpec, "check" | "run" | "readInSteps" | "countRead"> {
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
    countRead(view, args) {
      const set = read(view, args);
      return set === undefined ? 0 : countIn(select(set, parseRange(args, 2, how)));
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
  const count = set === undefined ? 0 : countIn(select(set, parseStoredRange(args)));
  return ITEM_WEIGHT.combined * count + weightOfLengths(view, args.key(2), count);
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
    ...ADD,
  }),
  sortedSet({
    name: "ZINCRBY",
    opcode: 401,
    arity: 4,
    flags: "write denyoom fast",
    keyAccess: "RW access update",
    summary: "Increment the score of a member in a sorted set",
    ...INCREMENT_BY,
  }),
  sortedSet({
    name: "ZREM",
    opcode: 402,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Remove one or more members from a sorted set",
    ...withInPlace(REMOVE_IN_PLACE, REMOVE),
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
    countRead: countScanned,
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
