/**
 * Long ranges, whole collections and searches of long lists inside transactions and scripts, which are read in steps (docs/adr/0055).
 *
 * *Long* goes by the number of items alone. So many are a `LongList` of the same size also when they are read at once: replicas
 * may choose either way, and count the same towards their limits.
 */
import type { ItemRange } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Work } from "../../core/work.js";
import { SHORT_ITEMS_MAX } from "../collections/item-replies.js";
import { searchedItemsMax } from "../collections/lists.js";
import { firstKeyArgument, lastKeyArgument } from "../key-positions.js";
import type { Reply } from "../reply.js";
import { runCommand } from "../run.js";
import { ITEM_WEIGHT, itemCountAt } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, WeighedView } from "../types.js";
import { StagedView } from "./staged-view.js";
import { baseToThrowAway, neverApplied } from "./thrown-away.js";

/** In place of a reply: the command was stopped before its first item. */
export class StoppedRead {
  readonly items: number;

  constructor(items: number) {
    this.items = items;
  }
}

/** Thrown through the command. One serves for all: a stack trace would cost more than the command. */
const STOP = new Error("the range has too many items");
const NO_TERMS = { nowMs: 0, valueBytesMax: 0 };

/** It names no range: it may go through its whole collection, and answer nothing. */
export const isSearch = ({ name }: CommandSpec): boolean => name === "LPOS";

/** Argument 1 of `XREAD` is no key. */
const keyOf = ({ keys }: CommandSpec, args: Args): Key => args.key(firstKeyArgument(keys, args));

/** The items that it may go through: all of its collection, or those up to the `MAXLEN` of a search. */
function itemsInReach(view: WeighedView, spec: CommandSpec, args: Args): number {
  const items = itemCountAt(view, keyOf(spec, args));
  return items > SHORT_ITEMS_MAX && isSearch(spec) ? Math.min(items, searchedItemsMax(args)) : items;
}

/**
 * Whether it reads a range of a collection that has enough for a long one. Not of several streams: in steps the short ranges
 * among them would be a `LongList`, too.
 */
export const mayBeLongRead = (view: WeighedView, spec: CommandSpec, args: Args): boolean =>
  spec.readInSteps !== undefined &&
  spec.steps === undefined &&
  firstKeyArgument(spec.keys, args) === lastKeyArgument(spec.keys, args) &&
  itemsInReach(view, spec, args) > SHORT_ITEMS_MAX;

/** Of a command that may be a long read: its reply, unless its range has more items. */
export function readUpTo(
  view: WeighedView,
  spec: CommandSpec,
  args: Args,
  itemsMax = SHORT_ITEMS_MAX,
): Reply | StoppedRead {
  if (isSearch(spec)) return new StoppedRead(itemsInReach(view, spec, args));
  const pages = view.collections?.pagesOf(keyOf(spec, args));
  assert(pages !== undefined, "a large collection has pages");
  let items = 0;
  const expect = ({ from, to }: ItemRange): void => {
    items = to - from;
    if (items > itemsMax) throw STOP;
  };
  const reader = { read: (page: number) => pages.read(page), expect, newPage: neverApplied };
  const base = baseToThrowAway(
    (key) => view.get(key),
    () => reader,
  );
  try {
    return runCommand(spec, new StagedView(NO_TERMS, base), args);
  } catch (error) {
    if (error !== STOP) throw error;
    return new StoppedRead(items);
  }
}

/** The items that the command reads if it is a long read; else 0. It reads none of them for this. */
export function longReadItems(view: WeighedView, spec: CommandSpec, args: Args): number {
  const outcome = mayBeLongRead(view, spec, args) ? readUpTo(view, spec, args, -1) : undefined;
  return outcome instanceof StoppedRead && outcome.items > SHORT_ITEMS_MAX ? outcome.items : 0;
}

/** What those items add to the weight of its transaction (weight.ts). */
export const weightOfLongRead = (view: WeighedView, spec: CommandSpec, args: Args): number =>
  (isSearch(spec) ? ITEM_WEIGHT.sought : ITEM_WEIGHT.shown) * longReadItems(view, spec, args);

/** As `runCommand`, of a long read on a view that stays as it is meanwhile. */
export function* readLong(spec: CommandSpec, view: KeyValueView, args: Args): Work<Reply> {
  assert(spec.readInSteps !== undefined, "% can be read in steps", spec.name);
  try {
    return yield* spec.readInSteps(view, args);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}
