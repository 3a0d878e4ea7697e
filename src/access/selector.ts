/**
 * A set of rights that are given together: a user has one of its own, and more in parentheses. A command is allowed when
 * one of them allows all of it. Immutable. Source: Redis 7.0, `acl.c`; databases are limited as in Valkey 9.1.
 */
import { Glob } from "../commands/glob/glob.js";
import type { Args, CommandSpec } from "../commands/types.js";
import type { Key } from "../core/bytes.js";
import type { ChannelUse } from "./channel-uses.js";
import type { CommandCatalog } from "./command-catalog.js";
import type { KeyUse } from "./key-uses.js";
import { type Pattern, PatternList } from "./pattern-list.js";

export interface KeyPattern extends Pattern {
  readonly reads: boolean;
  readonly writes: boolean;
}

/** A keyspace by what `SELECT` calls it, and by its name where it has one. */
export interface KeyspaceNames {
  readonly number: number;
  readonly name: string | undefined;
}

/** What a selector says; `Selector` makes of it what commands are held against. */
export interface SelectorFields {
  /** `+@read`, `-get`, `+config|get`, in the order in which they count. */
  readonly commands: readonly string[];
  readonly keys: readonly KeyPattern[] | "all";
  /** Patterns of channels. */
  readonly channels: readonly Key[] | "all";
  /** Numbers and names of keyspaces. */
  readonly databases: readonly string[] | "all";
}

/** What is not allowed, the later the closer the command came. `place` counts its keys, or its channels, from 0. */
export type Denial =
  | { readonly reason: "command" }
  | { readonly reason: "database"; readonly database: number | undefined }
  | { readonly reason: "key"; readonly key: Key; readonly place: number }
  | { readonly reason: "channel"; readonly channel: Key; readonly place: number };

const RANK = { command: 1, database: 2, key: 3, channel: 4 } as const satisfies Record<
  Denial["reason"],
  number
>;

const placeOf = (denial: Denial): number => ("place" in denial ? denial.place : 0);

/** Whether the command came closer to being allowed with `denial` than with `other`. */
export const isCloser = (denial: Denial, other: Denial): boolean =>
  denial.reason === other.reason
    ? placeOf(denial) > placeOf(other)
    : RANK[denial.reason] > RANK[other.reason];

/** A command as selectors look at it. */
export interface Asked {
  readonly spec: CommandSpec;
  readonly args: Args;
  /** Throws `MinikeyError` for arguments that the command does not take. */
  keys(): readonly KeyUse[];
  readonly channels: readonly ChannelUse[];
  /** `none` for a command that reaches no data, `all` for one that reaches all keyspaces. */
  readonly keyspace: KeyspaceNames | "none" | "all";
}

export const ALL_COMMANDS = "+@all";

export class Selector {
  readonly fields: SelectorFields;
  readonly #catalog: CommandCatalog;
  /** Worked out at the first use: it takes kilobytes, and every node holds all selectors of all users. */
  #allowed: Allowed | undefined = undefined;
  readonly #databases: ReadonlySet<string>;
  readonly #keys: PatternList<KeyPattern>;
  readonly #channels: PatternList<Pattern>;
  readonly #channelPatterns: ReadonlySet<Key>;

  constructor(fields: SelectorFields, catalog: CommandCatalog) {
    this.fields = fields;
    this.#catalog = catalog;
    this.#databases = new Set(fields.databases === "all" ? [] : fields.databases);
    const channels = fields.channels === "all" ? [] : fields.channels;
    this.#channels = new PatternList(channels.map((pattern) => ({ pattern, glob: new Glob(pattern) })));
    this.#channelPatterns = new Set(channels);
    this.#keys = new PatternList(fields.keys === "all" ? [] : fields.keys);
  }

  /** But for channels. */
  get allowsEverything(): boolean {
    const { commands, keys, databases } = this.fields;
    return areAll(commands) && keys === "all" && databases === "all";
  }

