/**
 * Long ranges and whole collections inside transactions and scripts, which are read in steps (docs/adr/0055).
 *
 * *Long* goes by the number of items alone. So many are a `LongList` of the same size also when they are read at once: replicas
 * may choose either way, and count the same towards their limits.
 */
import type { ItemRange } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import type { Work } from "../../core/work.js";
import { SHORT_ITEMS_MAX } from "../collections/item-replies.js";
import type { Reply } from "../reply.js";
import { runCommand } from "../run.js";
import { itemCountAt } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, WeighedView } from "../types.js";
import { StagedView } from "./staged-view.js";
import { baseToThrowAway, neverApplied } from "./thrown-away.js";

/** Thrown through the command. One serves for all: a stack trace would cost more than the command. */
const RANGE_FOUND = new Error("the command has found its range");
const NO_TERMS = { nowMs: 0, valueBytesMax: 0 };

/** The items that the command reads if these are many; else 0. It is run as far as to its first item. */
export function longReadItems(view: WeighedView, spec: CommandSpec, args: Args): number {
  const isRange = spec.readInSteps !== undefined && spec.steps === undefined && spec.keys.first === 1;
  if (!isRange || itemCountAt(view, args.key(1)) <= SHORT_ITEMS_MAX) return 0;
  const pages = view.collections?.pagesOf(args.key(1));
  assert(pages !== undefined, "a large collection has pages");
  let count = 0;
  const expect = ({ from, to }: ItemRange): never => {
    count = to - from;
    throw RANGE_FOUND;
  };
  const reader = { read: (page: number) => pages.read(page), expect, newPage: neverApplied };
  const base = baseToThrowAway(
    (key) => view.get(key),
    () => reader,
  );
  try {
    runCommand(spec, new StagedView(NO_TERMS, base), args);
  } catch (error) {
    if (error !== RANGE_FOUND) throw error;
  }
  return count > SHORT_ITEMS_MAX ? count : 0;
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
