/**
 * CONFIG: what clients and tools ask for, by Redis's names, answered as things are here. Most are options of the command
 * line: of these `SET` takes what is so already, and refuses the rest with the reason. Source: Redis 7.0, `config.c`.
 */
import { syntaxError } from "../../../commands/errors.js";
import { Glob, patternArg } from "../../../commands/glob/glob.js";
import { MapReply, OK, type Reply } from "../../../commands/reply.js";
import { isWord } from "../../../commands/spec.js";
import type { Args } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import { CONFIG_PARAMETERS, type Parameter } from "./config-parameters.js";
import type { LocalHandler, LocalServices } from "./services.js";
import { ADMIN, container } from "./subcommands.js";

/** A name without wildcards comes back as it was written. */
const get: LocalHandler = (services, _client, args) => {
  const shown = new Map<string, string>();
  for (let i = 2; i < args.count; i += 1) {
    const pattern = patternArg(args, i);
    const isName = !/[*?[]/.test(pattern);
    const glob = new Glob(pattern.toLowerCase());
    for (const name of CONFIG_PARAMETERS.keys()) {
      if (glob.matches(name) && !shown.has(name)) shown.set(name, isName ? pattern : name);
    }
  }
  const entries = [...shown].map(([name, asked]): [Reply, Reply] => [
    asked,
    CONFIG_PARAMETERS.get(name)?.value(services) ?? null,
  ]);
  return new MapReply(entries);
};

// --- SET ---

const notSet = (name: string, why: string): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `CONFIG SET failed (possibly related to argument '${name}') - ${why}`);

const isOfCluster = (name: string): boolean => CONFIG_PARAMETERS.get(name)?.setInCluster !== undefined;

/** `CONFIG SET name value [name value …]`: all or none. */
const set: LocalHandler = (services, client, args) => {
  if (args.count % 2 === 1) throw syntaxError();
  const settings = parseSettings(args);
  const values = new Map(
    [...settings].map(([name, setting]) => [name, checkSetting(services, name, setting)]),
  );
  const setOnNode = (): Reply => {
    for (const [name, value] of values) settings.get(name)?.parameter.set?.(services, value);
    return OK;
  };
  const [ofCluster, second] = [...values].filter(([name]) => isOfCluster(name));
  if (ofCluster === undefined) return setOnNode();
  // Each is a write of its own, and the second could be refused.
  if (second !== undefined) throw notSet(second[0], "settings of the whole cluster are set one at a time");
  const [name, value] = ofCluster;
  const setInCluster = async () => await settings.get(name)?.parameter.setInCluster?.(services, value);
  // The cluster may refuse: then this node's own settings stay as they are.
  return client.awaitEarlier().then(setInCluster).then(setOnNode);
};

/** Of any `CONFIG`: whether it changes what the cluster keeps. */
export function setsInCluster(args: Args): boolean {
  if (!isWord(args, 1, "SET")) return false;
  for (let i = 2; i < args.count; i += 2) {
    if (isOfCluster(args.text(i).toLowerCase())) return true;
  }
  return false;
}

interface Setting {
  readonly parameter: Parameter;
  readonly text: string;
}

function parseSettings(args: Args): Map<string, Setting> {
  const settings = new Map<string, Setting>();
  for (let i = 2; i < args.count; i += 2) {
    const given = args.text(i);
    const name = given.toLowerCase();
    const parameter = CONFIG_PARAMETERS.get(name);
    if (parameter === undefined) {
      const problem = "Unknown option or number of arguments for CONFIG SET";
      throw new MinikeyError("BAD_REQUEST", `${problem} - '${given}'`);
    }
    if (parameter.isImmutable) throw notSet(name, "can't set immutable config");
    if (settings.has(name)) throw notSet(name, "duplicate parameter");
    settings.set(name, { parameter, text: args.text(i + 1) });
  }
  return settings;
}

/** The value, as `CONFIG GET` would show it. Throws unless the parameter has it already or can take it. */
function checkSetting(services: LocalServices, name: string, { parameter, text }: Setting): string {
  const wanted = parameter.kind.parse(text);
  if ("problem" in wanted) throw notSet(name, wanted.problem);
  const value = parameter.value(services);
  if (wanted.value !== value && (parameter.set ?? parameter.setInCluster) === undefined) {
    throw notSet(name, `it is always '${value}' here: ${parameter.why}`);
  }
  const problem = parameter.problemWith?.(services, wanted.value);
  if (problem !== undefined) throw notSet(name, problem);
  return wanted.value;
}

// --- The others ---

const resetStatistics: LocalHandler = ({ database, stats, requests }) => {
  stats.reset(database.expiredKeys);
  requests.reset();
  return OK;
};

/** It begins with Redis's words, which tools look for. */
const rewrite: LocalHandler = () => {
  throw new MinikeyError(
    "UNSUPPORTED",
    "The server is running without a config file that it may write: that of --config is only read",
  );
};

export const configCommand = container("CONFIG", {
  GET: {
    arity: -3,
    help: "<pattern> [<pattern> ...] -- Return parameters and their values.",
    ...ADMIN,
    run: get,
  },
  SET: {
    arity: -4,
    help: "<name> <value> [<name> <value> ...] -- Set parameters; most take only the value that they have.",
    ...ADMIN,
    run: set,
  },
  RESETSTAT: { arity: 2, help: "-- Let what INFO counts begin at 0.", ...ADMIN, run: resetStatistics },
  REWRITE: { arity: 2, help: "-- Refused; options are given when a node starts.", ...ADMIN, run: rewrite },
});
