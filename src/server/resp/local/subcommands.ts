/** Commands that contain others: `CLIENT LIST`, `CONFIG GET` … */
import { hasArity } from "../../../commands/check.js";
import { tooManyArguments, unknownSubcommand, wrongArity } from "../../../commands/errors.js";
import { Status } from "../../../commands/reply.js";
import { command } from "../../../commands/spec.js";
import type { CommandSpec } from "../../../commands/types.js";
import type { LocalHandler } from "./services.js";

/** What `COMMAND` tells of a subcommand, as of every command. */
type Facts = Partial<Pick<CommandSpec, "flags" | "categories" | "tips" | "keys" | "keyAccess">>;

export interface Subcommand extends Facts {
  /** As of commands, but the container's name counts too. */
  readonly arity: number;
  /** With the names, where `arity` sets no bound. */
  readonly countMax?: number;
  /** For `HELP`: what it takes, two hyphens, and what it does. */
  readonly help: string;
  readonly run: LocalHandler;
}

export interface Container {
  readonly run: LocalHandler;
  /** Named `CLIENT|LIST`. */
  readonly subcommands: readonly CommandSpec[];
  /** By these names: the subcommand with what it takes. */
  readonly syntax?: ReadonlyMap<string, string>;
}

/** For those who run the node. */
export const ADMIN: Facts = {
  flags: ["admin", "noscript", "loading", "stale"],
  categories: ["@admin", "@slow", "@dangerous"],
};
export const MAY_DIFFER: Facts = { tips: ["nondeterministic_output"] };

const HELP: Subcommand = {
  arity: 2,
  help: "-- Print this help.",
  run: () => null,
  flags: ["loading", "stale"],
};

/** `name` in upper case. `facts` hold for subcommands that say nothing else. */
export function container(
  name: string,
  subcommands: Readonly<Record<string, Subcommand>>,
  facts: Facts = {},
): Container {
  const all: Readonly<Record<string, Subcommand>> = {
    ...subcommands,
    HELP: { ...HELP, run: () => helpOf(name, all) },
  };
  const specs = new Map(Object.entries(all).map(([word, one]) => [word, specOf(name, word, one, facts)]));
  const run: LocalHandler = (services, client, args) => {
    const word = args.text(1);
    const upper = word.toUpperCase();
    const spec = specs.get(upper);
    if (spec === undefined) throw unknownSubcommand(name, word);
    client.session.lastCommand = spec;
    const { countMax = Number.POSITIVE_INFINITY, run } = all[upper];
    if (!hasArity(spec, args.count)) throw wrongArity(spec.name.toLowerCase());
    if (args.count > countMax) throw tooManyArguments(name, word);
    return run(services, client, args);
  };
  const syntax = new Map(
    Object.entries(all).map(([word, { help }]) => [
      `${name}|${word}`,
      `${name} ${word} ${splitHelp(help)[0]}`.trimEnd(),
    ]),
  );
  return { run, subcommands: [...specs.values()], syntax };
}

function specOf(name: string, word: string, subcommand: Subcommand, facts: Facts): CommandSpec {
  const { arity, help, run: _run, countMax: _countMax, ...own } = subcommand;
  return command({
    categories: ["@slow"],
    ...facts,
    ...own,
    name: `${name}|${word}`,
    arity,
    routing: "local",
    access: "none",
    group: "server",
    summary: splitHelp(help)[1],
  });
}

function splitHelp(help: string): [takes: string, does: string] {
  const hyphens = help.indexOf("-- ");
  return [help.slice(0, hyphens).trimEnd(), help.slice(hyphens + 3)];
}

function helpOf(name: string, subcommands: Readonly<Record<string, Subcommand>>): Status[] {
  const lines = [`${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const [word, { help }] of Object.entries(subcommands)) {
    const [takes, does] = splitHelp(help);
    lines.push(`${word} ${takes}`.trimEnd(), `    ${does}`);
  }
  return lines.map((line) => new Status(line));
}
