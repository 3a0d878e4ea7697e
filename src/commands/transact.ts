/**
 * Commands that are carried out as one: what `EXEC` sends to the data, and what `WATCH` asks of it. The nodes' own.
 *
 * | command | arguments | reply |
 * | --- | --- | --- |
 * | `TRANSACT` | bundle key [key …] | the commands' replies, errors among them; nil when a watched key has changed |
 * | `KEYVERSION` | key | its version; [absent since, now] for a key that is not there: revisions of its partition |
 *
 * The keys are all that the bundle is about, each once: they say where it is carried out, and what must not be locked.
 *
 *   bundle   ┌───────────────┬── for each watched key ──┬── for each command ──┐
 *            │ watched keys  │ key       │ version      │ as commands/encoding │
 *            │ varint        │ latin1    │ varint       │ .ts draws them       │
 *            └───────────────┴──────────────────────────┴──────────────────────┘
 *
 * Version 0 is for a key that is not there. That it was there in between does not matter to a transaction: whoever read it
 * then, asks before it (`isSameKey`).
 */
import { ByteReader } from "../codec/byte-reader.js";
import { ByteWriter } from "../codec/byte-writer.js";
import { type Bytes, EMPTY_BYTES, type Key } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { PathList } from "../document/path-list.js";
import { checkPassedOn } from "./check.js";
import { decodeCommandFrom, encodeCommand } from "./encoding.js";
import { refusedEventually } from "./eventual.js";
import { lookupsOf, resolveAll } from "./look.js";
import { lookAmong } from "./look-all.js";
import { keyIndexes, planQuery } from "./plan.js";
import type { Reply } from "./reply.js";
import { valueBytesOf } from "./reply-encoding.js";
import { runCommand } from "./run.js";
import { command, ONE_KEY } from "./spec.js";
import { StagedView } from "./staged-view.js";
import { Args, type CommandSpec, type KeyValueView } from "./types.js";

/** A key as `WATCH` found it. */
export type KeyVersion =
  | { readonly version: number }
  /** Not there: `since` that revision at the latest, and up to `now`. */
  | { readonly since: number; readonly now: number };

/** Of a reply of `KEYVERSION`; undefined when it is none. */
export function keyVersionOf(reply: Reply): KeyVersion | undefined {
  if (typeof reply === "number") return { version: reply };
  if (!Array.isArray(reply) || reply.length !== 2) return undefined;
  const [since, now] = reply.map(Number);
  return { since, now };
}

/** Whether the key has been as it was all the time. No wrong yes; of a key that is not there perhaps a wrong no. */
export function isSameKey(before: KeyVersion, after: KeyVersion): boolean {
  if ("version" in before) return "version" in after && after.version === before.version;
  return !("version" in after) && after.since <= before.now;
}

/** Gathers what one `TRANSACT` carries out. */
export class Bundle {
  readonly #watched = new ByteWriter(64);
  #watchedCount = 0;
  readonly #commands = new ByteWriter(256);
  readonly #keys = new Set<Key>();
  #isStaged = false;
  #commandCount = 0;

  get isEmpty(): boolean {
    return this.#commandCount === 0 && this.#keys.size === 0;
  }

  /** The key must be as it was when all is carried out. */
  expect(key: Key, version: KeyVersion): void {
    this.#watchedCount += 1;
    this.#watched.latin1(key);
    this.#watched.varint("version" in version ? version.version : 0);
    this.#keys.add(key);
  }

