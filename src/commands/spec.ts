/** Building blocks of table entries: every `CommandSpec` is made here, with all fields, so that all have one shape. */
import { assert } from "../core/assert.js";
import {
  allocUnsafeBytes,
  type Bytes,
  concatBytes,
  copyInto,
  type Key,
  latin1ToBytes,
  pooledCopy,
  utf8ToBytes,
  writeKey,
} from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { type Int64, parseInt64 } from "../core/int64.js";
import { isCollection } from "../core/value-types.js";
import { notAnInteger, wrongType } from "./errors.js";
import { Slice } from "./reply.js";
import { Args, type CommandSpec, copyArgs, type Entry, type KeyPositions } from "./types.js";

type Optional =
  | "opcode"
  | "keys"
  | "keyAccess"
  | "keysInside"
  | "eventual"
  | "flags"
  | "categories"
  | "tips"
  | "needs"
  | "script"
  | "isStaged"
  | "slices"
  | "isLong"
  | "internal"
  | "checksSizes"
  | "check"
  | "prepare"
  | "run"
  | "steps"
  | "readInSteps"
  | "countRead"
  | "items"
  | "weigh"
  | "rewrites"
  | "query"
  | "waits";

/** What an entry has to say; the rest has defaults. A write says what it is in an eventual keyspace. */
export type CommandFields = Omit<CommandSpec, Optional> & Partial<Pick<CommandSpec, Optional>>;

export function command(fields: CommandFields): CommandSpec {
  assert(fields.access !== "write" || fields.eventual !== undefined, "% has no rule", fields.name);
  return {
    name: fields.name,
    opcode: fields.opcode ?? 0,
    arity: fields.arity,
    keys: inOneShape(fields.keys ?? NO_KEYS),
    keyAccess: fields.keyAccess ?? [fields.access === "write" ? "RW access update" : "RO access"],
    keysInside: fields.keysInside,
    routing: fields.routing,
    script: fields.script,
    access: fields.access,
    eventual: fields.eventual ?? "as is",
    flags: fields.flags ?? [],
    categories: fields.categories ?? [],
    tips: fields.tips ?? [],
    group: fields.group,
    summary: fields.summary,
    needs: fields.needs,
    isStaged: fields.isStaged ?? false,
    slices: fields.slices,
    isLong: fields.isLong ?? false,
    internal: fields.internal ?? false,
    checksSizes: fields.checksSizes ?? false,
    check: fields.check,
    prepare: fields.prepare,
    run: fields.run,
    steps: fields.steps,
    readInSteps: fields.readInSteps,
    countRead: fields.countRead,
    items: fields.items,
    weigh: fields.weigh,
    rewrites: fields.rewrites ?? false,
    query: fields.query,
    waits: fields.waits,
  };
}

const inOneShape = ({ first, last, step, countAt, behind }: KeyPositions): KeyPositions => ({
  first,
  last,
  step,
  countAt,
  behind,
});

/**
 * A command that chooses at random, and the form in which it is carried out, the same on all replicas: `NAME.SEED`, with
 * the seed as its last argument. `run` gets that form; `check` the client's, or that without the seed.
 */
export function seededCommand(fields: CommandFields & Pick<CommandSpec, "run">): readonly CommandSpec[] {
  const { name, arity, check } = fields;
  const seeded = `${name}.SEED`;
  return [
    command({
      ...fields,
      opcode: 0,
      prepare(args, { seed = oneAsSeed }) {
        check?.(args);
        return withArguments(args, seeded, String(seed()));
      },
    }),
    command({
      ...fields,
      name: seeded,
      arity: arity > 0 ? arity + 1 : arity - 1,
      internal: true,
      check(args) {
        numberArg(args, args.count - 1);
        check?.(withoutLast(args));
      },
    }),
  ];
}

const oneAsSeed = (): number => 1;

/** The seed, and the command without it. */
export function seedOf(args: Args): { readonly seed: number; readonly rest: Args } {
  return { seed: numberArg(args, args.count - 1), rest: withoutLast(args) };
}

function withoutLast(args: Args): Args {
  const rest = new Args(args.bytes);
  for (let i = 0; i < args.count - 1; i += 1) rest.push(args.start(i), args.end(i));
  return rest;
}

