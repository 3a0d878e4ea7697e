/** EVAL, EVALSHA, their forms that only read, and SCRIPT. Source: Redis 7.2, `eval.c`. */

import { unsupported } from "../../../commands/errors.js";
import { OK, type Reply } from "../../../commands/reply.js";
import type { Scripts } from "../../../commands/script-runner.js";
import { isWord } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { type Bytes, copyBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Database } from "../../../node/protocol/database.js";
import { goesByItself } from "../leaving.js";
import { InTurn } from "../replies/in-turn.js";
import { askThis } from "./ask.js";
import { Evaluation, LibraryEvaluation } from "./evaluation.js";
import { type LocalHandler, type LocalServices } from "./services.js";
import { container, type Subcommand } from "./subcommands.js";

const bytesAt = (args: Args, i: number): Bytes => copyBytes(args.bytes, args.start(i), args.end(i));

const evaluate =
  (spec: CommandSpec): LocalHandler =>
  (services, client, args) => {
    const scripts = scriptsOf(services);
    const Kind = goesByItself(client.session) ? LibraryEvaluation : Evaluation;
    if (scripts.isReady) return new Kind(scripts, services, client, { spec, args });
    // The first script of a node, or of a new engine.
    const own = copyArgs(args);
    const { principal, context } = client.session;
    const asker = { principal: services.access.asItIs(principal), context };
    return Promise.all([scripts.prepare(), client.awaitEarlier()]).then(async () => {
      const evaluation = new Kind(scripts, services, client, { spec, args: own }, asker);
      return evaluation.finish(await askThis(services, context, evaluation.args));
    });
  };

export function scriptsOf({ database: { scripts } }: LocalServices): Scripts {
  if (scripts === undefined) throw unsupported("EVAL", "this node runs no scripts");
  return scripts;
}

const withScripts =
  (run: (scripts: Scripts, args: Args, database: Database) => Reply): LocalHandler =>
  (services, _client, args) => {
    const scripts = scriptsOf(services);
    if (scripts.isReady) return run(scripts, args, services.database);
    const own = copyArgs(args);
    return scripts.prepare().then(() => run(scripts, own, services.database));
  };

/** Its reply waits for the other nodes, and later commands do not. */
const loadScript: LocalHandler = (services, _client, args) => {
  const scripts = scriptsOf(services);
  const source = bytesAt(args, 2);
  const passOn = (name: string) => services.database.loadedScripts?.passOn(name, source);
  if (scripts.isReady) {
    const name = scripts.load(source);
    return new InTurn(() => name, passOn(name));
  }
  return scripts.prepare().then(async () => {
    const name = scripts.load(source);
    await passOn(name);
    return name;
  });
};

const NO_SCRIPT_RUNS = new MinikeyError("NOT_BUSY", "No scripts in execution right now.");

const SCRIPT_SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  LOAD: {
    arity: 3,
    countMax: 3,
    help: "<script> -- Load a script into the scripts cache without executing it.",
    flags: ["noscript", "stale"],
    run: loadScript,
  },
  EXISTS: {
    arity: -3,
    help: "<sha1> [<sha1> ...] -- Return information about the existence of the scripts in the script cache.",
    flags: ["noscript"],
    run: withScripts((scripts, args) =>
      Array.from({ length: args.count - 2 }, (_, i) => (scripts.has(args.text(i + 2).toLowerCase()) ? 1 : 0)),
    ),
  },
  FLUSH: {
    arity: -2,
    countMax: 3,
    help: "[ASYNC|SYNC] -- Flush the Lua scripts cache.",
    flags: ["noscript"],
    run: withScripts((scripts, args, { loadedScripts }) => {
      if (args.count === 3 && !isWord(args, 2, "ASYNC") && !isWord(args, 2, "SYNC")) {
        throw new MinikeyError("SYNTAX", "SCRIPT FLUSH only support SYNC|ASYNC option");
      }
      scripts.flush();
      loadedScripts?.forget();
      return OK;
    }),
  },
  KILL: {
    arity: 2,
    help: "-- Stop the slow scripts of this node: they have then done nothing.",
    flags: ["noscript", "allow_busy"],
    run: ({ database }) => (database.scripts?.kill() === true ? OK : NO_SCRIPT_RUNS),
  },
  DEBUG: {
    arity: 3,
    help: "(YES|SYNC|NO) -- Refused; there is no debugger.",
    flags: ["noscript"],
    run: () => unsupported("SCRIPT DEBUG", "there is no debugger"),
  },
};

export const scriptCommand = container("SCRIPT", SCRIPT_SUBCOMMANDS, { categories: ["@slow", "@scripting"] });

export const isEvaluation = ({ script }: CommandSpec): boolean => script !== undefined;

export const SCRIPT_HANDLERS: ReadonlyMap<string, LocalHandler> = new Map(
  COMMANDS.specs.filter(isEvaluation).map((spec) => [spec.name, evaluate(spec)]),
);
