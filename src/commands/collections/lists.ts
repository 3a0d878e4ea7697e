/** Lists. Source: Redis 7.0, `t_list.c`. */

import { isSameSpan, type Span } from "../../collections/node.js";
import type { Tree, Walk } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import { repeat, TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { noSuchKey, syntaxError, wrongArity } from "../errors.js";
import { NO_LIST, OK, type Reply, Slice } from "../reply.js";
import { valueBytesOf } from "../reply-encoding.js";
import { integerArg, isWord, keyReply, numberArg, TWO_KEYS } from "../spec.js";
import { ITEM_WEIGHT, itemCountAt, saving, stepwise } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../types.js";
import { type CollectionFields, collectionCommand } from "./command.js";
import { countArg, countedKeys, isOption, keyCountArg } from "./count-args.js";
import { itemByItem } from "./item-by-item.js";
import { type ItemRow, readingRow, rowReply } from "./item-replies.js";
import { readTree, spanArg, TreeEdit } from "./open.js";
import { checkRangeArgs, positionOf, rangeArgs, removingAt } from "./positions.js";
import { checkItemCount, checkReplyBytes } from "./reply-size.js";

export type End = "LEFT" | "RIGHT";

const read = (view: WeighedView, args: Args): Tree | undefined => readTree(view, args.key(1), "list");

const edit = (view: LastingView, args: Args, i = 1): TreeEdit => new TreeEdit(view, args.key(i), "list");

const elementOf = ({ bytes, valueStart, valueEnd }: Walk): Slice => new Slice(bytes, valueStart, valueEnd);

// --- At the ends ---

export function endArg(args: Args, i: number): End {
  if (isWord(args, i, "LEFT")) return "LEFT";
  if (isWord(args, i, "RIGHT")) return "RIGHT";
  throw syntaxError();
}

const pushAt = ({ tree }: TreeEdit, end: End, value: Span): void =>
  tree.insertAt(end === "LEFT" ? 0 : tree.size, { value });

/** `RPUSH key element [element …]`; returns how many elements there are then. */
const push = (end: End, onlyIfThere: boolean) =>
  itemByItem(1, (view, args) => {
    const list = new TreeEdit(view, args.key(1), "list");
    const isLeftOut = onlyIfThere && list.before === undefined;
    return {
      first: isLeftOut ? args.count : 2,
      take: (i) => pushAt(list, end, spanArg(args, i)),
      finish(target) {
        const { size } = list.tree;
        if (!isLeftOut) list.save(target);
        return size;
      },
    };
  });

/** Up to `count` elements, the outermost first. */
function atEnd(list: Tree, end: End, count: number): ItemRow {
  const taken = Math.min(count, list.size);
  checkItemCount(taken);
  const isLeft = end === "LEFT";
  return { from: isLeft ? 0 : list.size - 1, count: taken, direction: isLeft ? 1 : -1, shown: "values" };
}

function removeAtEnd({ tree }: TreeEdit, end: End, count: number): void {
  if (end === "LEFT") tree.removeRange(0, count);
  else tree.removeRange(tree.size - count, tree.size);
}

function popOne(list: TreeEdit, end: End): Slice {
  assert(list.before !== undefined, "there is a list to pop from");
  const walk = list.before.walk(end === "LEFT" ? 0 : list.tree.size - 1, 1, 1);
  assert(walk.advance(), "a list has an element");
  const taken = elementOf(walk);
  removeAtEnd(list, end, 1);
  return taken;
}

/** Takes up to `count` elements away, as a reply, which may be a long one. */
function popMany(list: TreeEdit, before: Tree, end: End, count: number): Reply {
  const row = atEnd(before, end, count);
  const taken = rowReply(before, row);
  checkReplyBytes(row.count, valueBytesOf(taken));
  removeAtEnd(list, end, row.count);
  return taken;
}

const checkPop =
  (name: string) =>
  (args: Args): void => {
    if (args.count > 3) throw wrongArity(name);
    if (args.count === 3) countArg(args, 2);
  };

/** `LPOP key [count]` */
const pop =
  (end: End) =>
  (view: KeyValueView, args: Args): Reply => {
    const hasCount = args.count === 3;
    const list = edit(view, args);
    if (list.before === undefined) return hasCount ? NO_LIST : null;
    const count = hasCount ? countArg(args, 2) : 1;
    if (count === 0) return [];
    const popped = hasCount ? popMany(list, list.before, end, count) : popOne(list, end);
    list.save();
    return popped;
  };

/** `LMPOP numkeys key [key …] LEFT|RIGHT [COUNT count]`; `countAt`: the argument that is the number of keys. */
export function parseMultiPop(args: Args, countAt: number): { readonly end: End; readonly count: number } {
  const endAt = countAt + 1 + keyCountArg(args, countAt);
  if (endAt >= args.count) throw syntaxError();
  const end = endArg(args, endAt);
  if (endAt + 1 === args.count) return { end, count: 1 };
  if (!isOption(args, endAt + 1, "COUNT")) throw syntaxError();
  const count = countArg(args, endAt + 2, 1, "count should be greater than 0");
  if (endAt + 3 < args.count) throw syntaxError();
  return { end, count };
}

/** From the first of the keys `first` to `last` that there is: the key, and what was taken. Without a count that is no list. */
export function popFromFirst(
  view: KeyValueView,
  args: Args,
  [first, last]: readonly [first: number, last: number],
  { end, count }: { readonly end: End; readonly count?: number },
): Reply {
  for (let i = first; i <= last; i += 1) {
    const list = edit(view, args, i);
    if (list.before === undefined) continue;
    const popped = count === undefined ? popOne(list, end) : popMany(list, list.before, end, count);
    list.save();
    return [keyReply(args.key(i)), popped];
  }
  return NO_LIST;
}

/** `countAt`: as `parseMultiPop` has it. */
export const runMultiPop =
  (countAt: number) =>
  (view: KeyValueView, args: Args): Reply => {
    const keys = [countAt + 1, countAt + keyCountArg(args, countAt)] as const;
    return popFromFirst(view, args, keys, parseMultiPop(args, countAt));
  };

/** `LMOVE source destination LEFT|RIGHT LEFT|RIGHT` */
export function move(view: KeyValueView, args: Args, from: End, to: End): Reply {
  const source = edit(view, args);
  if (source.before === undefined) return null;
  const target = args.key(1) === args.key(2) ? source : edit(view, args, 2);
  const moved = popOne(source, from);
  pushAt(target, to, moved);
  source.save();
  if (target !== source) target.save();
  return moved;
}

// --- By position ---

function elementAt(view: KeyValueView, args: Args): Reply {
  const list = read(view, args);
  if (list === undefined) return null;
  const walk = list.walk(positionOf(numberArg(args, 2), list.size));
  return walk.advance() ? elementOf(walk) : null;
}

function setElement(view: KeyValueView, args: Args): Reply {
  const list = edit(view, args);
  if (list.before === undefined) throw noSuchKey();
  const { size } = list.before;
  const position = positionOf(numberArg(args, 2), size);
  if (position < 0 || position >= size) throw new MinikeyError("OUT_OF_RANGE", "index out of range");
  list.tree.replaceAt(position, { value: spanArg(args, 3) });
  list.save();
  return OK;
}

const RANGE = readingRow((view, args) => {
  const list = read(view, args);
  const { from, to } = rangeArgs(args, 2, list?.size ?? 0);
  return [list, { from, count: to - from, direction: 1, shown: "values" }];
});

function trim(view: KeyValueView, args: Args): Reply {
  const list = edit(view, args);
  if (list.before === undefined) return OK;
  const { size } = list.before;
  const { from, to } = rangeArgs(args, 2, size);
  if (to - from === size) return OK;
  list.tree.removeRange(to, size);
  list.tree.removeRange(0, from);
  list.save();
  return OK;
}

// --- By value ---

/** Whether the current element is argument i. */
const isArg = ({ bytes, valueStart, valueEnd }: Walk, args: Args, i: number): boolean =>
  isSameSpan(bytes, valueStart, valueEnd, spanArg(args, i));

const weighSearch: Weigh = (view, args) => ITEM_WEIGHT.sought * itemCountAt(view, args.key(1));

const weighRemoval: Weigh = (view, args) => {
  const count = Math.abs(numberArg(args, 2));
  const isFew = count > 0 && count <= TREE_ITEMS_A_STEP;
  return isFew ? weighSearch(view, args) : ITEM_WEIGHT.passed * itemCountAt(view, args.key(1));
};

/** Where argument 3 is in the list, as the walk finds it: so many positions at most. */
function* finding(walk: Walk, args: Args, countMax: number): Work<number[]> {
  const positions: number[] = [];
  yield* repeat(() => {
    if (positions.length === countMax || !walk.advance()) return false;
    if (isArg(walk, args, 3)) positions.push(walk.position);
    return true;
  });
  return positions;
}

/** `LINSERT key BEFORE|AFTER pivot element` */
function* insertBeside(view: LastingView, args: Args): Steps {
  const list = edit(view, args);
  const { before, tree } = list;
  if (before === undefined) return () => 0;
  const pivot = (yield* finding(before.walk(0), args, 1)).at(0);
  if (pivot === undefined) return () => -1;
  tree.insertAt(isWord(args, 2, "BEFORE") ? pivot : pivot + 1, { value: spanArg(args, 4) });
  return saving(list, before.size + 1);
}

/** `LREM key count element`: so many from the first on, from the last on when that is negative, or all for 0. */
function* removeElements(view: LastingView, args: Args): Steps {
  const count = numberArg(args, 2);
  const list = edit(view, args);
  const { before, tree } = list;
  if (before === undefined) return () => 0;
  const walk = count < 0 ? before.walk(before.size - 1, -1) : before.walk(0);
  const positions = yield* finding(walk, args, Math.abs(count) || Number.POSITIVE_INFINITY);
  if (positions.length === 0) return () => 0;
  yield* removingAt(tree, count < 0 ? positions.toReversed() : positions);
  return saving(list, positions.length);
}

interface PositionOptions {
  /** The first match to tell, from 1; from the end where it is negative. */
  readonly rank: number;
  /** Undefined: one match, not in a list. 0: all. */
  readonly count: number | undefined;
  /** Elements to look at; 0 for all. */
  readonly lookedAtMax: number;
}

/** `LPOS key element [RANK rank] [COUNT count] [MAXLEN length]` */
function parsePositionOptions(args: Args): PositionOptions {
  let rank = 1;
  let count: number | undefined;
  let lookedAtMax = 0;
  for (let i = 3; i < args.count; i += 2) {
    if (isOption(args, i, "RANK")) rank = rankArg(args, i + 1);
    else if (isOption(args, i, "COUNT")) count = countArg(args, i + 1, 0, "COUNT can't be negative");
    else if (isOption(args, i, "MAXLEN")) lookedAtMax = countArg(args, i + 1, 0, "MAXLEN can't be negative");
    else throw syntaxError();
  }
  return { rank, count, lookedAtMax };
}

const RANK_MAX = 2n ** 63n - 1n;

function rankArg(args: Args, i: number): number {
  const rank = integerArg(args, i);
  if (rank < -RANK_MAX) {
    throw new MinikeyError(
      "OUT_OF_RANGE",
      `value is out of range, value must between ${-RANK_MAX} and ${RANK_MAX}`,
    );
  }
  if (rank !== 0) return Number(rank);
  throw new MinikeyError(
    "OUT_OF_RANGE",
    "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
  );
}

function positionsOf(view: KeyValueView, args: Args): Reply {
  const { rank, count, lookedAtMax } = parsePositionOptions(args);
  const list = read(view, args);
  const positions: number[] = [];
  const most = count === 0 ? Number.POSITIVE_INFINITY : (count ?? 1);
  let left = lookedAtMax || Number.POSITIVE_INFINITY;
  let toSkip = Math.abs(rank) - 1;
  const walk = rank > 0 ? list?.walk(0) : list?.walk(list.size - 1, -1);
  for (; left > 0 && positions.length < most && walk?.advance() === true; left -= 1) {
    if (!isArg(walk, args, 2)) continue;
    if (toSkip === 0) positions.push(walk.position);
    else toSkip -= 1;
  }
  return count === undefined ? (positions.at(0) ?? null) : positions;
}

// --- Table ---

const list = (fields: CollectionFields): CommandSpec => collectionCommand("list", fields);

const PUSH = { arity: -3, flags: "write denyoom fast", keyAccess: "RW insert" } as const;
const POP = { arity: -2, flags: "write fast", keyAccess: "RW access delete" } as const;
const MOVE = {
  flags: "write denyoom",
  keys: TWO_KEYS,
  keyAccess: ["RW access delete", "RW insert"],
} as const;

export const LIST_COMMANDS: readonly CommandSpec[] = [
  list({
    ...PUSH,
    name: "LPUSH",
    opcode: 330,
    summary: "Prepend one or multiple elements to a list",
    ...push("LEFT", false),
  }),
  list({
    ...PUSH,
    name: "RPUSH",
    opcode: 331,
    summary: "Append one or multiple elements to a list",
    ...push("RIGHT", false),
  }),
  list({
    ...PUSH,
    name: "LPUSHX",
    opcode: 332,
    summary: "Prepend an element to a list, only if the list exists",
    ...push("LEFT", true),
  }),
  list({
    ...PUSH,
    name: "RPUSHX",
    opcode: 333,
    summary: "Append an element to a list, only if the list exists",
    ...push("RIGHT", true),
  }),
  list({
    ...POP,
    name: "LPOP",
    opcode: 334,
    summary: "Remove and get the first elements in a list",
    check: checkPop("lpop"),
    run: pop("LEFT"),
  }),
  list({
    ...POP,
    name: "RPOP",
    opcode: 335,
    summary: "Remove and get the last elements in a list",
    check: checkPop("rpop"),
    run: pop("RIGHT"),
  }),
  list({
    name: "LMPOP",
    opcode: 336,
    arity: -4,
    flags: "write movablekeys",
    keys: countedKeys(1),
    keyAccess: "RW access delete",
    summary: "Pop elements from a list",
    check: (args) => {
      parseMultiPop(args, 1);
    },
    run: runMultiPop(1),
  }),
  list({
    ...MOVE,
    name: "LMOVE",
    opcode: 337,
    arity: 5,
    summary: "Pop an element from a list, push it to another list and return it",
    check: (args) => {
      endArg(args, 3);
      endArg(args, 4);
    },
    run: (view, args) => move(view, args, endArg(args, 3), endArg(args, 4)),
  }),
  list({
    ...MOVE,
    name: "RPOPLPUSH",
    opcode: 338,
    arity: 3,
    summary: "Remove the last element in a list, prepend it to another list and return it",
    run: (view, args) => move(view, args, "RIGHT", "LEFT"),
  }),
  list({
    name: "LLEN",
    opcode: 339,
    arity: 2,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Get the length of a list",
    run: (view, args) => read(view, args)?.size ?? 0,
  }),
  list({
    name: "LINDEX",
    opcode: 340,
    arity: 3,
    flags: "readonly",
    keyAccess: "RO access",
    summary: "Get an element from a list by its index",
    run: elementAt,
  }),
  list({
    name: "LSET",
    opcode: 341,
    arity: 4,
    flags: "write denyoom",
    keyAccess: "RW update",
    summary: "Set the value of an element in a list by its index",
    run: setElement,
  }),
  list({
    name: "LRANGE",
    opcode: 342,
    arity: 4,
    flags: "readonly",
    keyAccess: "RO access",
    summary: "Get a range of elements from a list",
    check: (args) => checkRangeArgs(args, 2),
    ...RANGE,
  }),
  list({
    name: "LTRIM",
    opcode: 343,
    arity: 4,
    flags: "write",
    keyAccess: "RW delete",
    summary: "Trim a list to the specified range",
    check: (args) => checkRangeArgs(args, 2),
    run: trim,
  }),
  list({
    name: "LINSERT",
    opcode: 344,
    arity: 5,
    flags: "write denyoom",
    keyAccess: "RW insert",
    summary: "Insert an element before or after another element in a list",
    check: (args) => {
      if (!isWord(args, 2, "BEFORE") && !isWord(args, 2, "AFTER")) throw syntaxError();
    },
    ...stepwise(weighSearch, insertBeside),
  }),
  list({
    name: "LREM",
    opcode: 345,
    arity: 4,
    flags: "write",
    keyAccess: "RW delete",
    summary: "Remove elements from a list",
    check: (args) => {
      numberArg(args, 2);
    },
    ...stepwise(weighRemoval, removeElements),
  }),
  list({
    name: "LPOS",
    opcode: 346,
    arity: -3,
    flags: "readonly",
    keyAccess: "RO access",
    summary: "Return the index of matching elements on a list",
    check: (args) => {
      parsePositionOptions(args);
    },
    run: positionsOf,
  }),
];