/** The command under another name (in Latin-1) and with one more argument: a copy. */
function withArguments(args: Args, name: string, last: string): Args {
  const own = copyArgs(args, pooledCopy);
  const longer = new Args(concatBytes([own.bytes, latin1ToBytes(last)]));
  for (let i = 0; i < own.count; i += 1) longer.push(own.start(i), own.end(i));
  longer.push(own.bytes.length, longer.bytes.length);
  return withArgument(longer, 0, name);
}

export const NO_KEYS: KeyPositions = { first: 0, last: 0, step: 0 };
export const ONE_KEY: KeyPositions = { first: 1, last: 1, step: 1 };
export const TWO_KEYS: KeyPositions = { first: 1, last: 2, step: 1 };
export const ALL_KEYS: KeyPositions = { first: 1, last: -1, step: 1 };
export const KEY_VALUE_PAIRS: KeyPositions = { first: 1, last: -1, step: 2 };

/** True when argument i is `word` (upper case), in any case. */
export function isWord(args: Args, i: number, word: string): boolean {
  const start = args.start(i);
  if (args.end(i) - start !== word.length) return false;
  const bytes = args.bytes;
  for (let at = 0; at < word.length; at += 1) {
    const byte = bytes[start + at];
    const upper = byte >= 0x61 && byte <= 0x7a ? byte - 0x20 : byte;
    if (upper !== word.charCodeAt(at)) return false;
  }
  return true;
}

/** Argument i as a 64-bit integer; throws `NOT_AN_INTEGER`. */
export function integerArg(args: Args, i: number): Int64 {
  const value = parseInt64(args.bytes, args.start(i), args.end(i));
  if (value === undefined) throw notAnInteger();
  return value;
}

/** As {@link integerArg}, rounded to a `number` beyond ±(2^53 − 1). */
export function numberArg(args: Args, i: number): number {
  return Number(integerArg(args, i));
}

/** Argument i as a key; undefined when it is empty, as no key is. */
export function optionalKeyArg(args: Args, i: number): Key | undefined {
  return args.lengthBytes(i) === 0 ? undefined : args.key(i);
}

/** Argument i as text; throws `BAD_REQUEST`, which calls it `what`, when it is not UTF-8. */
export function textArg(args: Args, i: number, what: string): string {
  const text = args.text(i);
  // What is not UTF-8 is read as U+FFFD, which may also be there.
  if (text.includes("\uFFFD") && !utf8ToBytes(text).equals(args.bytes.subarray(args.start(i), args.end(i)))) {
    throw new MinikeyError("BAD_REQUEST", `${what} is not valid UTF-8`);
  }
  return text;
}

/** The command with `text` (in Latin-1) as its argument `at`: a copy. */
export function withArgument(args: Args, at: number, text: string): Args {
  const changed = new Args(allocUnsafeBytes(args.bytesUsed - args.lengthBytes(at) + text.length));
  let end = 0;
  for (let i = 0; i < args.count; i += 1) {
    const start = end;
    end += i === at ? text.length : args.lengthBytes(i);
    if (i === at) writeKey(changed.bytes, start, text);
    else copyInto(changed.bytes, start, args.bytes, args.start(i), args.end(i));
    changed.push(start, end);
  }
  return changed;
}

/** The command with its arguments from `first` on as one: a copy, unless they are one already. */
export function withJoinedArguments(args: Args, first: number): Args {
  if (args.count <= first + 1) return args;
  const joined = new Args(allocUnsafeBytes(args.bytesUsed));
  let start = 0;
  let end = 0;
  for (let i = 0; i < args.count; i += 1) {
    copyInto(joined.bytes, end, args.bytes, args.start(i), args.end(i));
    end += args.lengthBytes(i);
    if (i >= first) continue;
    joined.push(start, end);
    start = end;
  }
  joined.push(start, end);
  return joined;
}

/** The entry of a key that must hold bytes, not a document. */
export function stringEntry(entry: Entry | undefined): Entry | undefined {
  if (entry !== undefined && entry.type !== "string") throw wrongType();
  return entry;
}

/** A value as a bulk string, no copy. Throws `WRONG_TYPE` for a collection. */
export function valueReply(entry: Entry): Slice {
  if (isCollection(entry.type)) throw wrongType();
  return new Slice(entry.bytes, entry.start, entry.end);
}

export function bytesReply(bytes: Bytes): Slice {
  return new Slice(bytes, 0, bytes.length);
}

/** A key as a bulk string: its bytes, not its characters as UTF-8. */
export function keyReply(key: Key): Slice {
  const bytes = allocUnsafeBytes(key.length);
  writeKey(bytes, 0, key);
  return bytesReply(bytes);
}
