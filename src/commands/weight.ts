/**
 * What a command costs, as far as that can be told without the data: its *weight*, counted in arguments. A thousand take a
 * replica some 5 ms (docs/adr/0041).
 */
import { COMMANDS } from "./table.js";
import { bundleOf, readWatched } from "./transact.js";
import type { Args, CommandSpec } from "./types.js";

/** Of one entry of a log. A heavier write is alone in its entry, and is carried out in steps if it has any. */
export const BATCH_WEIGHT_MAX = 1_024;
/** Of the commands that one connection has under way: others wait behind them for some tenths of a second. */
export const CONNECTION_WEIGHT_MAX = 16_384;

/** What is added for a write that goes through a whole list, and for one that makes a whole collection. */
const SEARCH_WEIGHT = 64;
const STORE_WEIGHT = 256;

function extraWeightOf(spec: CommandSpec | undefined): number {
  if (spec?.needs !== "collections") return 0;
  if (spec.routing === "transaction") return spec.name.endsWith("STORE") ? STORE_WEIGHT : 0;
  return spec.name === "LREM" || spec.name === "LINSERT" ? SEARCH_WEIGHT : 0;
}

/** `spec`: undefined for a node's own command. A transaction is counted up to `CONNECTION_WEIGHT_MAX`. */
export function weightOf(spec: CommandSpec | undefined, args: Args): number {
  const isBundle = spec?.group === "transactions" && spec.access === "write";
  return isBundle ? weightOfBundle(args) : args.count + extraWeightOf(spec);
}

function weightOfBundle(args: Args): number {
  const reader = bundleOf(args);
  let weight = readWatched(reader).length;
  while (reader.remaining > 0) {
    const spec = COMMANDS.byOpcode(reader.varint());
    const count = reader.varint();
    weight += 1 + count + extraWeightOf(spec);
    if (weight >= CONNECTION_WEIGHT_MAX) break;
    for (let i = 0; i < count; i += 1) reader.skip(reader.varint());
  }
  return weight;
}
