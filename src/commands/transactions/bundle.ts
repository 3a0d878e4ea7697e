/**
 * What one `TRANSACT` carries out (transact.ts), as bytes.
 *
 *   bundle   ┌───────────────┬── for each watched key ──┬── for each command ──┐
 *            │ watched keys  │ key       │ version      │ as commands/encoding │
 *            │ varint        │ latin1    │ varint       │ .ts draws them       │
 *            └───────────────┴──────────────────────────┴──────────────────────┘
 *
 * Version 0 is for a key that is not there. That it was there in between does not matter to a transaction: whoever read it
 * then, asks before it (`isSameKey`).
 */
import { ByteWriter } from "../../codec/byte-writer.js";
import { allocUnsafeBytes, type Bytes, type Key } from "../../core/bytes.js";
import { PathList } from "../../document/path-list.js";
import { partitionOfSlot } from "../../sharding/partitions.js";
import { slotOfKey } from "../../sharding/slots.js";
import { encodeCommand } from "../encoding.js";
import { listsKeys } from "../listing/scan.js";
import { lookupsOf } from "../look.js";
import { allKeysOf, namedKeys, planQuery } from "../plan.js";
import type { Reply } from "../reply.js";
import type { Args, CommandSpec } from "../types.js";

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

export interface BundledCommand {
  readonly spec: CommandSpec;
  readonly args: Args;
}

/** What a node does of a transaction in one turn, counted in arguments: some 500 `ZADD`s, or 10 ms. */
export const TURN_WORK = 2_048;
/** Of a script, beside its arguments. */
const SCRIPT_WORK = 32;
/** Of a command that lists keys: it goes through all that the transaction has touched, and so ends a slice. */
const LISTING_WORK = 128;
/** So few are as one command, however many arguments they have. */
const FEW_COMMANDS = 16;

export function workOf({ spec, args }: BundledCommand): number {
  if (listsKeys(spec)) return LISTING_WORK;
  return args.count + (spec.group === "scripting" ? SCRIPT_WORK : 0);
}

/** Whether these are too much for one turn (docs/adr/0039). */
export function areLong(commands: readonly BundledCommand[]): boolean {
  if (commands.length <= FEW_COMMANDS) return false;
  let work = 0;
  return commands.some((command) => (work += workOf(command)) > TURN_WORK);
}

/** Of a long transaction in one partition, whose replicas go through them in one turn. */
export const PARTITION_KEYS_MAX = 262_144;

/** For the number of its keys, or for the time in which its listing of keys has their writes wait. `commands`: those of `transact`. */
export function mayBeRefusedInSlices(transact: Args, commands: Iterable<BundledCommand>): boolean {
  if (transact.count > PARTITION_KEYS_MAX) return true;
  for (const { spec } of commands) if (listsKeys(spec)) return true;
  return false;
}

/** Of these, with fewer for each key, making the writes costs a replica about as much as carrying them out. */
const PLAIN_GROUPS: ReadonlySet<string> = new Set(["string", "generic"]);
const COMMANDS_A_KEY = 8;
/** What a partition carries out of one transaction, in one turn: so many commands. */
const PARTITION_SHARE_MAX = 65_536;

/** Gathers what one `TRANSACT` carries out. */
export class Bundle {
  readonly #watched = new ByteWriter(16, allocUnsafeBytes);
  #watchedCount = 0;
  readonly #commands = new ByteWriter(256, allocUnsafeBytes);
  readonly #keys = new Set<Key>();
  #commandCount = 0;
  /** Of the commands that are not plain. */
  #otherWork = 0;
  #isStaged = false;
  #isSliced: boolean;

  /** `isLong`: as `areLong` says of its commands. */
  constructor(isLong = false) {
    this.#isSliced = isLong;
  }

  /** Nothing would come of carrying it out. */
  get isEmpty(): boolean {
    return this.#commandCount === 0 && this.#keys.size === 0;
  }

  /** Of a complete one: it goes to the log after all when slices would gain nothing, and only fetch all of its values. */
  considerLog(partitions: number): void {
    const count = this.#commandCount;
    const isPlain = this.#otherWork <= TURN_WORK && count < COMMANDS_A_KEY * this.#keys.size;
    if (!isPlain || this.#isStaged || count > PARTITION_SHARE_MAX) return;
    const partitionOf = (key: Key) => partitionOfSlot(slotOfKey(key), partitions);
    const [first, ...others] = this.#keys;
    const partition = partitionOf(first);
    this.#isSliced &&= others.some((key) => partitionOf(key) !== partition);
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
    for (const key of possibleKeys(spec, args)) this.#keys.add(key);
    this.#isStaged ||= spec.isStaged || listsKeys(spec);
    this.#commandCount += 1;
    if (!PLAIN_GROUPS.has(spec.group)) this.#otherWork += args.count;
    encodeCommand(this.#commands, spec.opcode, args);
  }

  /** The words of the `TRANSACT`; keys are Latin-1. */
  get words(): readonly (Key | Bytes)[] {
    const bundle = new ByteWriter(16 + this.#watched.length + this.#commands.length, allocUnsafeBytes);
    bundle.varint(this.#watchedCount);
    for (const { bytes, length } of [this.#watched, this.#commands]) bundle.raw(bytes, 0, length);
    return [this.#name, bundle.bytes.subarray(0, bundle.length), ...this.#keys];
  }

  get #name(): string {
    if (this.#isSliced) return "TRANSACT.LONG";
    return this.#isStaged ? "TRANSACT.HERE" : "TRANSACT";
  }
}

/** Every key that the command may be about. Throws `MinikeyError` for a query that cannot be planned. */
export function possibleKeys(spec: CommandSpec, args: Args): Key[] {
  if (spec.query === undefined) return allKeysOf(spec, args);
  const looked = lookupsOf(planLookups(spec, args).paths).map(({ key }) => key);
  return [...new Set([...namedKeys(spec, args), ...looked])];
}

export function planLookups(spec: CommandSpec, args: Args) {
  const list = new PathList();
  const plan = planQuery(spec, args, list);
  return { plan, list, paths: Array.from({ length: list.count }, (_, i) => list.candidatesAt(i)) };
}