  /** A command that was checked, and has its form. */
  add(spec: CommandSpec, args: Args): void {
    for (const key of keysOf(spec, args)) this.#keys.add(key);
    this.#isStaged ||= spec.isStaged;
    this.#commandCount += 1;
    encodeCommand(this.#commands, spec.opcode, args);
  }

  /** The words of the `TRANSACT`; keys are Latin-1. */
  get words(): readonly (Key | Bytes)[] {
    const bundle = new ByteWriter(16 + this.#watched.length + this.#commands.length);
    bundle.varint(this.#watchedCount);
    for (const part of [this.#watched, this.#commands]) {
      const at = bundle.reserve(part.length);
      part.bytes.copy(bundle.bytes, at, 0, part.length);
    }
    return [this.#isStaged ? "TRANSACT.HERE" : "TRANSACT", bundle.toBytes(), ...this.#keys];
  }
}

/** Every key that the command may be about. */
function keysOf(spec: CommandSpec, args: Args): Key[] {
  const keys = keyIndexes(spec, args).map((i) => args.key(i));
  const inside = spec.keysInside?.(args) ?? [];
  for (let i = 0; i < inside.length; i += 2) keys.push(args.bytes.latin1Slice(inside[i], inside[i + 1]));
  if (spec.query !== undefined) {
    const { paths } = planLookups(spec, args);
    keys.push(...lookupsOf(paths).map(({ key }) => key));
  }
  return keys;
}

function planLookups(spec: CommandSpec, args: Args) {
  const list = new PathList();
  const plan = planQuery(spec, args, list);
  return { plan, list, paths: Array.from({ length: list.count }, (_, i) => list.candidatesAt(i)) };
}

/** Why such a command has no place among others that are carried out as one; undefined when it has. */
export function outsideTransactions({ name, routing, group }: CommandSpec): string | undefined {
  if (group === "transactions") return "transactions are not nested";
  if (routing === "all" || routing === "all-sum")
    return "it is about all keys of the keyspace, not certain ones";
  if (name === "ONCE") return "EXEC cannot be repeated";
  if (name.startsWith("KV.") && name !== "KV.COMPUTE" && name !== "KV.LOAD") {
    return "it is about versions, which keys get when EXEC is over";
  }
  return undefined;
}

// --- Carried out ---

/** Of all replies together: they are remembered until the origin has them. */
const REPLY_BYTES_MAX = 64 * 1024 * 1024;
/** Of each item in a list, beside its value. */
const REPLY_ITEM_BYTES = 64;

/** Finds a command by the number that it has in the log. */
type OpcodeLookup = (opcode: number) => CommandSpec | undefined;

const bundleOf = (args: Args): ByteReader =>
  new ByteReader(args.bytes, "transaction", "PROTOCOL", args.start(1), args.end(1));

/** A command among others, on a view that all of them have. */
export function runInTransaction(spec: CommandSpec, view: KeyValueView, args: Args): Reply {
  if (spec.query === undefined) return runCommand(spec, view, args);
  try {
    const { plan, list, paths } = planLookups(spec, args);
    const looked = lookAmong(lookupsOf(paths), (key) => view.get(key));
    return plan.answer(resolveAll(paths, looked), list);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}

function runAll(view: StagedView, args: Args, lookup: OpcodeLookup): Reply {
  const reader = bundleOf(args);
  for (let left = reader.varint(); left > 0; left -= 1) {
    const key = reader.latin1();
    if ((view.get(key)?.version ?? 0) !== reader.varint()) return null;
  }
  const replies: Reply[] = [];
  let replyBytes = 0;
  while (reader.remaining > 0) {
    // Each has arguments of its own: what it writes refers to their bytes, and its reply may.
    const own = new Args(EMPTY_BYTES);
    const spec = lookup(decodeCommandFrom(reader, own));
    if (spec === undefined) return view.giveUp(reader.error("unknown command"));
    const reply = runInTransaction(spec, view, own);
    replyBytes += valueBytesOf(reply, REPLY_ITEM_BYTES);
    if (replyBytes > REPLY_BYTES_MAX) view.giveUp(tooLongReplies());
    replies.push(reply);
  }
  return replies;
}

/** The events are held back with the writes: `expired` of a key that these overwrite comes first. */
function runInPartition(view: KeyValueView, args: Args, lookup: OpcodeLookup): Reply {
  const staged = new StagedView(view, view);
  const held = view.events?.fork();
  const run = () => runAll(staged, args, lookup);
  const reply = staged.run(held === undefined ? run : () => held.recordAttempt(staged, run));
  staged.apply();
  if (held !== undefined) view.events?.append(held);
  return reply;
}

const tooLongReplies = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    `nothing is carried out: the replies would take more than ${REPLY_BYTES_MAX / 1024 / 1024} MiB`,
  );

/** Throws `MinikeyError` for what `runAll` could not carry out. */
function checkBundle(args: Args, lookup: OpcodeLookup): void {
  const reader = bundleOf(args);
  for (let left = reader.varint(); left > 0; left -= 1) {
    reader.latin1();
    reader.varint();
  }
  const own = new Args(EMPTY_BYTES);
  while (reader.remaining > 0) {
    const spec = lookup(decodeCommandFrom(reader, own));
    if (
      spec === undefined ||
      (spec.run ?? spec.query) === undefined ||
      outsideTransactions(spec) !== undefined
    ) {
      throw reader.error("a command that has no place in it");
    }
    checkPassedOn(spec, own);
  }
}

function runVersion(view: KeyValueView, args: Args): Reply {
  const key = args.key(1);
  const entry = view.get(key);
  return entry === undefined ? (view.absenceOf?.(key) ?? [0, 0]) : entry.version;
}

// --- Table ---

const transaction = (name: string, opcode: number, lookup: OpcodeLookup): CommandSpec =>
  command({
    name,
    opcode,
    arity: -2,
    keys: { first: 2, last: -1, step: 1 },
    routing: "transaction",
    access: "write",
    eventual: refusedEventually(
      "MULTI",
      "replicas merge what it writes key by key, and others may see a part of it",
    ),
    needs: "transactions",
    group: "transactions",
    summary: "Carry commands out as one",
    internal: true,
    check: (args) => checkBundle(args, lookup),
    run: (view, args) =>
      view instanceof StagedView ? runAll(view, args, lookup) : runInPartition(view, args, lookup),
  });

/** `lookup`: in the table that these are a part of. */
export const transactCommands = (lookup: OpcodeLookup): readonly CommandSpec[] => [
  transaction("TRANSACT", 223, lookup),
  // With scripts among the commands: these run where they were sent to, and nowhere else.
  { ...transaction("TRANSACT.HERE", 0, lookup), isStaged: true },
  command({
    name: "KEYVERSION",
    opcode: 224,
    arity: 2,
    keys: ONE_KEY,
    routing: "single",
    access: "read",
    eventual: refusedEventually("WATCH", "another replica may change the key at the same moment"),
    needs: "transactions",
    group: "transactions",
    summary: "Tell whether a key has changed",
    internal: true,
    run: runVersion,
  }),
];
