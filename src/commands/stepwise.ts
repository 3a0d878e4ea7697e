/** Commands whose work goes by the data, as a union's does: at once where there is little, else in steps (docs/adr/0041). */
import { countOf } from "../collections/node.js";
import { itemTree, rootsOf, SHAPES } from "../collections/record.js";
import type { Key } from "../core/bytes.js";
import { isCollection } from "../core/value-types.js";
import { atOnce, TREE_ITEMS_A_STEP } from "../core/work.js";
import type { Reply } from "./reply.js";
import type {
  Args,
  CollectionEdit,
  CommandSpec,
  Finish,
  KeyValueView,
  LastingView,
  Run,
  Steps,
  Weigh,
  WeighedView,
} from "./types.js";

/** The weight of one item (weight.ts), by what is done with it. */
export const ITEM_WEIGHT = {
  /** An entry of a stream that a consumer gets: its group and the consumer each note that. */
  delivered: 4,
  /** Searched for in a tree, or removed from one. */
  edited: 1,
  /** Hashed, sorted, and put into a new collection. */
  combined: 1 / 2,
  /** Hashed. */
  matched: 1 / 6,
  /** Copied into a reply. */
  shown: 1 / 8,
  /** Compared. */
  passed: 1 / 32,
  /** The same in a search that ends with what it finds, which is mostly near an end. */
  sought: 1 / 256,
};

/** A field or member weighs 1 more for so much of its length: it is hashed and compared byte by byte. */
export const NAME_BYTES_A_WEIGHT = 256;

/** Their number, and what the lengths of fields or members add. */
export function weightOfArguments({ items, group }: CommandSpec, args: Args): number {
  if (items === undefined || group === "list" || group === "stream") return args.count;
  // The values of a hash are only copied.
  const stride = group === "hash" ? items.width : 1;
  let weight = args.count;
  for (let i = 2; i < args.count; i += stride)
    weight += Math.floor(args.lengthBytes(i) / NAME_BYTES_A_WEIGHT);
  return weight;
}

export const stepwise = (
  weigh: Weigh,
  steps: (view: LastingView, args: Args) => Steps,
): Pick<CommandSpec, "steps" | "weigh"> & { readonly run: Run } => ({
  run: (view, args) => atOnce(steps(view, args))(view, args),
  steps,
  weigh,
});

/** What their lengths add to the weight of so many items of the collection at that key, if all are like those of its first leaf. */
export function weightOfLengths(view: WeighedView | undefined, key: Key, count: number): number {
  const entry = count === 0 ? undefined : view?.get(key);
  if (entry === undefined || !isCollection(entry.type) || view?.collections === undefined) return 0;
  const tree = itemTree(entry.type, entry, view.collections.pagesOf(key));
  const { leaf } = tree.leafAt(0);
  const itemBytes = (leaf.end - leaf.start) / Math.max(1, countOf(leaf, tree.shape));
  return count * Math.floor(itemBytes / NAME_BYTES_A_WEIGHT);
}

/** Of a command that takes up to so many items out of the collection at that key. A few need no look at it. */
export function weightOfTaking(view: WeighedView | undefined, key: Key, count: number): number {
  if (count <= TREE_ITEMS_A_STEP) return ITEM_WEIGHT.edited * count;
  const taken = Math.min(count, itemCountAt(view, key));
  return ITEM_WEIGHT.edited * taken + weightOfLengths(view, key, taken);
}

/** What the steps of an edit end with. */
export function saving(edit: CollectionEdit, reply: Reply): Finish {
  const finish = (view: KeyValueView): Reply => {
    edit.save(view);
    return reply;
  };
  finish.edit = edit;
  return finish;
}

/** Of the collection at that key; 0 for anything else. Without a view there may be any number. */
export function itemCountAt(view: WeighedView | undefined, key: Key): number {
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const entry = view.get(key);
  if (entry === undefined || !isCollection(entry.type)) return 0;
  return countOf(rootsOf(entry)[0], SHAPES[entry.type]);
}
