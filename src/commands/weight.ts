/**
 * What a command costs: its *weight*, counted in arguments, or in what takes as long. A thousand take a replica some 5 ms
 * (docs/adr/0041).
 */
import { EMPTY_BYTES } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { hasArity } from "./check.js";
import { decodeCommandFrom } from "./encoding.js";
import { weightOfArguments } from "./stepwise.js";
import { COMMANDS } from "./table.js";
import { DocumentWalks } from "./transactions/document-walks.js";
import { weightOfRange } from "./transactions/long-reads.js";
import { bundleOf, readWatched } from "./transactions/transact.js";
import { Args, type CommandSpec, type WeighedView } from "./types.js";

/** Of one entry of a log. A heavier write is alone in its entry, and is carried out in steps if it has any. */
export const BATCH_WEIGHT_MAX = 1_024;
/** Of what the node that was asked carries out at once: a transaction, or a read. */
export const TURN_WEIGHT_MAX = 4_096;
/** Of the commands that one connection has under way: others wait behind them for some tenths of a second. */
export const CONNECTION_WEIGHT_MAX = 16_384;

/** What is guessed for a write that goes through a whole list or backlog, and for one that makes a whole collection. */
const SEARCH_WEIGHT = 64;
const STORE_WEIGHT = 256;

export const isBundle = ({ group, access }: CommandSpec): boolean =>
  group === "transactions" && access === "write";

/** As far as it can be told without the data. A transaction is counted up to `CONNECTION_WEIGHT_MAX`. */
export function guessWeight(spec: CommandSpec | undefined, args: Args): number {
  if (spec === undefined) return args.count;
  if (isBundle(spec)) return weightOfBundle(args, guessWeight);
  if (spec.needs !== "collections") return args.count;
  if (spec.group === "stream" && hasArity(spec, args.count)) {
    const most = weightOn(undefined, spec, args);
    return Math.max(args.count, Number.isFinite(most) ? Math.min(most, BATCH_WEIGHT_MAX) : SEARCH_WEIGHT);
  }
  if (spec.routing === "transaction") return args.count + (spec.name.endsWith("STORE") ? STORE_WEIGHT : 0);
  if (spec.name === "LREM" || spec.name === "LINSERT") return args.count + SEARCH_WEIGHT;
  return weightOfArguments(spec, args);
}

/** Whether the data matters to its weight, or may. */
export const goesByData = (spec: CommandSpec): boolean => spec.weigh !== undefined || isBundle(spec);

/** Whether its cost goes by the size of its first key's value. */
export const rewrites = (spec: CommandSpec, args: Args): boolean =>
  typeof spec.rewrites === "boolean" ? spec.rewrites : spec.rewrites(args);

/** On that data; without a view, at most. A transaction is counted as by `guessWeight`. */
export function weightOn(view: WeighedView | undefined, spec: CommandSpec | undefined, args: Args): number {
  if (spec === undefined) return args.count;
  if (!goesByData(spec)) return weightOfArguments(spec, args);
  try {
    if (spec.weigh === undefined) return weightOfBundleOn(view, args);
    return args.count + spec.weigh(view, args);
  } catch (error) {
    // The command comes to the same error, and does nothing.
    if (error instanceof MinikeyError) return args.count;
    throw error;
  }
}

/** Whether it may be light, and leave the next command much more to do than the data shows before it. */
const mayUncoverWork = ({ name }: CommandSpec): boolean =>
  name === "XGROUP" || name === "RENAME" || name === "RENAMENX";

function weightOfBundleOn(view: WeighedView | undefined, args: Args): number {
  let known = view;
  const walks = view && new DocumentWalks(view);
  return weightOfBundle(args, (spec, own) => {
    const weight = weightOn(known, spec, own);
    if (spec === undefined) return weight;
    const walked = walks?.weigh({ spec, args: own }) ?? 0;
    const read = known === undefined ? 0 : weightOfRange(known, spec, own);
    if (mayUncoverWork(spec)) known = undefined;
    return weight + walked + read;
  });
}

function weightOfBundle(args: Args, weightOf: (spec: CommandSpec | undefined, args: Args) => number): number {
  const reader = bundleOf(args);
  const own = new Args(EMPTY_BYTES);
  let weight = readWatched(reader).length;
  while (reader.remaining > 0 && weight < CONNECTION_WEIGHT_MAX) {
    weight += weightOf(COMMANDS.byOpcode(decodeCommandFrom(reader, own)), own);
  }
  return weight;
}
