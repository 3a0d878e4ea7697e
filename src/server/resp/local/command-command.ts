/** COMMAND: the table as clients read it. Source: Redis 7.0, `server.c` (`addReplyCommandInfo`, `commandCommand`). */
import { accessOf } from "../../../access/key-uses.js";
import { hasArity } from "../../../commands/check.js";
import { syntaxError } from "../../../commands/errors.js";
import { Glob, patternArg } from "../../../commands/glob/glob.js";
import { keyIndexes } from "../../../commands/plan.js";
import { NOT_A_KEY } from "../../../commands/pubsub.js";
import { MapReply, type Reply, SetReply, Slice, Status } from "../../../commands/reply.js";
import { isWord, NO_KEYS } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import { Args, type CommandSpec, type KeyPositions } from "../../../commands/types.js";
import { describeArity, USAGE } from "../../../commands/usage.js";
import { MinikeyError } from "../../../core/errors.js";
import { replyByName } from "./reply-by-name.js";
import type { LocalHandler } from "./services.js";
import { type Container, container } from "./subcommands.js";

/** By name: what commands contain. */
export type Containers = ReadonlyMap<string, Pick<Container, "subcommands" | "syntax">>;

const LISTED = COMMANDS.specs.filter((spec) => !spec.internal);

const statuses = (words: readonly string[]): SetReply => new SetReply(words.map((word) => new Status(word)));

/** The words of a text, each once. */
const wordSet = (text: string): SetReply => statuses(text.split(" "));

// --- Keys ---

/** Where a client finds the keys, and what is done to them: one specification for all, or one for each. */
function keySpecifications({ keys, keyAccess }: CommandSpec): Reply[] {
  if (keys.first === 0) return [];
  const { first, last, step, countAt, behind } = keys;
  return keyAccess.map((access, i) => {
    const at = first + i * step;
    if (i < keyAccess.length - 1) return keySpecification(access, at, keyRange(0, step));
    if (countAt !== undefined) return keySpecification(access, countAt, COUNTED_KEYS);
    if (behind !== undefined)
      return keySpecification(access, { keyword: behind.word, startfrom: behind.earliest }, HALF);
    return keySpecification(access, at, keyRange(last < 0 ? last : last - at, step));
  });
}

/** `start`: an argument, or a word and where it is searched from. */
const keySpecification = (
  access: string,
  start: number | { readonly keyword: string; readonly startfrom: number },
  keys: Reply,
): Reply =>
  new MapReply([
    ["flags", wordSet(access)],
    [
      "begin_search",
      typeof start === "number"
        ? typed("index", new MapReply([["index", start]]))
        : typed("keyword", new MapReply(Object.entries(start))),
    ],
    ["find_keys", keys],
  ]);

/** `lastKey` counts from the first, or from the end where it is negative; `limit` 2: of what follows, the first half. */
const keyRange = (lastKey: number, step: number, limit = 0): Reply =>
  typed(
    "range",
    new MapReply([
      ["lastkey", lastKey],
      ["keystep", step],
      ["limit", limit],
    ]),
  );

const typed = (type: string, spec: Reply): Reply =>
  new MapReply([
    ["type", type],
    ["spec", spec],
  ]);

/** Behind the argument that says how many there are. */
const COUNTED_KEYS = typed(
  "keynum",
  new MapReply([
    ["keynumidx", 0],
    ["firstkey", 1],
    ["keystep", 1],
  ]),
);

const HALF = keyRange(-1, 1, 2);

/** The command that `args` name from argument `first` on, as it would be sent. */
function innerCommand(containers: Containers, args: Args, first: number): [CommandSpec, Args] {
  const inner = new Args(args.bytes);
  for (let i = first; i < args.count; i += 1) inner.push(args.start(i), args.end(i));
  const outer = named(inner.text(0));
  const subcommands = outer && containers.get(outer.name)?.subcommands;
  const spec = subcommands && inner.count > 1 ? subcommandNamed(subcommands, inner.text(1)) : outer;
  if (spec === undefined) throw new MinikeyError("BAD_REQUEST", "Invalid command specified");
  return [spec, inner];
}

/** `COMMAND GETKEYS command argument …`; each key as `describeKey` gives it. */
const getKeys =
  (containers: Containers, describeKey: (key: Slice, access: string) => Reply): LocalHandler =>
  (_services, _client, args) => {
    const [spec, inner] = innerCommand(containers, args, 2);
    if (spec.keys.first === 0 || spec.keyAccess[0] === NOT_A_KEY)
      throw new MinikeyError("BAD_REQUEST", "The command has no key arguments");
    if (!hasArity(spec, inner.count)) {
      throw new MinikeyError("BAD_REQUEST", "Invalid number of arguments specified for command");
    }
    const indexes = keyIndexes(spec, inner);
    const { countAt = 0 } = spec.keys;
    if (indexes.length === 0 || countAt > (indexes.at(-1) ?? 0)) {
      if (spec.flags.includes("no_mandatory_keys")) return [];
      throw new MinikeyError("BAD_REQUEST", "Invalid arguments specified for command");
    }
    return indexes.map((at, i) =>
      describeKey(new Slice(inner.bytes, inner.start(at), inner.end(at)), accessOf(spec, i, inner)),
    );
  };

// --- Descriptions ---

/** The listed command of that name. */
function named(name: string): CommandSpec | undefined {
  const spec = COMMANDS.byName(name);
  return spec?.internal === true ? undefined : spec;
}

const subcommandNamed = (subcommands: readonly CommandSpec[], word: string): CommandSpec | undefined =>
  subcommands.find((spec) => spec.name.endsWith(`|${word.toUpperCase()}`));

