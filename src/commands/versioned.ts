/**
 * Beyond Redis's commands: values with their versions and conditions, pages of keys in order, and writes that may
 * be sent again. HTTP, the library and the shell use them; RESP clients may too.
 *
 * | command | arguments | reply |
 * | --- | --- | --- |
 * | `KV.GET` | key | null or [type, version, expiresAtMs, value] |
 * | `KV.PUT` | key type `any`/`nx`/`xx`/`match` version expiresAtMs-or-ttl value | [1 created / 0 updated, version], `KEY_EXISTS` (nx), `VERSION_MISMATCH` (xx, match) |
 * | `KV.DELETE` | key version-or-0 | the version deleted, 0 when there is no key, `VERSION_MISMATCH` |
 * | `KV.LIST` | prefix after-or-empty limit | [[key …], 1 when there are more] |
 * | `ONCE` | session number command key … | what the command replied the first time |
 *
 * Types are `string` and `json`, and, of `KV.GET`, those of collections, whose value is their items as
 * collections/record.ts has them (collections/whole.ts tells them in parts, and writes them); a document is compact JSON text in which each object has a name once. Expiry
 * times and versions are decimal; 0 stands for none. `+1500` in place of an expiry time is a time to live in
 * milliseconds, which counts from the cluster's time; it is carried out, and logged, as the moment that it ends.
 * After `CLIENT NO-VERSIONS ON`, `KV.GET` and `KV.PUT` may answer −1 for a version (docs/adr/0057).
 */
