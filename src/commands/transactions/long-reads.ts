/**
 * Ranges, whole collections and searches of lists inside transactions and scripts: what they weigh, and the steps in which long
 * ones are read (docs/adr/0055).
 *
 * *Long* goes by the number of items alone. So many are a `LongList` of the same size also when they are read at once: replicas
 * may choose either way, and count the same towards their limits.
 */
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import type { Work } from "../../core/work.js";
import { SHORT_ITEMS_MAX } from "../collections/item-replies.js";
import { firstKeyArgument, lastKeyArgument } from "../key-positions.js";
import type { Reply } from "../reply.js";
import { ITEM_WEIGHT, itemCountAt } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, WeighedView } from "../types.js";

/** An entry of a stream is a list with another inside. */
const ITEMS_AN_ENTRY = 2;

/** It names no range: it may go through its whole collection, and answer nothing. */
export const isSearch = ({ name }: CommandSpec): boolean => name === "LPOS";

/** As `countRead`; 0 for a command that answers an error. */
export function itemsReadBy(view: WeighedView, spec: CommandSpec, args: Args): number {
  try {
    return spec.countRead?.(view, args) ?? 0;
  } catch (error) {
    if (error instanceof MinikeyError) return 0;
    throw error;
  }
}

/** Never one of several streams: in steps the short ranges among them would be a `LongList`, too. */
export function isLongRead(view: WeighedView, spec: CommandSpec, args: Args): boolean {
  if (spec.countRead === undefined || spec.readInSteps === undefined) return false;
  const keyAt = firstKeyArgument(spec.keys, args);
  if (keyAt !== lastKeyArgument(spec.keys, args)) return false;
  return (
    itemCountAt(view, args.key(keyAt)) > SHORT_ITEMS_MAX && itemsReadBy(view, spec, args) > SHORT_ITEMS_MAX
  );
}

/** What the items of its range add to the weight of its transaction (weight.ts); 0 for a command that reads none. */
export function weightOfRange(view: WeighedView, spec: CommandSpec, args: Args): number {
  const items = itemsReadBy(view, spec, args);
  if (isSearch(spec)) return items > SHORT_ITEMS_MAX ? ITEM_WEIGHT.sought * items : 0;
  return ITEM_WEIGHT.shown * (spec.group === "stream" ? ITEMS_AN_ENTRY : 1) * items;
}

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
