/** Taking elements off the ends of lists: many or large ones are gathered in steps (docs/adr/0041). Source: Redis 7.0, `t_list.c`. */

import { PAGE_BYTES_MAX } from "../../collections/editable-tree.js";
import { type OpenCollection, tryRemove } from "../../collections/in-place.js";
import { type ItemPath, outermostItem, pathToEnd, valueAt } from "../../collections/item-path.js";
import { SHAPES } from "../../collections/record.js";
import type { Tree, Walk } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import { type Key, pooledCopy } from "../../core/bytes.js";
import { syntaxError, wrongArity } from "../errors.js";
import { NO_LIST, type Reply, Slice } from "../reply.js";
import { valueBytesOf } from "../reply-encoding.js";
import { isWord, keyReply } from "../spec.js";
import { ITEM_WEIGHT } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, Run, WeighedView } from "../types.js";
import { countArg, isOption, keyCountArg } from "./count-args.js";
import { type ItemRow, poppedRowReply, rowInSteps } from "./item-replies.js";
import { isPartFull } from "./list-parts.js";
import { hasWords, inPlaceOr } from "./one-item.js";
import { readTree, TreeEdit } from "./open.js";
import { checkItemCount, checkReplyBytes, REPLY_BYTES_MAX } from "./reply-size.js";

export type End = "LEFT" | "RIGHT";

/** The arguments that are keys. Elements are taken from the first that is there. */
type Keys = readonly [first: number, last: number];

interface Asked {
  readonly keys: Keys;
  readonly end: End;
  readonly count: number;
}

/** So few elements need no look at the list. */
const FEW = 8;
const COPIED_BYTES_A_WEIGHT = 2 * 1024;

export const elementOf = ({ bytes, valueStart, valueEnd }: Walk): Slice =>
  new Slice(bytes, valueStart, valueEnd);

export function endArg(args: Args, i: number): End {
  if (isWord(args, i, "LEFT")) return "LEFT";
  if (isWord(args, i, "RIGHT")) return "RIGHT";
  throw syntaxError();
}

/** Up to `count` elements, the outermost first. Of too many bytes, no more are read than show that. */
function atEnd(list: Tree, end: End, count: number): ItemRow {
  const taken = Math.min(count, list.size);
  checkItemCount(taken);
  const isLeft = end === "LEFT";
  return {
    from: isLeft ? 0 : list.size - 1,
    count: taken,
    direction: isLeft ? 1 : -1,
    shown: "values",
    bytesMax: REPLY_BYTES_MAX,
  };
}

function removeAtEnd({ tree }: TreeEdit, end: End, count: number): void {
  if (end === "LEFT") tree.removeRange(0, count);
  else tree.removeRange(tree.size - count, tree.size);
}

function outermost(list: Tree, end: End, size: number): Slice {
  const walk = list.walk(end === "LEFT" ? 0 : size - 1, 1, 1);
  assert(walk.advance(), "a list has an element");
  return elementOf(walk);
}

export function popOne(list: TreeEdit, end: End): Slice {
  assert(list.before !== undefined, "there is a list to pop from");
  const taken = outermost(list.before, end, list.tree.size);
  removeAtEnd(list, end, 1);
  return taken;
}

export const pathToListEnd = (list: OpenCollection, end: End): ItemPath =>
  pathToEnd(list.record, SHAPES.list, end === "LEFT" ? "first" : "last", list);

/** Undefined when nothing is done. */
function popInPlace(list: OpenCollection, end: End): Slice | undefined {
  const path = outermostItem(pathToListEnd(list, end));
  const { bytes, start, end: behind } = valueAt(path);
  // It is not copied for nothing: one that is larger has a page of its own.
  if (behind - start > PAGE_BYTES_MAX) return undefined;
  const element = pooledCopy(bytes, start, behind);
  return tryRemove(list, path) ? new Slice(element, 0, element.length) : undefined;
}

/** Takes up to `count` elements away, as a reply, which may be a long one. */
function popMany(list: TreeEdit, before: Tree, end: End, count: number): Reply {
  const row = atEnd(before, end, count);
  const taken = poppedRowReply(before, row);
  checkReplyBytes(row.count, valueBytesOf(taken));
  removeAtEnd(list, end, row.count);
  return taken;
}

export const checkPop =
  (name: string) =>
  (args: Args): void => {
    if (args.count > 3) throw wrongArity(name);
    if (args.count === 3) countArg(args, 2);
  };

