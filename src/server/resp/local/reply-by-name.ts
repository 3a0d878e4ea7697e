/**
 * A reply that says something of each name in a command, as that of `COMMAND INFO`. A short name may have a long description, and
 * be repeated: so each is made once, the names are gone through in steps, and a long reply is sent in parts.
 */
import { inForm, type ListForm, LongList, MapReply, type Reply, SetReply } from "../../../commands/reply.js";
import { type Args, copyArgs } from "../../../commands/types.js";
import { ITEMS_A_QUEUED_STEP } from "../../../core/step-queue.js";
import { countUpTo, type Work } from "../../../core/work.js";
import { InSteps } from "../in-steps.js";
import { PART_ITEMS_MAX } from "../replies/long-reply.js";
import { estimateReplyBytes, FRAME_BYTES } from "../replies/reply-size.js";

/** What the reply has for a name, which is in lower case. */
type ItemsOf = (name: string) => readonly Reply[];

interface Said {
  readonly items: readonly Reply[];
  /** With those inside them, on all levels. */
  readonly count: number;
  readonly valueBytes: number;
}

/** The names are the arguments from `first` on. */
export const replyByName = (args: Args, first: number, form: ListForm, itemsOf: ItemsOf): InSteps =>
  new InSteps(gathering(copyArgs(args), first, form, itemsOf));

function* gathering(args: Args, first: number, form: ListForm, itemsOf: ItemsOf): Work<Reply> {
  const remembered = new Map<string, Said>();
  const items: Reply[] = [];
  let [count, valueBytes] = [0, 0];
  const add = (i: number): void => {
    const name = args.text(first + i).toLowerCase();
    const said = remembered.get(name) ?? measure(itemsOf(name));
    // Not what is unknown: a client may make up any number of names.
    if (said.count > 1) remembered.set(name, said);
    items.push(...said.items);
    count += said.count;
    valueBytes += said.valueBytes;
  };
  yield* countUpTo(args.count - first, add, ITEMS_A_QUEUED_STEP);
  if (count <= PART_ITEMS_MAX) return inForm(items, form);
  // What is answered in the first step is written at once.
  yield;
  return new LongList(items.length, valueBytes, (i) => items[i], form, count - items.length);
}

function measure(items: readonly Reply[]): Said {
  const count = countInside(items);
  return { items, count, valueBytes: estimateReplyBytes(items) - FRAME_BYTES * (1 + count) };
}

function countInside(reply: Reply): number {
  if (reply instanceof SetReply) return countInside(reply.items);
  if (reply instanceof MapReply) return reply.entries.reduce((sum, pair) => sum + countInside(pair), 0);
  if (!Array.isArray(reply)) return 0;
  return (reply as readonly Reply[]).reduce<number>((sum, item) => sum + 1 + countInside(item), 0);
}
