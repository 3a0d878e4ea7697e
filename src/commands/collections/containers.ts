/** Commands on collections that contain others: `XGROUP CREATE`, `XINFO STREAM` … The key comes behind the second word. */
import { hasArity } from "../check.js";
import { SubcommandArityError, unknownSubcommand } from "../errors.js";
import { Status } from "../reply.js";
import { command, withArgument } from "../spec.js";
import type { Args, CommandSpec, KeyPositions, Run } from "../types.js";
import type { CollectionGroup } from "./collection-types.js";
import { noCollections } from "./open.js";

/** As of a command; the container's name counts among the arguments. */
export interface Subcommand extends Required<Pick<CommandSpec, "arity" | "summary">> {
  /** As Redis has them, in one text. */
  readonly flags: string;
  readonly keyAccess: string;
  readonly tips?: readonly string[];
  /** For `HELP`: its arguments. */
  readonly takes: string;
  readonly check?: NonNullable<CommandSpec["check"]>;
  readonly run: Run;
  /** Both or none. */
  readonly steps?: CommandSpec["steps"];
  readonly weigh?: CommandSpec["weigh"];
}

export interface CollectionContainer {
  readonly name: string;
  /** What the table has of it. */
  readonly commands: readonly CommandSpec[];
  /** As `COMMAND` and access rules know them: `XGROUP|CREATE`. */
  readonly subcommands: readonly CommandSpec[];
}

interface ContainerFields extends Pick<CommandSpec, "name" | "opcode" | "access" | "summary"> {
  readonly group: CollectionGroup;
  /** Of what answers `HELP`, which is about no key. */
  readonly helpOpcode: number;
}

const KEY_BEHIND_WORD: KeyPositions = { first: 2, last: 2, step: 1 };

export function collectionContainer(
  fields: ContainerFields,
  subcommands: Readonly<Record<string, Subcommand>>,
): CollectionContainer {
  const { name, opcode, access, summary, group, helpOpcode } = fields;
  const helpName = `${name}.HELP`;
  const shared = { routing: "single", access, eventual: noCollections(name), group } as const;
  const named = (args: Args): Subcommand => {
    const word = args.text(1);
    const upper = word.toUpperCase();
    if (!Object.hasOwn(subcommands, upper)) throw unknownSubcommand(name, word);
    const subcommand = subcommands[upper];
    if (!hasArity(subcommand, args.count)) throw new SubcommandArityError(name, word);
    return subcommand;
  };
  const container = command({
    ...shared,
    name,
    opcode,
    arity: -2,
    keys: KEY_BEHIND_WORD,
    keyAccess: [access === "write" ? "RW access update" : "RO access"],
    needs: "collections",
    categories: ["@slow"],
    summary,
    prepare(args) {
      if (args.text(1).toUpperCase() === "HELP") {
        if (args.count > 2) throw new SubcommandArityError(name, "help");
        return withArgument(args, 0, helpName);
      }
      named(args).check?.(args);
      return args;
    },
    run: (view, args) => named(args).run(view, args),
    ...(Object.values(subcommands).some(({ steps }) => steps !== undefined) && stepsOf(named)),
  });
  const help = command({
    name: helpName,
    opcode: helpOpcode,
    arity: 2,
    routing: "query",
    access: "read",
    eventual: shared.eventual,
    needs: "collections",
    group,
    summary: `Tell what ${name} can do`,
    internal: true,
    query: () => ({ answer: () => helpOf(name, subcommands) }),
  });
  return {
    name,
    commands: [container, help],
    subcommands: [
      ...Object.entries(subcommands).map(([word, one]) => {
        const { arity, flags, keyAccess, tips = [] } = one;
        return command({
          ...shared,
          name: `${name}|${word}`,
          arity,
          keys: KEY_BEHIND_WORD,
          keyAccess: [keyAccess],
          tips,
          flags: flags.split(" "),
          categories: [`@${access}`, `@${group}`, "@slow"],
          summary: one.summary,
        });
      }),
      command({
        name: `${name}|HELP`,
        arity: 2,
        routing: "local",
        access: "none",
        flags: ["loading", "stale"],
        categories: [`@${group}`, "@slow"],
        group,
        summary: "Print this help",
      }),
    ],
  };
}

function stepsOf(named: (args: Args) => Subcommand): Pick<CommandSpec, "steps" | "weigh"> {
  return {
    *steps(view, args) {
      const { steps, run } = named(args);
      return steps === undefined ? run : yield* steps(view, args);
    },
    weigh: (view, args) => named(args).weigh?.(view, args) ?? 0,
  };
}

function helpOf(name: string, subcommands: Readonly<Record<string, Subcommand>>): Status[] {
  const lines = [`${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const [word, { takes, summary }] of Object.entries(subcommands)) {
    lines.push(`${word} ${takes}`, `    ${summary}.`);
  }
  lines.push("HELP", "    Print this help.");
  return lines.map((line) => new Status(line));
}