const runPop =
  (end: End) =>
  (view: KeyValueView, args: Args): Reply => {
    const hasCount = args.count === 3;
    const list = new TreeEdit(view, args.key(1), "list");
    if (list.before === undefined) return hasCount ? NO_LIST : null;
    const count = hasCount ? countArg(args, 2) : 1;
    if (count === 0) return [];
    const popped = hasCount ? popMany(list, list.before, end, count) : popOne(list, end);
    list.save();
    return popped;
  };

/** `LMPOP numkeys key [key …] LEFT|RIGHT [COUNT count]`; `countAt`: the argument that is the number of keys. */
export function parseMultiPop(args: Args, countAt: number): Asked {
  const endAt = countAt + 1 + keyCountArg(args, countAt);
  if (endAt >= args.count) throw syntaxError();
  const end = endArg(args, endAt);
  const keys = [countAt + 1, endAt - 1] as const;
  if (endAt + 1 === args.count) return { keys, end, count: 1 };
  if (!isOption(args, endAt + 1, "COUNT")) throw syntaxError();
  const count = countArg(args, endAt + 2, 1, "count should be greater than 0");
  if (endAt + 3 < args.count) throw syntaxError();
  return { keys, end, count };
}

/** The key, and what was taken. Without a count that is no list. */
export function popFromFirst(
  view: KeyValueView,
  args: Args,
  { keys: [first, last], end, count }: Omit<Asked, "count"> & { readonly count?: number },
): Reply {
  for (let i = first; i <= last; i += 1) {
    const list = new TreeEdit(view, args.key(i), "list");
    if (list.before === undefined) continue;
    const popped = count === undefined ? popOne(list, end) : popMany(list, list.before, end, count);
    list.save();
    return [keyReply(args.key(i)), popped];
  }
  return NO_LIST;
}

// --- In steps ---

interface Found {
  readonly key: Key;
  readonly list: Tree;
  readonly row: ItemRow;
  /** If all are as large as the outermost. */
  readonly guessedBytes: number;
}

/** Undefined when few are asked for, or there is no list. */
function findMany(
  view: WeighedView,
  args: Args,
  { keys: [first, last], end, count }: Asked,
): Found | undefined {
  for (let i = first; i <= last && count > FEW; i += 1) {
    const key = args.key(i);
    const list = readTree(view, key, "list");
    if (list === undefined) continue;
    const row = atEnd(list, end, count);
    const sample = outermost(list, end, list.size);
    return { key, list, row, guessedBytes: row.count * (sample.end - sample.start) };
  }
  return undefined;
}

/** The steps only read: what was gathered is removed at once, unread. */
const withSteps = (
  run: Run,
  parse: (args: Args) => Asked,
  replyOf: (key: Key, taken: Reply) => Reply,
): Pick<CommandSpec, "run" | "steps" | "weigh"> => ({
  run,
  weigh(view, args) {
    const asked = parse(args);
    if (view === undefined) return ITEM_WEIGHT.passed * asked.count;
    const found = findMany(view, args, asked);
    return found === undefined
      ? 0
      : ITEM_WEIGHT.passed * found.row.count + found.guessedBytes / COPIED_BYTES_A_WEIGHT;
  },
  *steps(view, args) {
    const asked = parse(args);
    const found = findMany(view, args, asked);
    if (found === undefined || !isPartFull(found.row.count, found.guessedBytes)) return run;
    const taken = yield* rowInSteps(found.list, found.row);
    return (target) => {
      checkReplyBytes(found.row.count, taken.valueBytes);
      const list = new TreeEdit(target, found.key, "list");
      removeAtEnd(list, asked.end, taken.length);
      list.save();
      return replyOf(found.key, taken);
    };
  },
});

const ONLY_KEY: Keys = [1, 1];

/** `LPOP key [count]` */
export const pop = (end: End): ReturnType<typeof withSteps> =>
  withSteps(
    inPlaceOr({ type: "list", hasOneItem: hasWords(2), run: (list) => popInPlace(list, end) }, runPop(end)),
    (args) => ({ keys: ONLY_KEY, end, count: args.count === 3 ? countArg(args, 2) : 1 }),
    (_key, taken) => taken,
  );

/** `countAt`: as `parseMultiPop` has it. */
export function multiPop(countAt: number): ReturnType<typeof withSteps> {
  const parse = (args: Args): Asked => parseMultiPop(args, countAt);
  const run: Run = (view, args) => popFromFirst(view, args, parse(args));
  return withSteps(run, parse, (key, taken) => [keyReply(key), taken]);
}
