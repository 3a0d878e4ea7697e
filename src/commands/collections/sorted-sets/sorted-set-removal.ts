/** Commands that take a range, or an end, out of a sorted set. Source: Redis 7.2, `t_zset.c`. */
import type { Members } from "../../../collections/members.js";
import type { Key } from "../../../core/bytes.js";
import { atOnce, TREE_ITEMS_A_STEP, type Work } from "../../../core/work.js";
import { syntaxError } from "../../errors.js";
import { NO_LIST, type Reply } from "../../reply.js";
import { isWord, keyReply } from "../../spec.js";
import { ITEM_WEIGHT, saving, stepwise, weightOfLengths, weightOfTaking } from "../../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { countArg, isOption, keyCountArg } from "../count-args.js";
import { membersList, pairReply, pairsList, poppedReply } from "../item-replies.js";
import { readSortedSet, SortedSetEdit } from "../open.js";
import { checkItemCount, checkReplyBytes } from "../reply-size.js";
import { countIn, membersIn, type RangeKind, rangeArgs } from "./sorted-set-ranges.js";

type Fields = Pick<CommandSpec, "check" | "run" | "steps" | "weigh">;

// --- Ranges ---

/** In a smaller set, finding the range to weigh it would cost about as much as removing it. */
const SEARCHED_FROM = 1_024;

/** `ZREMRANGEBY… key min max` */
export function removal(kind: RangeKind): Fields {
  const rangeOf = (args: Args) => rangeArgs(args, kind, 2, 3);
  const weigh: Weigh = (view, args) => {
    if (view === undefined) return Number.POSITIVE_INFINITY;
    const set = readSortedSet(view, args.key(1));
    if (set === undefined) return 0;
    const lengthWeight = weightOfLengths(view, args.key(1), 1);
    return set.size <= SEARCHED_FROM && lengthWeight === 0
      ? ITEM_WEIGHT.passed * set.size
      : (ITEM_WEIGHT.edited + lengthWeight) * countIn(rangeOf(args)(set));
  };
  function* remove(view: LastingView, args: Args): Steps {
    const edit = new SortedSetEdit(view, args.key(1));
    const range = rangeOf(args)(edit.set);
    const count = range.isWithin === undefined ? countIn(range) : (yield* membersIn(edit.set, range)).length;
    if (count === 0) return () => 0;
    yield* edit.set.removingRange(range.from, range.from + count);
    return saving(edit, count);
  }
  return { check: (args) => void rangeOf(args), ...stepwise(weigh, remove) };
}

// --- Ends ---

/** Takes up to `count` members away, the lowest or the highest first. */
function* popping({ set }: SortedSetEdit, count: number, isHighest: boolean): Work<Members> {
  const taken = Math.min(count, set.size);
  checkItemCount(taken);
  const from = isHighest ? set.size - taken : 0;
  const popped = yield* membersIn(set, { from, to: from + taken }, isHighest);
  checkReplyBytes(taken, popped.names.sizeBytes);
  yield* set.removingRange(from, from + taken);
  return popped;
}

const countOf = (args: Args): number => (args.count === 3 ? countArg(args, 2) : 1);

/** `ZPOPMIN key [count]` */
export function popCommand(isHighest: boolean): Fields {
  function* pop(view: LastingView, args: Args): Steps {
    const key = args.key(1);
    if (readSortedSet(view, key) === undefined || countOf(args) === 0) return () => [];
    const edit = new SortedSetEdit(view, key);
    const popped = yield* popping(edit, countOf(args), isHighest);
    return saving(edit, args.count === 3 ? poppedReply(membersList(popped, true)) : pairReply(popped, 0));
  }
  return {
    check(args) {
      if (args.count > 3) throw syntaxError();
      countOf(args);
    },
    ...stepwise((view, args) => weightOfTaking(view, args.key(1), countOf(args)), pop),
  };
}

export interface MultiPop {
  readonly isHighest: boolean;
  readonly count: number;
}

/** Arguments, both included. */
type KeyRange = readonly [first: number, last: number];

/** The first of these keys that there is. */
function firstKeyIn(view: WeighedView, args: Args, [first, last]: KeyRange): Key | undefined {
  for (let i = first; i <= last; i += 1)
    if (readSortedSet(view, args.key(i)) !== undefined) return args.key(i);
  return undefined;
}

/** One member from the first of those keys that there is: the key, the member and its score. */
export function popFromFirst(view: KeyValueView, args: Args, keys: KeyRange, isHighest: boolean): Reply {
  const key = firstKeyIn(view, args, keys);
  if (key === undefined) return NO_LIST;
  const edit = new SortedSetEdit(view, key);
  const popped = atOnce(popping(edit, 1, isHighest));
  edit.save();
  return [keyReply(key), ...pairReply(popped, 0)];
}

/** `ZMPOP numkeys key … MIN|MAX [COUNT count]`; `countAt`: the argument that is the number of keys. */
export function parseMultiPop(args: Args, countAt: number): MultiPop {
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
export function multiPop(countAt: number): Omit<Fields, "check"> {
  const keyOf = (view: WeighedView, args: Args) =>
    firstKeyIn(view, args, [countAt + 1, countAt + keyCountArg(args, countAt)]);
  const weigh: Weigh = (view, args) => {
    const { count } = parseMultiPop(args, countAt);
    if (view === undefined || count <= TREE_ITEMS_A_STEP) return ITEM_WEIGHT.edited * count;
    const key = keyOf(view, args);
    return key === undefined ? 0 : weightOfTaking(view, key, count);
  };
  function* pop(view: LastingView, args: Args): Steps {
    const { count, isHighest } = parseMultiPop(args, countAt);
    const key = keyOf(view, args);
    if (key === undefined) return () => NO_LIST;
    const edit = new SortedSetEdit(view, key);
    const popped = yield* popping(edit, count, isHighest);
    return saving(edit, [keyReply(key), poppedReply(pairsList(popped))]);
  }
  return stepwise(weigh, pop);
}
