/** Lists. Source: Redis 7.0, `t_list.c`. */

import { tryPut } from "../../collections/in-place.js";
import { countOf, isSameSpan, type Span, spanOf } from "../../collections/node.js";
import { SHAPES } from "../../collections/record.js";
import type { Tree, Walk } from "../../collections/tree.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { atOnce, repeat, TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { noSuchKey, syntaxError } from "../errors.js";
import { OK, type Reply } from "../reply.js";
import { integerArg, isWord, numberArg, TWO_KEYS } from "../spec.js";
import { ITEM_WEIGHT, itemCountAt, saving, stepwise } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../types.js";
import { type CollectionFields, collectionCommand } from "./command.js";
import { countArg, countedKeys, isOption } from "./count-args.js";
import { itemByItem } from "./item-by-item.js";
import { readingRow } from "./item-replies.js";
import { isPartFull } from "./list-parts.js";
import {
  checkPop,
  type End,
  elementOf,
  endArg,
  multiPop,
  parseMultiPop,
  pathToListEnd,
  pop,
  popOne,
} from "./list-pops.js";
import { hasWords, type InPlaceForm, withInPlace } from "./one-item.js";
import { borrowTree, spanArg, TreeEdit } from "./open.js";
import { checkRangeArgs, positionOf, rangeArgs, removingAt } from "./positions.js";

const NO_KEY = spanOf(EMPTY_BYTES);

const read = (view: WeighedView, args: Args): Tree | undefined => borrowTree(view, args.key(1), "list");

const edit = (view: LastingView, args: Args, i = 1): TreeEdit => new TreeEdit(view, args.key(i), "list");

// --- At the ends ---

const pushAt = ({ tree }: TreeEdit, end: End, value: Span): void =>
  tree.insertAt(end === "LEFT" ? 0 : tree.size, { value });

/** `RPUSH key element [element …]`; returns how many elements there are then. */
const push = (end: End, onlyIfThere: boolean) => withInPlace(pushInPlace(end), pushEach(end, onlyIfThere));

const pushInPlace = (end: End): InPlaceForm => ({
  type: "list",
  hasOneItem: hasWords(3),
  run(list, args) {
    const size = countOf(list.record, SHAPES.list);
    return tryPut(list, pathToListEnd(list, end), NO_KEY, spanArg(args, 2)) ? size + 1 : undefined;
  },
});

const pushEach = (end: End, onlyIfThere: boolean) =>
  itemByItem(1, (view, args) => {
    const list = new TreeEdit(view, args.key(1), "list");
    const isLeftOut = onlyIfThere && list.before === undefined;
    return {
      first: isLeftOut ? args.count : 2,
      take: (i) => pushAt(list, end, spanArg(args, i)),
      toSave: () => (isLeftOut ? undefined : list),
      reply: () => list.tree.size,
    };
  });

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

/** The elements that an `LPOS` looks at, at most. */
function countSearched(view: WeighedView, args: Args): number {
  const { lookedAtMax } = parsePositionOptions(args);
  return Math.min(read(view, args)?.size ?? 0, lookedAtMax || Number.POSITIVE_INFINITY);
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

function* positionsOf(view: WeighedView, args: Args): Work<Reply> {
  const { rank, count, lookedAtMax } = parsePositionOptions(args);
  const list = read(view, args);
  const positions: number[] = [];
  const most = count === 0 ? Number.POSITIVE_INFINITY : (count ?? 1);
  let left = lookedAtMax || Number.POSITIVE_INFINITY;
  let toSkip = Math.abs(rank) - 1;
  const direction = rank > 0 ? 1 : -1;
  let walk = list?.walk(rank > 0 ? 0 : list.size - 1, direction);
  let [stepItems, stepBytes] = [0, 0];
  for (; left > 0 && positions.length < most && walk?.advance() === true; left -= 1) {
    stepItems += 1;
    stepBytes += walk.valueEnd - walk.valueStart;
    if (isArg(walk, args, 2)) {
      if (toSkip === 0) positions.push(walk.position);
      else toSkip -= 1;
    }
    if (!isPartFull(stepItems, stepBytes)) continue;
    [stepItems, stepBytes] = [0, 0];
    yield;
    // The pages that it has read last no longer than a turn.
    walk = list?.walk(walk.position + direction, direction);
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
    ...pop("LEFT"),
  }),
  list({
    ...POP,
    name: "RPOP",
    opcode: 335,
    summary: "Remove and get the last elements in a list",
    check: checkPop("rpop"),
    ...pop("RIGHT"),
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
    ...multiPop(1),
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
    run: (view, args) => atOnce(positionsOf(view, args)),
    readInSteps: positionsOf,
    countRead: countSearched,
  }),
];
