/** Commands whose work goes by the data, as a union's does: at once where there is little, else in steps (docs/adr/0041). */
import { countOf } from "../collections/node.js";
import { rootsOf, SHAPES } from "../collections/record.js";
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

/** Of a command that takes up to so many items out of the collection at its first key. A few need no look at it. */
export const weightOfTaking = (view: WeighedView | undefined, args: Args, count: number): number =>
  ITEM_WEIGHT.edited * (count <= TREE_ITEMS_A_STEP ? count : Math.min(count, itemCountAt(view, args.key(1))));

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
