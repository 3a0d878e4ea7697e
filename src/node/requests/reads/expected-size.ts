/** How large the reply to a read of collections will be, before it is read. */
import { estimateBytes } from "../../../collections/size.js";
import { namedKeys } from "../../../commands/plan.js";
import { itemCountAt } from "../../../commands/stepwise.js";
import { itemsReadBy } from "../../../commands/transactions/long-reads.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { isCollection } from "../../../core/value-types.js";
import type { StoreView } from "../../partition/store-view.js";
import { mayEndEarly } from "./searches.js";

/** Of a range or of named items their share of the collections, and of any other read but a search all of them. A whole number. */
export function expectedReplyBytes(view: StoreView, spec: CommandSpec, args: Args): number {
  if (mayEndEarly(spec)) return 0;
  let [items, sizeBytes] = [0, 0];
  for (const key of namedKeys(spec, args)) {
    items += itemCountAt(view, key);
    const entry = view.get(key);
    if (entry !== undefined && isCollection(entry.type))
      sizeBytes += estimateBytes(entry.type, entry, view.pages);
  }
  return Math.ceil((sizeBytes * Math.min(items, itemsAskedFor(view, spec, args))) / Math.max(1, items));
}

function itemsAskedFor(view: StoreView, spec: CommandSpec, args: Args): number {
  if (spec.countRead !== undefined) return itemsReadBy(view, spec, args);
  return spec.items === undefined ? Number.POSITIVE_INFINITY : args.count;
}
