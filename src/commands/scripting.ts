/**
 * `SCRIPT.RUN run numkeys key … arg …`: the node's own, see script-runner.ts. `EVAL` and its kin are answered by the
 * connection.
 */
import { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import { countArg, countedKeys } from "./collections/count-args.js";
import { refusedEventually } from "./eventual.js";
import type { Reply } from "./reply.js";
import { runCommand } from "./run.js";
import { command, numberArg } from "./spec.js";
import type { Args, CommandSpec, KeyValueView } from "./types.js";

export const SCRIPT_RUN: CommandSpec = command({
  name: "SCRIPT.RUN",
  // Of commands that EXEC carries out together. Never in a log.
  opcode: 225,
  arity: -3,
  keys: countedKeys(2),
  routing: "transaction",
  isStaged: true,
  access: "write",
  eventual: refusedEventually(
    "EVAL",
    "replicas merge what it writes key by key, and others may see a part of it",
  ),
  needs: "transactions",
  group: "scripting",
  summary: "Carry a script out",
  internal: true,
  check(args) {
    if (countArg(args, 2) > args.count - 3)
      throw new MinikeyError("SYNTAX", "it has fewer keys than it says");
  },
  run: (view, args) => scriptsOf(view).carryOut(numberArg(args, 1), view, args),
  *slices(args) {
    const run = (view: KeyValueView) => runCommand(SCRIPT_RUN, view, args);
    return yield { run, steps: (view) => scriptSteps(view, args), work: args.count, findsKeys: true };
  },
});

/** What `SCRIPT.RUN` does, for a script that is slow. */
export const scriptSteps = (view: KeyValueView, args: Args): Work<Reply> =>
  scriptsOf(view).steps(numberArg(args, 1), view, args);

function scriptsOf({ scripts }: KeyValueView): NonNullable<KeyValueView["scripts"]> {
  if (scripts === undefined) throw new MinikeyError("UNSUPPORTED", "this node runs no scripts");
  return scripts;
}
