/**
 * Which commands may be sent again, and how: from the command table. A command that this version does not
 * know counts as a write that may not.
 */
import { COMMANDS } from "../commands/table.js";
import type { CommandSpec } from "../commands/types.js";
import { BATCH_WEIGHT_MAX, goesByData } from "../commands/weight.js";
import type { Argument, CommandKind } from "./wire.js";

/** Answered by the node itself, and yet they change something; so do those with the flag `write`, as FLUSHALL. */
const CHANGING_LOCALS: ReadonlySet<string> = new Set(["PUBLISH", "SPUBLISH", "KEYSPACE", "NODE"]);

/** Subcommands that differ from their command. */
const SUBCOMMAND_KINDS: Readonly<Record<string, CommandKind | undefined>> = {
  "KEYSPACE LIST": "read",
  "ACL SETUSER": "repeatable",
  "CONFIG SET": "repeatable",
  "SCRIPT FLUSH": "repeatable",
  // A repeat would answer that there is no such user.
  "ACL DELUSER": "write",
  // Another node has other clients by the same ids.
  "CLIENT KILL": "write",
  "CLIENT UNBLOCK": "write",
};

/** Bytes are read as UTF-8. */
export const textOf = (word: Argument): string =>
  typeof word === "object" ? Buffer.from(word).toString() : String(word);

/** @param args with the command's name first */
export function kindOf(args: readonly Argument[]): CommandKind {
  const spec = COMMANDS.byName(String(args[0]));
  if (spec === undefined) return "write";
  if (spec.script !== undefined) return spec.script.access;
  if (spec.access === "read") return "read";
  if (spec.access === "none") {
    const ofSubcommand = SUBCOMMAND_KINDS[`${spec.name} ${String(args[1]).toUpperCase()}`];
    if (ofSubcommand !== undefined) return ofSubcommand;
    return CHANGING_LOCALS.has(spec.name) || spec.flags.includes("write") ? "write" : "read";
  }
  // A caller's own ONCE carries a number already.
  return hasOneKey(spec, args.length) && spec.name !== "ONCE" ? "write-once" : "write";
}

/** They go through all keys, or wait for other nodes, and have no weight that says so. */
const LONG_COMMANDS: ReadonlySet<string> = new Set([
  "KEYS",
  "FLUSHDB",
  "FLUSHALL",
  "BIGKEYS",
  "WAIT",
  "WAITAOF",
]);

/** It may take seconds from node to node (docs/adr/0051). */
const LARGE_BYTES = 1024 * 1024;

const isLarge = (arg: Argument): boolean =>
  (typeof arg === "string" || typeof arg === "object") && arg.length >= LARGE_BYTES;

/** Whether a healthy node may need seconds for the command: a script, one of many items (docs/adr/0041), or a large value. */
export function mayTakeLong(args: readonly Argument[]): boolean {
  if (args.length > BATCH_WEIGHT_MAX || args.some(isLarge)) return true;
  const spec = COMMANDS.byName(String(args[0]));
  if (spec === undefined) return false;
  const takesOneItem = args.length === 2 && spec.flags.includes("fast");
  return spec.script !== undefined || (goesByData(spec) && !takesOneItem) || LONG_COMMANDS.has(spec.name);
}

/** Whether the reply to the command may have a version in it that `CLIENT NO-VERSIONS` is about. */
export function mayTellVersion(args: readonly Argument[]): boolean {
  const name = COMMANDS.byName(String(args[0]))?.name;
  return name === "KV.GET" || name === "KV.PUT" || name === "ONCE";
}

/** The keyspace that a `SELECT` asks for; undefined for any other command. */
export function selectedBy(args: readonly Argument[]): string | undefined {
  const [name] = args;
  // Every command is asked: most are told apart by the length.
  const mayBe = args.length === 2 && (typeof name !== "string" || name.length === "select".length);
  return mayBe && String(name).toLowerCase() === "select" ? textOf(args[1]) : undefined;
}

/** Whether a `KEYSPACE_NOT_FOUND` in answer to this command is about one that it names, and not the connection's. */
export const namesKeyspace = (args: readonly Argument[]): boolean =>
  /^(?:keyspace|backup|select)$/i.test(String(args[0]));

/** Whether the command, with this many arguments (its name included), names exactly one key, as its first argument. */
export function hasOneKey(spec: CommandSpec, count: number): boolean {
  const { first, last, step } = spec.keys;
  if (first !== 1) return false;
  const end = last < 0 ? count + last : last;
  return end >= first && end < count && end - first < step;
}