import { JsonTextScanner } from "../codec/json-text.js";
import { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import { checkCanonical } from "./canonical.js";
import type { AdmissionRules } from "./check.js";
import { wholeEntry, wholeEntryInSteps } from "./collections/whole-entry.js";
import { invalidExpireTime, notAnInteger, syntaxError } from "./errors.js";
import { ScanBudget } from "./listing/scan-budget.js";
import { OwnSlice, type Reply, Slice } from "./reply.js";
import { command, isWord, keyReply, numberArg, ONE_KEY, optionalKeyArg, withArgument } from "./spec.js";
import {
  Args,
  borrowFrom,
  type CommandSpec,
  type Entry,
  type EventualRule,
  type KeyValueView,
  type ValueType,
  type WeighedView,
} from "./types.js";

const entryReply = ({ type, version, expiresAtMs, bytes, start, end }: Entry, Value = Slice): Reply => [
  type,
  version,
  expiresAtMs,
  new Value(bytes, start, end),
];

function runKvGet(view: KeyValueView, args: Args): Reply {
  const key = args.key(1);
  const entry = borrowFrom(view, key);
  return entry === undefined ? null : entryReply(wholeEntry(view, key, entry));
}

function* kvGetInSteps(view: WeighedView, args: Args): Work<Reply> {
  const key = args.key(1);
  const entry = view.get(key);
  if (entry === undefined) return null;
  const whole = yield* wholeEntryInSteps(view, key, entry);
  return entryReply(whole, whole === entry ? Slice : OwnSlice);
}

const VALUE_ARG = 6;
const CONDITIONS = ["ANY", "NX", "XX", "MATCH"] as const;

function typeArg(args: Args): ValueType {
  if (isWord(args, 2, "STRING")) return "string";
  if (isWord(args, 2, "JSON")) return "json";
  throw syntaxError();
}

function checkKvPut(args: Args): void {
  if (typeArg(args) === "json") {
    checkCanonical(new JsonTextScanner(), args.bytes, args.start(VALUE_ARG), args.end(VALUE_ARG));
  }
  checkConditionArgs(args);
  if (numberArg(args, EXPIRY_ARG) < 0) throw notAnInteger();
}

/** Of arguments 3 and 4, a condition and its version. */
export function checkConditionArgs(args: Args): void {
  if (!CONDITIONS.some((condition) => isWord(args, 3, condition))) throw syntaxError();
  if (numberArg(args, 4) < 0) throw notAnInteger();
}

export const EXPIRY_ARG = 5;
const PLUS = 0x2b;

function prepareKvPut(args: Args, rules: AdmissionRules): Args {
  const prepared = withExpiryMoment(args, rules, "kv.put");
  checkKvPut(prepared);
  return prepared;
}

/** With the moment that it ends in place of a time to live. */
export function withExpiryMoment(args: Args, { nowMs }: AdmissionRules, commandName: string): Args {
  const isTimeToLive = args.lengthBytes(EXPIRY_ARG) > 1 && args.bytes[args.start(EXPIRY_ARG)] === PLUS;
  if (!isTimeToLive || nowMs === undefined) return args;
  const timeToLive = new Args(args.bytes);
  timeToLive.push(args.start(EXPIRY_ARG) + 1, args.end(EXPIRY_ARG));
  const ttlMs = numberArg(timeToLive, 0);
  if (ttlMs <= 0) throw invalidExpireTime(commandName);
  // Programs give the largest number for "as long as can be".
  return withArgument(args, EXPIRY_ARG, String(Math.min(nowMs() + ttlMs, Number.MAX_SAFE_INTEGER)));
}

const versionMismatch = (wanted: number, found: number | undefined): MinikeyError =>
  new MinikeyError(
    "VERSION_MISMATCH",
    found === undefined
      ? `version is not ${wanted}: the key does not exist`
      : `version is ${found}, not ${wanted}`,
  );

/** Throws when the condition does not hold. `found`: the key's version, undefined when there is no key. */
export function checkFoundVersion(args: Args, found: number | undefined): void {
  if (isWord(args, 3, "NX") && found !== undefined) {
    throw new MinikeyError("KEY_EXISTS", "Key already exists");
  }
  if (isWord(args, 3, "XX") && found === undefined) {
    throw new MinikeyError("VERSION_MISMATCH", "the key does not exist");
  }
  if (isWord(args, 3, "MATCH")) {
    const wanted = numberArg(args, 4);
    if (found !== wanted) throw versionMismatch(wanted, found);
  }
}

function runKvPut(view: KeyValueView, args: Args): Reply {
  const key = args.key(1);
  const type = typeArg(args);
  const old = view.get(key);
  checkFoundVersion(args, old?.version);
  const created = old === undefined ? 1 : 0;
  const expiresAtMs = numberArg(args, EXPIRY_ARG);
  const version = view.set(key, type, args.bytes, args.start(VALUE_ARG), args.end(VALUE_ARG), expiresAtMs);
  return [created, version];
}

function runKvDelete(view: KeyValueView, args: Args): Reply {
  const key = args.key(1);
  const wanted = numberArg(args, 2);
  const entry = view.get(key);
  if (entry === undefined) {
    // What is not here may be elsewhere, in an eventual keyspace.
    if (wanted === 0) view.delete(key);
    return 0;
  }
  if (wanted !== 0 && entry.version !== wanted) throw versionMismatch(wanted, entry.version);
  view.delete(key);
  return entry.version;
}

/** Whether its reply has a version, and nothing else of it depends on one. */
export const onlyTellsVersion = ({ name }: CommandSpec, args: Args): boolean =>
  name === "KV.GET" || (name === "KV.PUT" && !isWord(args, 3, "MATCH"));

// --- Pages ---

/** Of one partition. Behind the page, whether there is more; and where to go on, when it could not be filled in a turn. */
function runKvList(view: KeyValueView, args: Args): Reply {
  const limit = numberArg(args, 3);
  const keys: Reply[] = [];
  const budget = new ScanBudget();
  for (const key of view.keys({ prefix: args.key(1), after: optionalKeyArg(args, 2), budget })) {
    if (keys.length === limit) return [keys, 1];
    keys.push(keyReply(key));
  }
  return budget.spentAt === undefined ? [keys, 0] : [keys, 0, keyReply(budget.spentAt)];
}

/** A page that is larger is asked for in parts: it would hold up the partition. */
const PAGE_KEYS_MAX = 10_000;

function checkKvList(args: Args): void {
  const limit = numberArg(args, 3);
  if (limit < 1 || limit > PAGE_KEYS_MAX) {
    throw new MinikeyError("OUT_OF_RANGE", `limit must be from 1 to ${PAGE_KEYS_MAX}`);
  }
}

// --- In eventual keyspaces ---

const MAY_ALL_MEET = "two replicas may both find that it holds";

const putConditions: EventualRule = (args) =>
  isWord(args, 3, "ANY") ? undefined : { what: "a write under a condition", why: MAY_ALL_MEET };

const deleteConditions: EventualRule = (args) =>
  numberArg(args, 2) === 0 ? undefined : { what: "a delete under a condition", why: MAY_ALL_MEET };

const READ = ["@keyspace", "@read", "@fast"] as const;
const WRITE = ["@keyspace", "@write", "@fast"] as const;

export const VERSIONED_COMMANDS: readonly CommandSpec[] = [
  command({
    name: "KV.GET",
    opcode: 100,
    arity: 2,
    keys: ONE_KEY,
    routing: "single",
    access: "read",
    flags: ["readonly", "fast"],
    categories: READ,
    group: "minikey",
    summary: "Get a value with its type, version and expiry",
    run: runKvGet,
    readInSteps: kvGetInSteps,
  }),
  command({
    name: "KV.PUT",
    opcode: 101,
    arity: 7,
    keys: ONE_KEY,
    keyAccess: ["OW update"],
    routing: "single",
    access: "write",
    eventual: putConditions,
    flags: ["write", "denyoom", "fast"],
    categories: WRITE,
    group: "minikey",
    summary: "Set a value, under a condition, and get its version",
    prepare: prepareKvPut,
    run: runKvPut,
  }),
  command({
    name: "KV.DELETE",
    opcode: 102,
    arity: 3,
    keys: ONE_KEY,
    keyAccess: ["RM delete"],
    routing: "single",
    access: "write",
    eventual: deleteConditions,
    flags: ["write", "fast"],
    categories: WRITE,
    group: "minikey",
    summary: "Delete a key, under a condition",
    check: (args) => {
      numberArg(args, 2);
    },
    run: runKvDelete,
  }),
  command({
    name: "KV.LIST",
    opcode: 103,
    arity: 4,
    routing: "all",
    access: "read",
    flags: ["readonly"],
    categories: ["@keyspace", "@read", "@slow"],
    group: "minikey",
    summary: "List keys in order",
    check: checkKvList,
    run: runKvList,
  }),
  command({
    name: "ONCE",
    opcode: 201,
    arity: -5,
    keys: { first: 4, last: 4, step: 1 },
    routing: "single",
    access: "write",
    eventual: "as is",
    flags: ["write", "denyoom"],
    categories: ["@keyspace", "@write", "@slow"],
    group: "minikey",
    summary: "Carry a write out once, however often it is sent",
    // Carried out by the node, which remembers sessions.
  }),
];
