/** Which commands are derived from others (derivation.ts). */
import { hasArity } from "../check.js";
import type { Args, CommandSpec } from "../types.js";
import type { Derive } from "./derivation.js";
import { deriveDump, deriveRestore } from "./dump.js";
import { deriveLcs } from "./lcs.js";
import { VALUE_FACTS } from "./value-facts.js";

export const DERIVED_COMMANDS: ReadonlyMap<string, Derive> = new Map([
  ["DUMP", deriveDump],
  ["LCS", deriveLcs],
  ["RESTORE", deriveRestore],
  ["RESTORE-ASKING", deriveRestore],
]);

const SUBCOMMANDS = new Map(Object.entries(VALUE_FACTS));

/** Undefined for any other command, and for a subcommand with a wrong number of arguments. */
export function deriverOf({ name }: CommandSpec, args: Args): Derive | undefined {
  if (name !== "OBJECT" && name !== "MEMORY") return DERIVED_COMMANDS.get(name);
  const subcommand = SUBCOMMANDS.get(`${name} ${args.text(1).toUpperCase()}`);
  return subcommand !== undefined && hasArity(subcommand, args.count) ? subcommand.derive : undefined;
}
