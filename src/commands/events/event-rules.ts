/**
 * Which keyspace events a write command sends for the changes that it has made. Names, classes and order are those of
 * Redis 7.0: https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/
 */
import type { Key } from "../../core/bytes.js";
import { endArg, parseMultiPop } from "../collections/list-pops.js";
import { parseAddOptions } from "../collections/sorted-sets/sorted-set-additions.js";
import { parseMultiPop as parseMultiPopOfSet } from "../collections/sorted-sets/sorted-set-removal.js";
import { numberArg } from "../spec.js";
import { parseSetOptions } from "../strings.js";
import type { Args, KeyValueView } from "../types.js";
import { EXPIRY_ARG } from "../versioned.js";
import type { EventClass } from "./event-classes.js";
import type { Change } from "./recording-view.js";

/** A command that has run without an error. */
export interface Outcome {
  readonly args: Args;
  /** As the command has left it. */
  readonly view: KeyValueView;
  readonly changes: readonly Change[];
}

export type Emit = (eventClass: EventClass, name: string, key: Key) => void;
export type EventRule = (outcome: Outcome, emit: Emit) => void;

/** The events of one change. A write is called `name`; it sends nothing of its own without one. */
function emitChange(change: Change, eventClass: EventClass, name: string | undefined, emit: Emit): void {
  const { key } = change;
  switch (change.kind) {
    case "write":
      if (change.isNew) emit("n", "new", key);
      if (name !== undefined) emit(eventClass, name, key);
      if (change.isGone) emit("g", "del", key);
      break;
    case "delete":
      if (change.existed) emit("g", "del", key);
      break;
    case "expiry":
      emit("g", change.expiresAtMs === 0 ? "persist" : "expire", key);
      break;
    case "rename":
      // Redis deletes the destination first, so it is always new.
      emit("n", "new", change.to);
      emit("g", "rename_from", key);
      emit("g", "rename_to", change.to);
      break;
    case "stream":
      emit("t", change.event, key);
  }
}

/** The rule of most commands. `name` may depend on the arguments. */
const named =
  (eventClass: EventClass, name?: string | ((args: Args) => string)): EventRule =>
  ({ args, changes }, emit) => {
    if (changes.length === 0) return;
    const text = typeof name === "function" ? name(args) : name;
    for (const change of changes) emitChange(change, eventClass, text, emit);
  };

// --- Commands that the changes alone do not describe ---

/** A value that has expired already is not stored here. Redis stores it, and then finds it expired. */
const setWithExpiry =
  (hasExpiry: (args: Args) => boolean): EventRule =>
  ({ args, changes }, emit) => {
    for (const change of changes) {
      const { key } = change;
      const isExpired = change.kind === "delete";
      emitChange(
        isExpired ? { kind: "write", key, isNew: !change.existed, isGone: false } : change,
        "$",
        "set",
        emit,
      );
      if (hasExpiry(args)) emit("g", "expire", key);
      if (isExpired) emit("x", "expired", key);
    }
  };

/** A key that is named twice is written once, and notified twice. */
const setAllIfAbsent: EventRule = ({ args, changes }, emit) => {
  if (changes.length === 0) return;
  const seen = new Set<Key>();
  for (let i = 1; i < args.count; i += 2) {
    const key = args.key(i);
    emitChange({ kind: "write", key, isNew: !seen.has(key), isGone: false }, "$", "set", emit);
    seen.add(key);
  }
};

/** Redis deletes the destination first, so it is always new. */
const copy: EventRule = ({ changes }, emit) => {
  for (const { key } of changes)
    emitChange({ kind: "write", key, isNew: true, isGone: false }, "g", "copy_to", emit);
};

/** The push is notified before the pop. A list that is rotated has one change for both. */
const moveElement =
  (ends: (args: Args) => readonly [from: "l" | "r", to: "l" | "r"]): EventRule =>
  ({ args, changes }, emit) => {
    if (changes.length === 0) return;
    const [from, to] = ends(args);
    const [source, target = source] = changes;
    emitChange(target, "l", `${to}push`, emit);
    emitChange(source, "l", `${from}pop`, emit);
  };

/** Redis notifies a trim that removes nothing, too. */
const trimList: EventRule = ({ args, view, changes }, emit) => {
  if (changes.length > 0) emitChange(changes[0], "l", "ltrim", emit);
  else if (view.has(args.key(1))) emit("l", "ltrim", args.key(1));
};

/** The source is written first; the destination only when it lacks the member. */
const moveMember: EventRule = ({ changes }, emit) => {
  for (const [i, change] of changes.entries()) emitChange(change, "s", i === 0 ? "srem" : "sadd", emit);
};

