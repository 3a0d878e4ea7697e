/** Finds the pages of a command: each of its items by itself, and each command of a transaction. */
import { COLLECTION_GROUPS } from "../../commands/collections/command.js";
import { allKeysOf } from "../../commands/plan.js";
import { COMMANDS } from "../../commands/table.js";
import { commandsInBundle } from "../../commands/transactions/transact.js";
import { Args, type CommandSpec } from "../../commands/types.js";
import { BATCH_WEIGHT_MAX, isBundle, weightOn } from "../../commands/weight.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { isPaged } from "../partition/copied-records.js";
import { LOGGED_READ, loggedReadIn } from "../partition/logged-read.js";
import { type NodeCommandSpec, ONCE, unwrapped } from "../partition/node-commands.js";
import { type ColdSource, entryIn } from "./cold-trees.js";
import { DryRun } from "./dry-run.js";
import { wayToItem } from "./item-ways.js";
import { type Rounds, TOGETHER_MAX, together } from "./rounds.js";

export interface AnyCommand {
  readonly spec: CommandSpec | NodeCommandSpec | undefined;
  /** They stay as they are. */
  readonly args: Args;
}

/** Of one command. The pages of more would push each other out of memory. */
const ITEMS_MAX = 16_384;
/** Of the arguments of one run, which may copy them. */
const ARGS_BYTES_MAX = 256 * 1024;

function inside(command: AnyCommand): { readonly spec: CommandSpec | undefined; readonly args: Args } {
  const { spec, args } = command;
  if (spec?.opcode === ONCE.opcode) return unwrapped(args);
  if (spec === LOGGED_READ) return loggedReadIn(args);
  return { spec: spec === undefined || "apply" in spec ? undefined : spec, args };
}

export function mayReadPages(command: AnyCommand): boolean {
  const { spec } = inside(command);
  return spec !== undefined && (isBundle(spec) || COLLECTION_GROUPS.has(spec.group));
}

/** Once its keys are loaded. Each command of a transaction runs on the data as they are before it. */
export function* pagesOfCommand(source: ColdSource, command: AnyCommand): Rounds {
  try {
    const { spec, args } = inside(command);
    if (spec !== undefined && isBundle(spec)) {
      yield* pagesOfCommands(
        source,
        commandsInBundle(args, (opcode) => COMMANDS.byOpcode(opcode)),
      );
    } else if (spec !== undefined && COLLECTION_GROUPS.has(spec.group)) yield* pagesOfOne(source, spec, args);
  } catch (error) {
    // That is its reply when it is carried out.
    if (!(error instanceof MinikeyError)) throw error;
  }
}

export function pagesOfCommands(source: ColdSource, commands: Iterable<AnyCommand>): Rounds {
  function* each(): Generator<Rounds> {
    for (const command of commands) yield pagesOfCommand(source, command);
  }
  return together(each());
}

function* pagesOfOne(source: ColdSource, spec: CommandSpec, args: Args): Rounds {
  if (spec.items === undefined && args.count > BATCH_WEIGHT_MAX) return;
  const key = allKeysOf(spec, args).find((each) => hasPages(source, each));
  if (key === undefined) return;
  const { items } = spec;
  if (items === undefined || args.count <= 2 + items.width) {
    yield* pagesOfPart(source, key, spec, args);
    return;
  }
  const first = yield* new DryRun(source).rounds(key, (view) => items.firstIn(view, args));
  if (first === undefined || first >= args.count) return;
  // All that is pushed to a list goes the way of the first.
  const count = Math.min(
    Math.floor((args.count - first) / items.width),
    spec.group === "list" ? 1 : ITEMS_MAX,
  );
  const stride = Math.ceil(count / TOGETHER_MAX);
  const runs = function* (areSamples: boolean): Generator<Rounds> {
    for (let i = 0; i < count; i += 1) {
      if ((i % stride === 0) === areSamples)
        yield pagesOfPart(source, key, spec, withOneItem(args, first, items.width, i));
    }
  };
  let hasLacked = false;
  for (const keys of together(runs(true))) {
    hasLacked ||= keys.length > 0;
    yield keys;
  }
  // Else the collection seems to be in memory.
  if (hasLacked) yield* together(runs(false));
}

function hasPages(source: ColdSource, key: Key): boolean {
  const entry = entryIn(source, key);
  return entry !== undefined && isPaged(entry);
}

function withOneItem(args: Args, first: number, width: number, i: number): Args {
  const one = new Args(args.bytes);
  one.pushRange(args, 0, first);
  one.pushRange(args, first + i * width, first + (i + 1) * width);
  return one;
}

function* pagesOfPart(source: ColdSource, key: Key, spec: CommandSpec, args: Args): Rounds {
  if (args.bytesUsed <= ARGS_BYTES_MAX)
    yield* wayToItem(source, spec, args) ?? dryRun(source, key, spec, args);
}

/** Not of a heavy command, which is carried out in steps. */
function dryRun(source: ColdSource, key: Key, spec: CommandSpec, args: Args): Rounds<unknown> {
  return new DryRun(source).rounds(key, (view) => {
    if (weightOn(view, spec, args) <= BATCH_WEIGHT_MAX) spec.run?.(view, args);
  });
}
