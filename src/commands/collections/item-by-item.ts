/** Commands that do the same for each of any number of items, as `SADD` and `HMGET` do: at once, or in steps (docs/adr/0041). */
import { listOf } from "../../core/lists.js";
import { TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { LongList, type Reply, Slice } from "../reply.js";
import { NAME_BYTES_A_WEIGHT, saving } from "../stepwise.js";
import type { Args, CollectionEdit, CommandSpec, LastingView, Run } from "../types.js";
import { SHORT_ITEMS_MAX } from "./item-replies.js";

/** One such command under way. */
export interface ItemEdit {
  /** The argument that the first item begins at. */
  readonly first: number;
  /** Takes the item that begins at argument `i`, and writes nothing. */
  readonly take: (i: number) => void;
  /** Asked once all items are taken. Undefined when they have changed nothing. */
  readonly toSave: () => CollectionEdit | undefined;
  /** Asked then, too, and before the edit is saved. */
  readonly reply: () => Reply;
}

/** Of a command that finds nothing to count. */
export const NO_ITEMS: ItemEdit = {
  first: Number.POSITIVE_INFINITY,
  take: () => undefined,
  toSave: () => undefined,
  reply: () => 0,
};

/** Takes the items from argument `first` on. Long ones fill a step sooner. */
function* taking(args: Args, first: number, width: number, take: (i: number) => void): Work {
  let weight = 0;
  for (let i = first; i + width <= args.count; i += width) {
    take(i);
    const sizeBytes = args.lengthBytes(i) + (width === 2 ? args.lengthBytes(i + 1) : 0);
    weight += 1 + Math.floor(sizeBytes / NAME_BYTES_A_WEIGHT);
    if (weight < TREE_ITEMS_A_STEP) continue;
    weight = 0;
    yield;
  }
}

/** `width`: the arguments of one item. */
export const itemByItem = (
  width: 1 | 2,
  begin: (view: LastingView, args: Args) => ItemEdit,
): Pick<CommandSpec, "steps" | "items"> & { readonly run: Run } => ({
  items: { width, firstIn: (view, args) => begin(view, args).first },
  run(view, args) {
    const { first, take, toSave, reply } = begin(view, args);
    for (let i = first; i + width <= args.count; i += width) take(i);
    const answer = reply();
    toSave()?.save(view);
    return answer;
  },
  *steps(view, args) {
    const { first, take, toSave, reply } = begin(view, args);
    yield* taking(args, first, width, take);
    const edit = toSave();
    return edit === undefined ? reply : saving(edit, reply());
  },
});

/** Of a read `… key item [item …]` with one answer for each. `begin` returns what answers for argument `i`. */
export const answeringEach = (
  begin: (view: LastingView, args: Args) => (i: number) => Reply,
): Pick<CommandSpec, "run" | "steps" | "items"> => ({
  items: { width: 1, firstIn: () => 2 },
  run(view, args) {
    const answer = begin(view, args);
    return listOf(args.count - 2, (i) => answer(i + 2));
  },
  *steps(view, args) {
    const answer = begin(view, args);
    const replies: Reply[] = [];
    yield* taking(args, 2, 1, (i) => replies.push(answer(i)));
    // A long list is retained without a copy, which values would need.
    if (replies.length <= SHORT_ITEMS_MAX || replies.some((reply) => reply instanceof Slice))
      return () => replies;
    return () => new LongList(replies.length, 0, (i) => replies[i]);
  },
});

/** Of `… key item [item …]`, which answers how many items have changed something. `change` says whether one has. */
export function counting(edit: CollectionEdit, change: (i: number) => boolean): ItemEdit {
  let count = 0;
  return {
    first: 2,
    take(i) {
      if (change(i)) count += 1;
    },
    toSave: () => (count > 0 ? edit : undefined),
    reply: () => count,
  };
}