/** Deleting a document's root empties it, as popping the last element empties a list. */
const deleteInDocument: EventRule = ({ changes }, emit) => {
  for (const change of changes) {
    if (change.kind === "delete" && change.existed) emit("g", "json.del", change.key);
    emitChange(change, "g", "json.del", emit);
  }
};

// --- Table ---

const side = (end: "LEFT" | "RIGHT"): "l" | "r" => (end === "LEFT" ? "l" : "r");
const popFromLists = (countAt: number) =>
  named("l", (args) => `${side(parseMultiPop(args, countAt).end)}pop`);
const popFromSets = (countAt: number) =>
  named("z", (args) => (parseMultiPopOfSet(args, countAt).isHighest ? "zpopmax" : "zpopmin"));

type Row = readonly [commands: string, rule: EventRule];

/** Commands whose event is their own name in lower case. */
const ownNames = (eventClass: EventClass, commands: string): readonly Row[] =>
  commands.split(" ").map((command) => [command, named(eventClass, command.toLowerCase())]);

const ROWS: readonly Row[] = [
  ["DEL UNLINK DELETE KV.DELETE GETDEL GETEX PERSIST RENAME RENAMENX", named("g")],
  ["EXPIRE PEXPIRE EXPIREAT PEXPIREAT", named("g")],
  ["COPY", copy],
  ["KV.FILL", named("g", "restore")],

  ["SET PUT", setWithExpiry((args) => parseSetOptions(args).expiry !== undefined)],
  ["SETEX PSETEX", setWithExpiry(() => true)],
  ["KV.PUT", setWithExpiry((args) => numberArg(args, EXPIRY_ARG) !== 0)],
  ["SETNX GETSET MSET KV.LOAD", named("$", "set")],
  ["MSETNX", setAllIfAbsent],
  ["INCR DECR INCRBY DECRBY", named("$", "incrby")],
  ...ownNames("$", "APPEND SETRANGE INCRBYFLOAT"),

  ["HSET HMSET HSETNX", named("h", "hset")],
  ...ownNames("h", "HDEL HINCRBY HINCRBYFLOAT"),

  ["LPUSH LPUSHX", named("l", "lpush")],
  ["RPUSH RPUSHX", named("l", "rpush")],
  ["LPOP BLPOP", named("l", "lpop")],
  ["RPOP BRPOP", named("l", "rpop")],
  ["LMPOP", popFromLists(1)],
  ["BLMPOP", popFromLists(2)],
  ["LMOVE BLMOVE", moveElement((args) => [side(endArg(args, 3)), side(endArg(args, 4))])],
  ["RPOPLPUSH BRPOPLPUSH", moveElement(() => ["r", "l"])],
  ["LTRIM", trimList],
  ...ownNames("l", "LSET LINSERT LREM"),

  ["SPOP SPOP.SEED", named("s", "spop")],
  ["SMOVE", moveMember],
  ...ownNames("s", "SADD SREM SINTERSTORE SUNIONSTORE SDIFFSTORE"),

  ["ZADD", named("z", (args) => (parseAddOptions(args).increments ? "zincr" : "zadd"))],
  ["ZINCRBY", named("z", "zincr")],
  ["ZPOPMIN BZPOPMIN", named("z", "zpopmin")],
  ["ZPOPMAX BZPOPMAX", named("z", "zpopmax")],
  ["ZMPOP", popFromSets(1)],
  ["BZMPOP", popFromSets(2)],
  ...ownNames("z", "ZREM ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX"),
  ...ownNames("z", "ZRANGESTORE ZUNIONSTORE ZINTERSTORE ZDIFFSTORE"),

  ["XGROUP", named("t", (args) => `xgroup-${args.key(1).toLowerCase()}`)],
  ["XREADGROUP XCLAIM XAUTOCLAIM XACK", named("t")],
  ...ownNames("t", "XADD XDEL XTRIM XSETID"),

  ["JSON.DEL JSON.FORGET", deleteInDocument],
  ...ownNames("g", "JSON.SET JSON.MSET JSON.MERGE JSON.CLEAR JSON.NUMINCRBY JSON.NUMMULTBY JSON.TOGGLE"),
  ...ownNames("g", "JSON.STRAPPEND JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP JSON.ARRTRIM"),
];

/**
 * By command name. Transactions and scripts have no rule: the commands inside them have. Flushes have none, as in Redis.
 */
export const EVENT_RULES: ReadonlyMap<string, EventRule> = new Map(
  ROWS.flatMap(([commands, rule]) => commands.split(" ").map((command) => [command, rule] as const)),
);