/** `config|get` too; undefined for what there is not. */
function namedIn(containers: Containers, text: string): CommandSpec | undefined {
  const [name, word, more] = text.split("|", 3);
  if (word === undefined) return named(name);
  const subcommands = containers.get(name.toUpperCase())?.subcommands ?? [];
  return more === undefined ? subcommandNamed(subcommands, word) : undefined;
}

/** Without those whose places depend on the arguments. */
function fixedKeys(keys: KeyPositions): KeyPositions {
  const { first, countAt, behind } = keys;
  if (behind !== undefined) return NO_KEYS;
  if (countAt === undefined) return keys;
  return first < countAt ? { first, last: countAt - 1, step: 1 } : NO_KEYS;
}

/** Name, arity, flags, first key, last key, step, categories, tips, key specifications, subcommands. */
function describe(containers: Containers, spec: CommandSpec): Reply {
  const subcommands = containers.get(spec.name)?.subcommands ?? [];
  // A container's keys are those of what it contains.
  const { first, last, step } = subcommands.length > 0 ? NO_KEYS : fixedKeys(spec.keys);
  return [
    spec.name.toLowerCase(),
    spec.arity,
    statuses(spec.flags),
    first,
    last,
    step,
    statuses(spec.categories),
    new SetReply([...spec.tips]),
    new SetReply(subcommands.length > 0 ? [] : keySpecifications(spec)),
    new SetReply(subcommands.map((subcommand) => describe(containers, subcommand))),
  ];
}

/** Its syntax where that is written down, else how many arguments it takes. */
function usageOf(containers: Containers, { name, arity }: CommandSpec): readonly string[] {
  const [outer] = name.split("|");
  if (outer === name) return USAGE[name] ?? [describeArity(arity)];
  // The arity of a subcommand counts both words.
  return [containers.get(outer)?.syntax?.get(name) ?? describeArity(arity - Math.sign(arity))];
}

function document(containers: Containers, spec: CommandSpec): [Reply, Reply] {
  const subcommands = containers.get(spec.name)?.subcommands ?? [];
  const facts: [Reply, Reply][] = [
    ["summary", spec.summary],
    ["group", spec.group],
    ["usage", usageOf(containers, spec)],
  ];
  if (subcommands.length > 0) {
    facts.push(["subcommands", new MapReply(subcommands.map((one) => document(containers, one)))]);
  }
  return [spec.name.toLowerCase(), new MapReply(facts)];
}

// --- The command ---

const namesOf = (specs: readonly CommandSpec[]): string[] => specs.map((spec) => spec.name.toLowerCase());

/** `COMMAND LIST [FILTERBY MODULE name|ACLCAT category|PATTERN pattern]`; a filter looks at subcommands too. */
const list =
  (containers: Containers): LocalHandler =>
  (_services, _client, args) => {
    if (args.count === 2) return namesOf(LISTED);
    if (args.count !== 5 || !isWord(args, 2, "FILTERBY")) throw syntaxError();
    const all = LISTED.flatMap((spec) => [spec, ...(containers.get(spec.name)?.subcommands ?? [])]);
    if (isWord(args, 3, "MODULE")) return [];
    if (isWord(args, 3, "ACLCAT")) {
      const category = `@${args.text(4).toLowerCase()}`;
      return namesOf(all.filter((spec) => spec.categories.includes(category)));
    }
    if (!isWord(args, 3, "PATTERN")) throw syntaxError();
    const glob = new Glob(patternArg(args, 4).toLowerCase());
    return namesOf(all).filter((name) => glob.matches(name));
  };

/** `others` are all containers but this one. */
export function commandCommand(others: Containers): Container {
  const containers = new Map(others);
  const info: LocalHandler = (_services, _client, args) =>
    args.count === 2
      ? LISTED.map((spec) => describe(containers, spec))
      : replyByName(args, 2, "list", (name) => {
          const spec = namedIn(containers, name);
          return [spec === undefined ? null : describe(containers, spec)];
        });
  const docs: LocalHandler = (_services, _client, args) =>
    args.count === 2
      ? new MapReply(LISTED.map((spec) => document(containers, spec)))
      : replyByName(args, 2, "map", (name) => {
          const spec = namedIn(containers, name);
          return spec === undefined ? [] : document(containers, spec);
        });
  const anyOrder = { tips: ["nondeterministic_output_order"] };
  const subcommands = container(
    "COMMAND",
    {
      COUNT: { arity: 2, help: "-- Return the number of commands.", run: () => LISTED.length },
      INFO: {
        arity: -2,
        help: "[<command> ...] -- Return what clients need to know of commands.",
        ...anyOrder,
        run: info,
      },
      DOCS: { arity: -2, help: "[<command> ...] -- Return what commands are for.", ...anyOrder, run: docs },
      LIST: {
        arity: -2,
        help: "[FILTERBY MODULE <name>|ACLCAT <category>|PATTERN <pattern>] -- List commands.",
        ...anyOrder,
        run: list(containers),
      },
      GETKEYS: {
        arity: -4,
        help: "<command> [<arg> ...] -- Return the keys of a command.",
        run: getKeys(containers, (key) => key),
      },
      GETKEYSANDFLAGS: {
        arity: -4,
        help: "<command> [<arg> ...] -- Return the keys of a command, and what is done to them.",
        run: getKeys(containers, (key, access) => [key, wordSet(access)]),
      },
    },
    { flags: ["loading", "stale"], categories: ["@slow", "@connection"] },
  );
  const run: LocalHandler = (services, client, args) =>
    args.count === 1
      ? LISTED.map((spec) => describe(containers, spec))
      : subcommands.run(services, client, args);
  const command = { ...subcommands, run };
  containers.set("COMMAND", command);
  return command;
}
