/** EVAL, EVALSHA, their forms that only read, and SCRIPT. Source: Redis 7.2, `eval.c`. */
import { OK, type Reply } from "../../../commands/reply.js";
import type { Scripts } from "../../../commands/script-runner.js";
import { SCRIPT_RUN } from "../../../commands/scripting.js";
import { isWord, numberArg } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { allocUnsafeBytes, type Bytes, copyBytes, copyInto } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { makeArgs } from "../../../node/partition/node-commands.js";
import { askThis } from "./ask.js";
import { type Client, Forwarded, type LocalHandler, type LocalServices } from "./services.js";
import { container } from "./subcommands.js";
import { unsupported } from "./unsupported.js";

const FIRST_KEY = 3;

const bytesAt = (args: Args, i: number): Bytes => copyBytes(args.bytes, args.start(i), args.end(i));

function checkKeyCount(args: Args): void {
  const count = numberArg(args, 2);
  if (count > args.count - FIRST_KEY) {
    throw new MinikeyError("BAD_REQUEST", "Number of keys can't be greater than number of args");
  }
  if (count < 0) throw new MinikeyError("BAD_REQUEST", "Number of keys can't be negative");
}

/** Which of the keys have no bytes: the data knows no such keys. */
function emptyKeysOf(args: Args): number[] {
  const keyCount = numberArg(args, 2);
  const places: number[] = [];
  for (let i = 0; i < keyCount; i += 1) if (args.lengthBytes(FIRST_KEY + i) === 0) places.push(i);
  return places;
}

/** `SCRIPT.RUN` with the client's arguments, without the empty keys. */
function runArgs(run: number, given: Args, emptyKeys: number): Args {
  const keyCount = numberArg(given, 2);
  let keptBytes = 0;
  for (let i = FIRST_KEY; i < given.count; i += 1) keptBytes += given.lengthBytes(i);
  const words = [SCRIPT_RUN.name, String(run), String(keyCount - emptyKeys)];
  const args = makeArgs(words, (sizeBytes) => allocUnsafeBytes(sizeBytes + keptBytes));
  for (let i = FIRST_KEY; i < given.count; i += 1) {
    const sizeBytes = given.lengthBytes(i);
    if (sizeBytes === 0 && i < FIRST_KEY + keyCount) continue;
    const at = args.end(args.count - 1);
    copyInto(args.bytes, at, given.bytes, given.start(i), given.end(i));
    args.push(at, at + sizeBytes);
  }
  return args;
}

/** A script that was begun: the data carries it out, and `finish` makes the client's reply of what that answers. */
export interface Evaluation {
  readonly args: Args;
  readonly finish: (reply: Reply) => Reply;
  /** In its place, when nothing was carried out. */
  readonly abandon: () => void;
}

/** `scripts` are ready. Throws `MinikeyError` for what is no script, or none that is known. */
export function beginEvaluation(
  scripts: Scripts,
  { access, database }: LocalServices,
  { session }: Client,
  { spec: { name: commandName }, args }: { readonly spec: CommandSpec; readonly args: Args },
): Evaluation {
  checkKeyCount(args);
  const isSource = !commandName.startsWith("EVALSHA");
  const isReadOnly = commandName.endsWith("_RO");
  const name = isSource ? scripts.load(bytesAt(args, 1)) : args.key(1).toLowerCase();
  const { principal, context } = session;
  // A copy: the commands behind the script may select another keyspace before it runs.
  const selected = { keyspace: context.keyspace, number: context.number };
  const emptyKeys = emptyKeysOf(args);
  const run = scripts.begin({
    name,
    isReadOnly,
    emptyKeys,
    refusal: (spec, asked) => access.refusal(principal, spec, asked, selected),
  });
  return {
    args: runArgs(run, args, emptyKeys.length),
    finish(reply) {
      const publications = scripts.end(run);
      // A script's own error comes with what it did before. Any other says that it was not committed, or not for certain.
      if (reply instanceof MinikeyError && reply.code !== "SCRIPT_ERROR") return reply;
      for (const { kind, channel, message } of publications) {
        const published = { bytes: message, start: 0, end: message.length };
        database.pubsub.publish({ kind, channel: channel.latin1Slice(), ...published });
      }
      return reply;
    },
    abandon: () => void scripts.end(run),
  };
}

