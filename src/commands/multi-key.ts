/**
 * Commands that read or change several keys at one moment. Those that write are carried out at once where all keys share
 * a partition, and on a view that is staged for it (`StagedView`), as one transaction, where they do not.
 * Source: Redis 7.0, `t_string.c` (`mgetCommand`, `msetGenericCommand`) and `db.c` (`renameGenericCommand`,
 * `copyCommand`).
 */
import { PAGE_BYTES_MAX } from "../collections/editable-tree.js";
import { copyingRecord, hasPages } from "../collections/record.js";
import { estimateBytes } from "../collections/size.js";
import type { Key } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { isCollection } from "../core/value-types.js";
import { collectionsOf, replaceCollection } from "./collections/open.js";
import { noSuchKey, syntaxError, wrongArity } from "./errors.js";
import { BOTH_FIND_NONE, NOT_BOTH_KEYS, refusedEventually } from "./eventual.js";
import { ReadSize } from "./read-size.js";
import { OK, type Reply } from "./reply.js";
import { ALL_KEYS, command, integerArg, isWord, KEY_VALUE_PAIRS, TWO_KEYS, valueReply } from "./spec.js";
import { stepwise } from "./stepwise.js";
import {
  Args,
  type CommandSlice,
  type CommandSpec,
  type Entry,
  type KeyValueView,
  type LastingView,
  type Slices,
  type Steps,
  type Weigh,
} from "./types.js";

function runGetAll(view: KeyValueView, args: Args): Reply {
  const replies: Reply[] = [];
  const size = new ReadSize();
  for (let i = 1; i < args.count; i += 1) {
    const entry = view.get(args.key(i));
    if (entry !== undefined) size.add(entry.end - entry.start);
    replies.push(entry === undefined || isCollection(entry.type) ? null : valueReply(entry));
  }
  return replies;
}

// --- MSET, MSETNX ---

function checkPairs(name: string): (args: Args) => void {
  return (args) => {
    if (args.count % 2 === 0) throw wrongArity(name.toLowerCase());
  };
}

function runSetAll(view: KeyValueView, args: Args): Reply {
  for (let i = 1; i + 1 < args.count; i += 2) {
    view.set(args.key(i), "string", args.bytes, args.start(i + 1), args.end(i + 1), 0);
  }
  return OK;
}

function hasAny(view: KeyValueView, pairs: Args): boolean {
  for (let i = 1; i + 1 < pairs.count; i += 2) if (view.has(pairs.key(i))) return true;
  return false;
}

/** A key that is named twice is written once, with the last value: its version counts that way on every replica. */
function runSetAllIfAbsent(view: KeyValueView, args: Args): Reply {
  if (hasAny(view, args)) return 0;
  const valueAt = new Map<Key, number>();
  for (let i = 1; i + 1 < args.count; i += 2) valueAt.set(args.key(i), i + 1);
  for (const [key, i] of valueAt) view.set(key, "string", args.bytes, args.start(i), args.end(i), 0);
  return 1;
}

/** Arguments of one slice: an even number. */
const SLICE_ARGUMENTS = 256;

/** The same on a draft, which keeps only the last value of a key. Its writes have the events of an `MSET`. */
function* setAllIfAbsentInSlices(args: Args): Slices {
  for (const pairs of pairsInSlices(args)) {
    if ((yield sliceOf(pairs, (view) => (hasAny(view, pairs) ? 1 : 0))) === 1) return 0;
  }
  for (const pairs of pairsInSlices(args)) {
    const write = (view: KeyValueView) =>
      view.events?.record("MSET", runSetAll, view, pairs) ?? runSetAll(view, pairs);
    const reply = yield sliceOf(pairs, write);
    if (reply instanceof MinikeyError) throw reply;
  }
  return 1;
}

const sliceOf = (pairs: Args, run: CommandSlice["run"]): CommandSlice => ({
  run,
  work: pairs.count,
  findsKeys: false,
});

/** The command with some of its pairs at a time. */
function* pairsInSlices(args: Args): IterableIterator<Args> {
  for (let from = 1; from < args.count; from += SLICE_ARGUMENTS) {
    const pairs = new Args(args.bytes);
    pairs.push(args.start(0), args.end(0));
    const end = Math.min(from + SLICE_ARGUMENTS, args.count);
    for (let i = from; i < end; i += 1) pairs.push(args.start(i), args.end(i));
    yield pairs;
  }
}

// --- RENAME, RENAMENX, COPY ---

/** Of a command that may copy the pages of the collection at its first key: each weighs about as much as an argument. */
const weighPages: Weigh = (view, args) => {
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const entry = view.get(args.key(1));
  if (entry === undefined || !isCollection(entry.type)) return 0;
  return estimateBytes(entry.type, entry, collectionsOf(view).pagesOf(args.key(1))) / PAGE_BYTES_MAX;
};

const isInPages = (entry: Entry): boolean => isCollection(entry.type) && hasPages(entry);

/** Within a partition the pages of a large collection stay where they are. */
function* renaming(view: LastingView, args: Args, entry: Entry, reply: Reply): Steps {
  const [from, to] = [args.key(1), args.key(2)];
  if (from === to) return () => reply;
  const pages = isInPages(entry) ? [from, to].map((key) => collectionsOf(view).pagesOf(key)) : undefined;
  const copy =
    pages !== undefined && pages[0] !== pages[1]
      ? yield* copyingRecord(entry, pages[0], pages[1])
      : undefined;
  return (target) => {
    target.collections?.rename(from, to, copy);
    return reply;
  };
}

