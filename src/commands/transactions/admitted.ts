/** The commands of a transaction or a script, checked and in the form in which they are carried out. */
import { assert } from "../../core/assert.js";
import { allocUnsafeBytes } from "../../core/bytes.js";
import { type AdmissionRules, checkCommand } from "../check.js";
import type { Derivation } from "../derived/derivation.js";
import { specOf } from "../table.js";
import { type Args, type CommandSpec, makeArgs } from "../types.js";
import type { BundledCommand } from "./bundle.js";

/** Throws `MinikeyError`. */
export function admitted(spec: CommandSpec, args: Args, rules: AdmissionRules): BundledCommand {
  const checked = checkCommand(spec, args, rules);
  return { spec: checked === args ? spec : (specOf(checked) ?? spec), args: checked };
}

/** Throws `MinikeyError` when one of them is refused. */
export function askedBy({ asks }: Derivation, rules: AdmissionRules): BundledCommand[] {
  return asks.map((words) => {
    const args = makeArgs(words, allocUnsafeBytes);
    const spec = specOf(args);
    assert(spec !== undefined, "what a command is derived from is in the table");
    return admitted(spec, args, rules);
  });
}
