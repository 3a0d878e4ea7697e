/**
 * The rules of `ACL SETUSER`, applied to a user one after the other: all of them, or none when one is wrong. Texts are
 * Latin-1, as keys are. Source of the language and the errors: Redis 7.0, `acl.c` (`ACLSetUser`, `ACLSetSelector`);
 * `db=`, `alldbs` and `resetdbs` are Valkey 9.1's, which also keeps command rules as they were given.
 */
import { PATTERN_BYTES_MAX } from "../commands/glob/glob.js";
import { type Key, keyToText } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { CATEGORIES, type CommandCatalog } from "./command-catalog.js";
import { hasMissingSubcommands, isMissingCommand } from "./missing-commands.js";
import { ALL_COMMANDS, isNumber, type KeyPattern, Selector, type SelectorFields } from "./selector.js";
import { keyPattern, newUser, type User } from "./user.js";

export interface RuleContext {
  readonly catalog: CommandCatalog;
  /** The rules were checked when they were given, maybe by a later version: they may name what is not there. */
  readonly isStored?: boolean;
  /**
   * What the password in a rule (`>secret`, `#hash`, and with `<` or `!` to take it away) is held against: the first is
   * the one to keep, all are what it may have been kept as.
   */
  verifiersOf(rule: string): readonly string[];
}

const NOT_THERE = "Unknown command or category name in ACL";
const SYNTAX = "Syntax error";
const NO_SUCH_PASSWORD = "The password you are trying to remove from the user does not exist";
const NO_HASH =
  "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
const ALL_KEYS_ALREADY =
  "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. " +
  "Try 'resetkeys' to start with an empty list of patterns";
const ALL_CHANNELS_ALREADY =
  "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. " +
  "Try 'resetchannels' to start with an empty list of channels";
const NO_FIRST_ARGUMENT = "Allowing first-arg of a subcommand is not supported";
const PATTERN_TOO_LONG = `A pattern has at most ${PATTERN_BYTES_MAX} bytes`;

/** Why a rule cannot be applied. */
class RuleProblem extends Error {}

/** A selector's fields while rules change them in place, so that a rule costs the same however many came before it. */
interface SelectorDraft {
  commands: SelectorFields["commands"];
  /** By their patterns. */
  keys: Map<Key, KeyPattern> | "all";
  channels: Set<Key> | "all";
  databases: SelectorFields["databases"];
}

interface UserDraft extends Omit<User, "root" | "selectors"> {
  readonly root: SelectorDraft;
  readonly selectors: Selector[];
}

function draftOf(user: User): UserDraft {
  const { fields } = user.root;
  const keys = fields.keys === "all" ? "all" : new Map(fields.keys.map((key) => [key.pattern, key]));
  const channels = fields.channels === "all" ? "all" : new Set(fields.channels);
  return { ...user, root: { ...fields, keys, channels }, selectors: [...user.selectors] };
}

function selectorOf(draft: SelectorDraft, catalog: CommandCatalog): Selector {
  const keys = draft.keys === "all" ? "all" : [...draft.keys.values()];
  const channels = draft.channels === "all" ? "all" : [...draft.channels];
  return new Selector({ ...draft, keys, channels }, catalog);
}

export function applyRules(user: User, words: readonly Key[], context: RuleContext): User {
  let changed = draftOf(user);
  for (const rule of joinSelectors(words)) {
    try {
      changed = applyRule(changed, rule, context);
    } catch (error) {
      if (!(error instanceof RuleProblem)) throw error;
      const shown = keyToText(rule);
      throw new MinikeyError("BAD_REQUEST", `Error in ACL SETUSER modifier '${shown}': ${error.message}`);
    }
  }
  return { ...changed, root: selectorOf(changed.root, context.catalog) };
}

/** A selector may come as several words. */
function joinSelectors(words: readonly Key[]): Key[] {
  const rules: Key[] = [];
  for (let i = 0; i < words.length; i += 1) {
    const start = i;
    while (words[start].startsWith("(") && !words[i].endsWith(")")) {
      i += 1;
      if (i === words.length) {
        const shown = keyToText(words[start]);
        throw new MinikeyError(
          "BAD_REQUEST",
          `Unmatched parenthesis in acl selector starting at '${shown}'.`,
        );
      }
    }
    rules.push(words.slice(start, i + 1).join(" "));
  }
  return rules;
}

