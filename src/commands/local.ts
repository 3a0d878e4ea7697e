/**
 * Commands answered by the connection or the node itself: what each does is in `server/resp/local`. A few ask for data,
 * by commands of their own. Where there are subcommands, those are told there too.
 */
import { countedKeys } from "./collections/count-args.js";
import { ALL_KEYS, command, ONE_KEY, TWO_KEYS } from "./spec.js";
import type { CommandSpec, ScriptForm } from "./types.js";

type LocalFields = Pick<CommandSpec, "name" | "arity" | "group" | "summary"> &
  Partial<Pick<CommandSpec, "flags" | "categories" | "tips" | "keys" | "keyAccess" | "script">>;

function local(fields: LocalFields): CommandSpec {
  return command({ ...fields, routing: "local", access: "none" });
}

const ALWAYS = ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"] as const;
const MAY_DIFFER = ["nondeterministic_output"] as const;

/** Of the connection: quick. */
function connection(
  name: string,
  arity: number,
  flags: readonly string[],
  summary: string,
  group: CommandSpec["group"] = "connection",
): CommandSpec {
  return local({ name, arity, flags, categories: ["@fast", "@connection"], group, summary });
}

/** Of the whole node, for whoever runs it. */
function admin(
  name: string,
  arity: number,
  flags: readonly string[],
  pace: "@fast" | "@slow",
  summary: string,
): CommandSpec {
  return local({ name, arity, flags, categories: ["@admin", pace, "@dangerous"], group: "server", summary });
}

/** Does nothing itself. */
function container(name: string, group: CommandSpec["group"], summary: string): CommandSpec {
  return local({ name, arity: -2, categories: ["@slow"], group, summary });
}

/** Tells names of keys that the client may read. */
function topKeys(name: string, summary: string): CommandSpec {
  const categories = ["@keyspace", "@read", "@slow"];
  return local({
    name,
    arity: -1,
    flags: ["readonly"],
    categories,
    tips: MAY_DIFFER,
    group: "minikey",
    summary,
  });
}

function restoring(name: string, flags: readonly string[], group: CommandSpec["group"]): CommandSpec {
  return local({
    name,
    arity: -4,
    flags,
    keys: ONE_KEY,
    keyAccess: ["OW update"],
    categories: ["@keyspace", "@write", "@slow", "@dangerous"],
    group,
    summary: "Set a key to what DUMP returned",
  });
}

/** Of the connection, which keeps what is queued and what is watched. */
function transaction(name: string, flags: readonly string[], summary: string): CommandSpec {
  const pace = name === "EXEC" ? "@slow" : "@fast";
  return local({ name, arity: 1, flags, categories: [pace, "@transaction"], group: "transactions", summary });
}

const AT_ANY_TIME = ["noscript", "loading", "stale", "fast", "allow_busy"] as const;

/** Of a script, whose keys come behind their number. */
function evaluation(name: string, script: ScriptForm, what: string): CommandSpec {
  const isReadOnly = script.access === "read";
  return local({
    name,
    script,
    arity: -3,
    flags: [
      ...["noscript", "stale", "skip_monitor", "no_mandatory_keys", "movablekeys"],
      ...(isReadOnly ? ["readonly"] : []),
    ],
    keys: countedKeys(2),
    keyAccess: [isReadOnly ? "RO access" : "RW access update"],
    categories: ["@slow", "@scripting"],
    group: "scripting",
    summary: `Carry out a Lua script${what}`,
  });
}