const evaluate =
  (spec: CommandSpec): LocalHandler =>
  (services, client, args) => {
    const scripts = scriptsOf(services);
    if (scripts.isReady) {
      const evaluation = beginEvaluation(scripts, services, client, { spec, args });
      return new Forwarded(evaluation.args, evaluation.finish, evaluation.abandon);
    }
    // Once in a node's life.
    const own = copyArgs(args);
    return scripts.prepare().then(async () => {
      const evaluation = beginEvaluation(scripts, services, client, { spec, args: own });
      return evaluation.finish(await askThis(services, client.session.context, evaluation.args));
    });
  };

export function scriptsOf({ database: { scripts } }: LocalServices): Scripts {
  if (scripts === undefined) throw unsupported("EVAL", "this node runs no scripts");
  return scripts;
}

const withScripts =
  (run: (scripts: Scripts, args: Args) => Reply): LocalHandler =>
  (services, _client, args) => {
    const scripts = scriptsOf(services);
    if (scripts.isReady) return run(scripts, args);
    const own = copyArgs(args);
    return scripts.prepare().then(() => run(scripts, own));
  };

const NO_SCRIPT_RUNS = new MinikeyError("NOT_BUSY", "No scripts in execution right now.");

export const scriptCommand = container("SCRIPT", {
  LOAD: {
    arity: 3,
    countMax: 3,
    help: "<script> -- Load a script into the scripts cache without executing it.",
    flags: ["noscript", "stale"],
    categories: ["@slow", "@scripting"],
    run: withScripts((scripts, args) => scripts.load(bytesAt(args, 2))),
  },
  EXISTS: {
    arity: -3,
    help: "<sha1> [<sha1> ...] -- Return information about the existence of the scripts in the script cache.",
    flags: ["noscript"],
    categories: ["@slow", "@scripting"],
    run: withScripts((scripts, args) =>
      Array.from({ length: args.count - 2 }, (_, i) => (scripts.has(args.text(i + 2).toLowerCase()) ? 1 : 0)),
    ),
  },
  FLUSH: {
    arity: -2,
    countMax: 3,
    help: "[ASYNC|SYNC] -- Flush the Lua scripts cache.",
    flags: ["noscript"],
    categories: ["@slow", "@scripting"],
    run: withScripts((scripts, args) => {
      if (args.count === 3 && !isWord(args, 2, "ASYNC") && !isWord(args, 2, "SYNC")) {
        throw new MinikeyError("SYNTAX", "SCRIPT FLUSH only support SYNC|ASYNC option");
      }
      scripts.flush();
      return OK;
    }),
  },
  KILL: {
    arity: 2,
    help: "-- Nothing to kill: a script that runs for too long is stopped by itself.",
    flags: ["noscript", "allow_busy"],
    categories: ["@slow", "@scripting"],
    run: () => NO_SCRIPT_RUNS,
  },
  DEBUG: {
    arity: 3,
    help: "(YES|SYNC|NO) -- Refused; there is no debugger.",
    flags: ["noscript"],
    categories: ["@slow", "@scripting"],
    run: () => unsupported("SCRIPT DEBUG", "there is no debugger"),
  },
});

const EVALUATIONS = ["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"] as const;

export const isEvaluation = ({ name }: CommandSpec): boolean => EVALUATIONS.some((one) => one === name);

export const SCRIPT_HANDLERS: ReadonlyMap<string, LocalHandler> = new Map(
  COMMANDS.specs.filter(isEvaluation).map((spec) => [spec.name, evaluate(spec)]),
);