function applyRule(user: UserDraft, rule: Key, context: RuleContext): UserDraft {
  const { catalog } = context;
  switch (rule.toLowerCase()) {
    case "":
      return user;
    case "on":
      return { ...user, isOn: true };
    case "off":
      return { ...user, isOn: false };
    case "nopass":
      return { ...user, needsNoPassword: true, verifiers: [] };
    case "resetpass":
      return { ...user, needsNoPassword: false, verifiers: [] };
    case "sanitize-payload":
      return { ...user, sanitizing: "sanitize-payload" };
    case "skip-sanitize-payload":
      return { ...user, sanitizing: "skip-sanitize-payload" };
    case "clearselectors":
      return { ...user, selectors: [] };
    case "reset":
      return { ...draftOf(newUser(user.name, catalog)), sanitizing: "sanitize-payload" };
  }
  if (/^[>#]/.test(rule)) return withPassword(user, rule, context);
  if (/^[<!]/.test(rule)) return withoutPassword(user, rule, context);
  if (rule.startsWith("(") && rule.endsWith(")")) {
    const { root: draft } = draftOf(newUser("", catalog));
    for (const word of rule.slice(1, -1).split(" ")) {
      if (word !== "") applyToSelector(draft, word, context);
    }
    user.selectors.push(selectorOf(draft, catalog));
  } else applyToSelector(user.root, rule, context);
  return user;
}

// --- Passwords ---

const HASH = /^[0-9a-f]{64}$/;

export const VERIFIER_SCHEME = "scrypt:";

function checkHash(rule: Key): void {
  const hash = rule.slice(1);
  if (/^[#!]/.test(rule) && !HASH.test(hash) && !hash.startsWith(VERIFIER_SCHEME))
    throw new RuleProblem(NO_HASH);
}

function withPassword(user: UserDraft, rule: Key, context: RuleContext): UserDraft {
  checkHash(rule);
  const verifiers = context.verifiersOf(rule);
  if (verifiers.length === 0) throw new RuleProblem(NO_HASH);
  const isKnown = verifiers.some((verifier) => user.verifiers.includes(verifier));
  const kept = isKnown ? user.verifiers : [...user.verifiers, verifiers[0]];
  return { ...user, needsNoPassword: false, verifiers: kept };
}

function withoutPassword(user: UserDraft, rule: Key, context: RuleContext): UserDraft {
  checkHash(rule);
  const removed = context.verifiersOf(rule);
  const left = user.verifiers.filter((verifier) => !removed.includes(verifier));
  if (left.length === user.verifiers.length) throw new RuleProblem(NO_SUCH_PASSWORD);
  return { ...user, verifiers: left };
}

// --- Rights ---

function applyToSelector(draft: SelectorDraft, rule: Key, context: RuleContext): void {
  Object.assign(draft, changeOf(draft, rule, context));
}

function changeOf(draft: SelectorDraft, rule: Key, context: RuleContext): Partial<SelectorDraft> {
  switch (rule.toLowerCase()) {
    case "allkeys":
    case "~*":
      return { keys: "all" };
    case "resetkeys":
      return { keys: new Map() };
    case "allchannels":
    case "&*":
      return { channels: "all" };
    case "resetchannels":
      return { channels: new Set() };
    case "alldbs":
      return { databases: "all" };
    case "resetdbs":
      return { databases: [] };
    case "allcommands":
    case ALL_COMMANDS:
      return { commands: [ALL_COMMANDS] };
    case "nocommands":
    case "-@all":
      return { commands: [] };
  }
  if (/^[~%]/.test(rule)) return { keys: addKeys(draft.keys, rule, context) };
  if (rule.startsWith("&")) return { channels: addChannel(draft.channels, rule.slice(1), context) };
  if (/^db=/i.test(rule)) return { databases: databasesOf(rule.slice("db=".length)) };
  if (/^[+-]/.test(rule)) return { commands: withCommand(draft.commands, rule, context) };
  throw new RuleProblem(SYNTAX);
}

/** C's `isspace`, and zero. `\s` would also match the byte 0xA0, which is part of many characters in UTF-8. */
const HAS_BLANK = /[ \t\n\v\f\r\0]/;

/** `~pattern`, or `%R~pattern`, `%W~pattern`, `%RW~pattern`. */
function addKeys(keys: SelectorDraft["keys"], rule: Key, context: RuleContext): SelectorDraft["keys"] {
  // Stored rules may have a pattern behind `~*`: it adds nothing.
  if (keys === "all" && context.isStored !== true) throw new RuleProblem(ALL_KEYS_ALREADY);
  const [, access, pattern] = /^(~|%(?:R|W|RW|WR)~)([^]*)$/i.exec(rule) ?? [];
  if (pattern === undefined || HAS_BLANK.test(pattern)) throw new RuleProblem(SYNTAX);
  checkPatternLength(pattern, context);
  if (keys === "all") return keys;
  const known = keys.get(pattern);
  const reads = access === "~" || /r/i.test(access) || known?.reads === true;
  const writes = access === "~" || /w/i.test(access) || known?.writes === true;
  // It is described as `~*`, which means all keys.
  if (pattern === "*" && reads && writes) return "all";
  return keys.set(pattern, keyPattern(pattern, reads, writes));
}

function addChannel(channels: SelectorDraft["channels"], channel: Key, context: RuleContext): Set<Key> {
  if (channels === "all") throw new RuleProblem(ALL_CHANNELS_ALREADY);
  if (HAS_BLANK.test(channel)) throw new RuleProblem(SYNTAX);
  checkPatternLength(channel, context);
  return channels.add(channel);
}

function checkPatternLength(pattern: Key, { isStored }: RuleContext): void {
  if (pattern.length > PATTERN_BYTES_MAX && isStored !== true) throw new RuleProblem(PATTERN_TOO_LONG);
}

const KEYSPACE_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/;

/** Takes the place of what was allowed before, as in Valkey. */
function databasesOf(list: string): readonly string[] {
  const databases = list.split(",");
  if (!databases.every((each) => KEYSPACE_NAME.test(each))) throw new RuleProblem(SYNTAX);
  return [...new Set(databases.map((each) => (isNumber(each) ? `${BigInt(each)}` : each)))];
}

/** An earlier rule about the same no longer counts, and where nothing is left to add or take away, nothing is noted. */
function withCommand(commands: readonly string[], rule: Key, context: RuleContext): readonly string[] {
  if (context.isStored !== true) checkCommandRule(rule, context.catalog);
  const name = rule.slice(1).toLowerCase();
  const others = commands.filter((each) => each.slice(1) !== name && !each.slice(1).startsWith(`${name}|`));
  const isAll = others.length === 1 && others[0] === ALL_COMMANDS;
  if (rule.startsWith("+") ? isAll : others.length === 0) return others;
  return [...others, `${rule.charAt(0)}${name}`];
}

function checkCommandRule(rule: Key, catalog: CommandCatalog): void {
  const name = rule.slice(1).toLowerCase();
  if (name.startsWith("@")) {
    if (!CATEGORIES.includes(name.slice(1))) throw new RuleProblem(NOT_THERE);
    return;
  }
  if (catalog.named(name) !== undefined || isMissingCommand(name)) return;
  const [command, argument, ...more] = name.split("|");
  const spec = catalog.named(command);
  const isKnown = spec !== undefined || isMissingCommand(command);
  if (rule.startsWith("-") || argument === undefined || !isKnown) throw new RuleProblem(NOT_THERE);
  const hasSubcommands =
    spec === undefined ? hasMissingSubcommands(command) : catalog.subcommandsOf(spec) !== undefined;
  if (more.length > 0) throw new RuleProblem(hasSubcommands ? NO_FIRST_ARGUMENT : NOT_THERE);
  if (argument === "") throw new RuleProblem(SYNTAX);
  if (hasSubcommands) throw new RuleProblem(NOT_THERE);
}