export const LOCAL_COMMANDS: readonly CommandSpec[] = [
  evaluation("EVAL", { givenAs: "source", access: "write" }, ""),
  evaluation("EVALSHA", { givenAs: "sha1", access: "write" }, ", named by its SHA-1"),
  evaluation("EVAL_RO", { givenAs: "source", access: "read" }, " that only reads"),
  evaluation("EVALSHA_RO", { givenAs: "sha1", access: "read" }, " that only reads, named by its SHA-1"),
  container("SCRIPT", "scripting", "Commands about scripts"),
  connection("PING", -1, ["fast"], "Ping the server"),
  connection("ECHO", 2, ["loading", "stale", "fast"], "Echo the given string"),
  connection("HELLO", -1, ALWAYS, "Choose the protocol, and say who is speaking"),
  connection("AUTH", -2, ALWAYS, "Authenticate to the server"),
  connection(
    "SELECT",
    2,
    ["loading", "stale", "fast"],
    "Change the selected database for the current connection",
  ),
  connection("QUIT", -1, ALWAYS, "Close the connection"),
  connection("RESET", 1, ALWAYS, "Reset the connection"),
  transaction("MULTI", AT_ANY_TIME, "Start a transaction"),
  transaction(
    "EXEC",
    ["noscript", "loading", "stale", "skip_slowlog"],
    "Carry out all that MULTI has queued",
  ),
  transaction("DISCARD", AT_ANY_TIME, "Forget all that MULTI has queued"),
  {
    ...transaction("WATCH", AT_ANY_TIME, "Let EXEC do nothing when one of these keys changes before it"),
    arity: -2,
    keys: ALL_KEYS,
    keyAccess: ["RO"],
  },
  transaction("UNWATCH", AT_ANY_TIME, "Forget all watched keys"),
  connection("READONLY", 1, ["loading", "stale", "fast"], "Accepted: every node takes every read", "cluster"),
  connection(
    "READWRITE",
    1,
    ["loading", "stale", "fast"],
    "Accepted: every node takes every write",
    "cluster",
  ),
  connection("ASKING", 1, ["fast"], "Accepted: no node sends clients to another", "cluster"),
  container("CLIENT", "connection", "Commands about client connections"),
  local({
    name: "WAIT",
    arity: 3,
    flags: ["noscript"],
    categories: ["@slow", "@connection"],
    group: "generic",
    summary: "Wait for more replicas to have this connection's writes, and count them",
  }),
  local({
    name: "WAITAOF",
    arity: 4,
    flags: ["noscript"],
    categories: ["@slow", "@connection"],
    group: "generic",
    summary: "Wait for more replicas to have this connection's writes on disk, and count them",
  }),
  container("OBJECT", "generic", "Commands about how a value is kept"),
  local({
    name: "DUMP",
    arity: 2,
    flags: ["readonly"],
    keys: ONE_KEY,
    categories: ["@keyspace", "@read", "@slow"],
    tips: MAY_DIFFER,
    group: "generic",
    summary: "Return a string in the form that RESTORE takes",
  }),
  restoring("RESTORE", ["write", "denyoom"], "generic"),
  restoring("RESTORE-ASKING", ["write", "denyoom", "asking"], "server"),
  local({
    name: "LCS",
    arity: -3,
    flags: ["readonly"],
    keys: TWO_KEYS,
    categories: ["@read", "@string", "@slow"],
    group: "string",
    summary: "Find the longest common subsequence of two strings",
  }),
  local({
    name: "COMMAND",
    arity: -1,
    flags: ["loading", "stale"],
    categories: ["@slow", "@connection"],
    tips: ["nondeterministic_output_order"],
    group: "server",
    summary: "Describe all commands",
  }),
  local({
    name: "INFO",
    arity: -1,
    flags: ["loading", "stale"],
    categories: ["@slow", "@dangerous"],
    tips: MAY_DIFFER,
    group: "server",
    summary: "Get information and statistics about the server",
  }),
  container("CONFIG", "server", "Commands about the configuration"),
  container("ACL", "server", "Commands about users and what they may do"),
  container("MODULE", "server", "Commands about modules"),
  container("MEMORY", "server", "Commands about memory"),
  container("LATENCY", "server", "Commands about latency events"),
  container("SLOWLOG", "server", "Commands about the log of slow commands"),
  local({
    name: "TIME",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    categories: ["@fast"],
    tips: MAY_DIFFER,
    group: "server",
    summary: "Return the current server time",
  }),
  local({
    name: "FLUSHALL",
    arity: -1,
    flags: ["write"],
    categories: ["@keyspace", "@write", "@slow", "@dangerous"],
    group: "server",
    summary: "Remove all keys from all keyspaces",
  }),
  admin("ROLE", 1, ["noscript", "loading", "stale", "fast"], "@fast", "Return the role of the node"),
  admin(
    "SAVE",
    1,
    ["admin", "noscript", "no_async_loading", "no_multi"],
    "@slow",
    "Wait for what is saved already",
  ),
  admin(
    "BGSAVE",
    -1,
    ["admin", "noscript", "no_async_loading"],
    "@slow",
    "Accepted: everything is saved already",
  ),
  admin(
    "BGREWRITEAOF",
    1,
    ["admin", "noscript", "no_async_loading"],
    "@slow",
    "Accepted: the log is shortened by itself",
  ),
  {
    ...admin(
      "LASTSAVE",
      1,
      ["loading", "stale", "fast"],
      "@fast",
      "Return the time up to which all is saved",
    ),
    tips: MAY_DIFFER,
  },
  local({
    name: "LOLWUT",
    arity: -1,
    flags: ["readonly", "fast"],
    categories: ["@read", "@fast"],
    group: "server",
    summary: "Say the version, for fun",
  }),
  container("CLUSTER", "cluster", "Commands about the cluster"),
  connection(
    "CONSISTENCY",
    -2,
    ["loading", "stale", "fast"],
    "Show or choose how consistent this connection's reads and writes are",
    "minikey",
  ),
  topKeys("HOTKEYS", "Return the keys and folders that this node's clients ask for most"),
  topKeys("BIGKEYS", "Return keys and folders that take much room, from a sample"),
  container("BACKUP", "minikey", "Read a backup of the cluster, and write one back"),
  container("KEYSPACE", "minikey", "Create, list and drop keyspaces"),
  container("NODE", "minikey", "List, drain and remove the cluster's nodes"),
];
