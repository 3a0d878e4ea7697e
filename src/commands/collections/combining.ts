/** What the commands on several sets, and on several sorted sets, have in common: their work, and how results are stored. */
import type { Members } from "../../collections/members.js";
import type { Span } from "../../collections/node.js";
import { buildingRecord, itemsOfKeys } from "../../collections/record.js";
import { orderKey } from "../../collections/sorted-set.js";
import type { Key } from "../../core/bytes.js";
import { listOf } from "../../core/lists.js";
import { itemCountAt, weightOfLengths } from "../stepwise.js";
import type { Args, LastingView, Steps, WeighedView } from "../types.js";
import { collectionsOf, replaceCollection } from "./open.js";
import type { KeyArgs } from "./repeated-keys.js";

export type Operation = "union" | "intersection" | "difference";

/**
 * Of the members that it goes through, of which a short one weighs `itemWeight`. An intersection searches those of its smallest
 * source, and a difference those of its first.
 */
export function combinedWeight(
  view: WeighedView | undefined,
  args: Args,
  { first, count }: KeyArgs,
  operation: Operation,
  itemWeight: number,
): number {
  const sizes = listOf(count, (i) => itemCountAt(view, args.key(first + i)));
  const weightAt = (i: number): number =>
    itemWeight * sizes[i] + weightOfLengths(view, args.key(first + i), sizes[i]);
  if (operation === "union") return sizes.reduce((sum, _, i) => sum + weightAt(i), 0);
  return (
    count * weightAt(operation === "difference" ? 0 : sizes.indexOf(sizes.reduce((a, b) => Math.min(a, b))))
  );
}

/** In the place of whatever the key holds; the reply is how many they are. Those of a sorted set are in its order. */
export function* storeMembers(view: LastingView, key: Key, type: "set" | "zset", members: Members): Steps {
  const { names, length } = members;
  const keyAt = (i: number): Span =>
    type === "set" ? names.at(i) : orderKey(members.scoreAt(i), names.at(i));
  const items = yield* itemsOfKeys(length, keyAt);
  const record = yield* buildingRecord(type, items, collectionsOf(view).pagesOf(key));
  return (target) => {
    if (length === 0) target.delete(key);
    else replaceCollection(target, key, type, record, 0);
    return length;
  };
}