function renamedEntry(view: LastingView, args: Args): Entry {
  const entry = view.get(args.key(1));
  if (entry === undefined) throw noSuchKey();
  return entry;
}

function* rename(view: LastingView, args: Args): Steps {
  return yield* renaming(view, args, renamedEntry(view, args), OK);
}

function* renameIfAbsent(view: LastingView, args: Args): Steps {
  const entry = renamedEntry(view, args);
  return view.get(args.key(2)) === undefined ? yield* renaming(view, args, entry, 1) : () => 0;
}

/** `COPY source destination [DB n] [REPLACE]`: true with `REPLACE`. Keyspaces cannot be copied between. */
function parseCopyReplaces(args: Args): boolean {
  let replace = false;
  for (let i = 3; i < args.count; i += 1) {
    if (isWord(args, i, "REPLACE")) replace = true;
    else if (isWord(args, i, "DB") && i + 1 < args.count) {
      integerArg(args, i + 1);
      throw new MinikeyError("UNSUPPORTED", "COPY to another keyspace (the option DB) is not supported");
    } else throw syntaxError();
  }
  return replace;
}

function checkCopy(args: Args): void {
  parseCopyReplaces(args);
  if (args.key(1) === args.key(2)) {
    throw new MinikeyError("BAD_REQUEST", "source and destination objects are the same");
  }
}

function* copy(view: LastingView, args: Args): Steps {
  const [from, to] = [args.key(1), args.key(2)];
  const replace = parseCopyReplaces(args);
  const entry = view.get(from);
  if (entry === undefined || (!replace && view.get(to) !== undefined)) return () => 0;
  const { type, bytes, start, end, expiresAtMs } = entry;
  if (!isCollection(type) || !hasPages(entry)) {
    return (target) => {
      target.set(to, type, bytes, start, end, expiresAtMs);
      return 1;
    };
  }
  const collections = collectionsOf(view);
  const record = yield* copyingRecord(entry, collections.pagesOf(from), collections.pagesOf(to));
  return (target) => {
    replaceCollection(target, to, type, record, expiresAtMs);
    return 1;
  };
}

// --- Table ---

export const MULTI_KEY_COMMANDS: readonly CommandSpec[] = [
  command({
    name: "MGET",
    opcode: 50,
    arity: -2,
    keys: ALL_KEYS,
    routing: "gather",
    access: "read",
    flags: ["readonly", "fast"],
    categories: ["@read", "@string", "@fast"],
    group: "string",
    summary: "Get the values of all the given keys",
    run: runGetAll,
  }),
  command({
    name: "MSET",
    opcode: 51,
    arity: -3,
    keys: KEY_VALUE_PAIRS,
    keyAccess: ["OW update"],
    routing: "transaction",
    access: "write",
    eventual: "each key",
    flags: ["write", "denyoom"],
    categories: ["@write", "@string", "@slow"],
    group: "string",
    summary: "Set multiple keys to multiple values",
    check: checkPairs("MSET"),
    run: runSetAll,
  }),
  command({
    name: "MSETNX",
    opcode: 52,
    arity: -3,
    keys: KEY_VALUE_PAIRS,
    keyAccess: ["OW insert"],
    routing: "transaction",
    access: "write",
    eventual: refusedEventually("MSETNX", BOTH_FIND_NONE),
    flags: ["write", "denyoom"],
    categories: ["@write", "@string", "@slow"],
    group: "string",
    summary: "Set multiple keys to multiple values, only if none of the keys exist",
    check: checkPairs("MSETNX"),
    run: runSetAllIfAbsent,
    slices: setAllIfAbsentInSlices,
  }),
  command({
    name: "RENAME",
    opcode: 53,
    arity: 3,
    keys: TWO_KEYS,
    keyAccess: ["RW access delete", "OW update"],
    routing: "transaction",
    access: "write",
    eventual: refusedEventually("RENAME", NOT_BOTH_KEYS),
    flags: ["write"],
    categories: ["@keyspace", "@write", "@slow"],
    group: "generic",
    summary: "Rename a key",
    ...stepwise(weighPages, rename),
  }),
  command({
    name: "RENAMENX",
    opcode: 54,
    arity: 3,
    keys: TWO_KEYS,
    keyAccess: ["RW access delete", "OW insert"],
    routing: "transaction",
    access: "write",
    eventual: refusedEventually("RENAMENX", NOT_BOTH_KEYS),
    flags: ["write", "fast"],
    categories: ["@keyspace", "@write", "@fast"],
    group: "generic",
    summary: "Rename a key, only if the new key does not exist",
    ...stepwise(weighPages, renameIfAbsent),
  }),
  command({
    name: "COPY",
    opcode: 55,
    arity: -3,
    keys: TWO_KEYS,
    keyAccess: ["RO access", "OW update"],
    routing: "transaction",
    access: "write",
    eventual: refusedEventually("COPY", NOT_BOTH_KEYS),
    flags: ["write", "denyoom"],
    categories: ["@keyspace", "@write", "@slow"],
    group: "generic",
    summary: "Copy a key",
    check: checkCopy,
    ...stepwise(weighPages, copy),
  }),
];