  denialOf(asked: Asked): Denial | undefined {
    const { spec, args, keyspace, channels } = asked;
    if (!this.#allowsCommand(spec, args)) return { reason: "command" };
    if (!this.#allowsKeyspace(keyspace)) {
      return { reason: "database", database: typeof keyspace === "string" ? undefined : keyspace.number };
    }
    if (this.fields.keys !== "all") {
      const uses = asked.keys();
      const place = uses.findIndex((use) => !isAllowed(use, this.#keys));
      if (place !== -1) return { reason: "key", key: uses[place].key, place };
    }
    const place = channels.findIndex((use) => !this.allowsChannel(use));
    return place === -1 ? undefined : { reason: "channel", channel: channels[place].name, place };
  }

  /** To listen to a pattern takes the right to just that pattern, as in Redis. */
  allowsChannel({ name, isPattern }: ChannelUse): boolean {
    if (this.fields.channels === "all") return true;
    return isPattern ? this.#channelPatterns.has(name) : this.#channels.hasMatch(name, () => true);
  }

  #allowsCommand(spec: CommandSpec, args: Args): boolean {
    const { commands, firstArguments } = (this.#allowed ??= commandsOf(this.fields.commands, this.#catalog));
    if (commands === undefined || commands.has(spec) || spec.flags.includes("no_auth")) return true;
    const first = firstArguments.get(spec);
    return first !== undefined && args.count > 1 && first.has(args.text(1).toUpperCase());
  }

  #allowsKeyspace(keyspace: Asked["keyspace"]): boolean {
    if (this.fields.databases === "all" || keyspace === "none") return true;
    if (keyspace === "all") return false;
    const { number, name } = keyspace;
    // A name of digits would pass for a number.
    const isNamed = name !== undefined && !isNumber(name) && this.#databases.has(name);
    return isNamed || this.#databases.has(`${number}`);
  }
}

/** By one pattern alone, as in Redis: `%R~a*` and `%W~a` do not add up. */
const isAllowed = ({ key, reads, writes }: KeyUse, patterns: PatternList<KeyPattern>): boolean =>
  patterns.hasMatch(key, (allowed) => (allowed.reads || !reads) && (allowed.writes || !writes));

export const isNumber = (text: string): boolean => /^\d+$/.test(text);

interface Allowed {
  /** Undefined: all of them, also those that come with a later version. */
  readonly commands: ReadonlySet<CommandSpec> | undefined;
  /** Of commands that are allowed with these first arguments only, in upper case. */
  readonly firstArguments: ReadonlyMap<CommandSpec, ReadonlySet<string>>;
}

const areAll = (rules: readonly string[]): boolean => rules.length === 1 && rules[0] === ALL_COMMANDS;

/** What this version does not know, a later one may have written: it adds nothing here. */
function commandsOf(rules: readonly string[], catalog: CommandCatalog): Allowed {
  if (areAll(rules)) return { commands: undefined, firstArguments: new Map() };
  const commands = new Set<CommandSpec>();
  const firstArguments = new Map<CommandSpec, Set<string>>();
  for (const rule of rules) {
    const name = rule.slice(1);
    const change = rule.startsWith("+")
      ? (spec: CommandSpec) => commands.add(spec)
      : (spec: CommandSpec) => commands.delete(spec);
    const changed = changedBy(name, catalog);
    for (const spec of changed) {
      change(spec);
      firstArguments.delete(spec);
    }
    if (changed.length === 0 && rule.startsWith("+") && name.includes("|")) {
      const [command, argument] = name.split("|");
      const spec = catalog.named(command);
      if (spec === undefined || catalog.subcommandsOf(spec) !== undefined) continue;
      const known = firstArguments.get(spec) ?? new Set();
      firstArguments.set(spec, known.add(argument.toUpperCase()));
    }
  }
  return { commands, firstArguments };
}

/** The commands that a rule is about: a command's subcommands go with it. */
function changedBy(name: string, catalog: CommandCatalog): readonly CommandSpec[] {
  if (name === "@all") return catalog.all;
  const changed: CommandSpec[] = [];
  for (const spec of name.startsWith("@") ? catalog.inCategory(name.slice(1)) : [catalog.named(name)]) {
    if (spec !== undefined) changed.push(spec, ...(catalog.subcommandsOf(spec) ?? []));
  }
  return changed;
}
