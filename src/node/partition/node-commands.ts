/**
 * What nodes write into a partition's log for themselves: replicated expiry, repeat-proof client commands, and
 * the steps of transactions. They need more of the state machine than a view of the data.
 */

import { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import { checkPassedOn } from "../../commands/check.js";
import { OK, type Reply, Slice } from "../../commands/reply.js";
import { runCommand } from "../../commands/run.js";
import { COMMANDS } from "../../commands/table.js";
import { ANY_VERSION } from "../../commands/transactions/draft.js";
import {
  Args,
  type CommandSpec,
  type Entry,
  type KeyPositions,
  makeArgs,
  type Run,
} from "../../commands/types.js";
import { type Bytes, type Key, writeKey } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, groupId } from "../../core/ids.js";
import { type WantedKey } from "../../ports/preloader.js";
import { earlierReply, type NumberedWrite, voteOnRepeats } from "./numbered-write.js";
import { retainReply } from "./retain-reply.js";
import { Sessions } from "./sessions.js";
import type { Split } from "./split.js";
import { EncodedWrites, encodeWrites, type PartWrite } from "./staged-writes.js";
import { StoreView } from "./store-view.js";
import type { TransactionId, Transactions } from "./transactions.js";

/** What they may read and change: the replicated state of one partition. */
export interface PartitionState {
  readonly view: StoreView;
  readonly transactions: Transactions;
  readonly sessions: Sessions;
  readonly split: Split;
  /** The time of the batch that is applied. */
  readonly timeMs: number;
  /** The partition's time is at least this from now on. */
  raiseTime(timeMs: number): void;
}

export interface NodeCommandSpec {
  readonly name: string;
  /** In the log: never changed, never used again. Numbers from 200 on are these. */
  readonly opcode: number;
  /** As Redis counts: the name included; negative for at least so many. */
  readonly arity: number;
  readonly keys: KeyPositions;
  /** As `CommandSpec.keysInside`. */
  readonly keysInside?: (args: Args) => readonly number[];
  /** Runs whatever transactions hold. */
  readonly ignoresLocks: boolean;
  /** Throws `MinikeyError` for arguments that `apply` takes for granted to be otherwise. */
  readonly check?: (args: Args) => void;
  /**
   * The reply has memory of its own. What it throws as `MinikeyError` is its reply, and it has then changed nothing.
   * `precomputed`: of a command inside.
   */
  apply(state: PartitionState, args: Args, precomputed?: Run): Reply;
}

const NO_KEYS: KeyPositions = { first: 0, last: 0, step: 0 };

/** `PURGE key`: removes a key whose time has come; 1 when it did. A locked key is left for the next round. */
export const PURGE: NodeCommandSpec = {
  name: "PURGE",
  opcode: 200,
  arity: 2,
  keys: { first: 1, last: 1, step: 1 },
  ignoresLocks: true,
  apply(state, args) {
    const key = args.key(1);
    if (state.transactions.holderOf(key) !== undefined) return 0;
    return state.view.purge(key) ? 1 : 0;
  },
};

const ONCE_PREFIX_ARGS = 3;

/** `ONCE client number command …`: a write that a client may send again; a repeat gets the first reply. */
export const ONCE: NodeCommandSpec = {
  name: "ONCE",
  opcode: 201,
  arity: -5,
  keys: { first: ONCE_PREFIX_ARGS + 1, last: ONCE_PREFIX_ARGS + 1, step: 1 },
  keysInside(args) {
    const { spec, args: inner } = unwrapped(args);
    return spec?.keysInside?.(inner) ?? [];
  },
  ignoresLocks: false,
  check(args) {
    const { spec, args: inner } = unwrapped(args);
    if (spec?.access !== "write" || spec.run === undefined) {
      throw new MinikeyError("SYNTAX", "ONCE takes a session, a number and a write on one key");
    }
    onceNumber(args);
    checkPassedOn(spec, inner);
  },
  apply(state, args, precomputed) {
    const write = { session: args.key(1), sequence: onceNumber(args) };
    const earlier = earlierReply(state.sessions, write, state.timeMs);
    if (earlier !== undefined) return earlier;
    const inner = innerArgs(args);
    const spec = COMMANDS.byName(inner.text(0));
    if (spec?.run === undefined) {
      return new MinikeyError("UNKNOWN_COMMAND", `unknown command '${inner.text(0)}'`);
    }
    const reply = retainReply(runCommand(spec, state.view, inner, precomputed));
    state.sessions.remember(write.session, write.sequence, reply);
    if (spec.needs !== undefined) state.sessions.boundLists(reply);
    return reply;
  },
};

/** Throws `SYNTAX` for what the sessions could not keep. */
function onceNumber(args: Args): number {
  const sequence = Number(args.key(2));
  if (Number.isSafeInteger(sequence) && sequence >= 0) return sequence;
  throw new MinikeyError("SYNTAX", "ONCE: the number is none");
}

/** Of one that was admitted: in a log it may lack its key. */
export function numberedWriteOf(once: Args): NumberedWrite {
  return { key: once.key(ONCE_PREFIX_ARGS + 1), session: once.key(1), sequence: onceNumber(once) };
}

/** The command inside a `ONCE`. */
export function innerArgs(args: Args): Args {
  const inner = new Args(args.bytes);
  for (let i = ONCE_PREFIX_ARGS; i < args.count; i += 1) inner.push(args.start(i), args.end(i));
  return inner;
}

/** The same with its entry in the table. */
export function unwrapped(once: Args): { readonly spec: CommandSpec | undefined; readonly args: Args } {
  const args = innerArgs(once);
  return { spec: COMMANDS.lookup(args.bytes, args.start(0), args.end(0)), args };
}

/** `once` with another command inside; in memory of its own. */
export function onceOf(once: Args, inner: Args): Args {
  const parts: Bytes[] = [];
  for (let i = 0; i < ONCE_PREFIX_ARGS; i += 1) parts.push(once.bytes.subarray(once.start(i), once.end(i)));
  for (let i = 0; i < inner.count; i += 1) parts.push(inner.bytes.subarray(inner.start(i), inner.end(i)));
  return makeArgs(parts);
}

/** One partition's part of a transaction, as `TXN.PREPARE` carries it. */
export interface PreparePart {
  readonly participants: readonly GroupId[];
  /** Keys to hold, and the version that each must have (0: absent; −1: any). */
  readonly checks: readonly { readonly key: Key; readonly version: number }[];
  readonly writes: readonly PartWrite[];
  /** The vote is to come with the keys' entries, as of now, for a read of one moment. */
  readonly wantsValues: boolean;
  /** A transaction that holds the keys for this one, which takes them over. Nodes before version 7 of the log do not know it. */
  readonly holder?: TransactionId | undefined;
  /** The prefixes of the keys that nobody else is to write. From version 7 of the log on, too. */
  readonly guarded?: readonly Key[] | undefined;
}

/** In the place of a holder's id, when guarded prefixes follow. */
const NO_HOLDER = "";

function encodePreparePart(part: PreparePart, writer: ByteWriter): void {
  writer.varint(part.participants.length);
  for (const group of part.participants) writer.varint(group);
  writer.varint(part.checks.length);
  for (const check of part.checks) {
    writer.latin1(check.key);
    writer.varint(check.version + 1);
  }
  encodeWrites(part.writes, writer);
  writer.u8(part.wantsValues ? 1 : 0);
  if ((part.holder ?? part.guarded) !== undefined) writer.latin1(part.holder ?? NO_HOLDER);
  if (part.guarded === undefined) return;
  writer.varint(part.guarded.length);
  for (const prefix of part.guarded) writer.latin1(prefix);
}

/** `TXN.PREPARE id part`, or `TXN.APPLY`; valid as long as nothing else is written to `writer`. */
export function prepareArgs(
  id: TransactionId,
  part: PreparePart,
  writer: ByteWriter,
  { name } = TXN_PREPARE,
): Args {
  writer.clear();
  const idAt = name.length;
  const partAt = idAt + id.length;
  writer.reserve(partAt);
  encodePreparePart(part, writer);
  const args = new Args(writer.bytes);
  writeKey(args.bytes, 0, name);
  writeKey(args.bytes, idAt, id);
  args.push(0, idAt);
  args.push(idAt, partAt);
  args.push(partAt, writer.length);
  return args;
}

interface DecodedPart extends Omit<PreparePart, "writes"> {
  readonly writes: EncodedWrites;
}

/** Its writes lie in `args`. */
function decodePreparePart(args: Args): DecodedPart {
  const reader = new ByteReader(args.bytes.subarray(args.start(2), args.end(2)), "transaction");
  const participants = reader.list(() => groupId(reader.varint()));
  const checks = reader.list(() => ({ key: reader.latin1(), version: reader.varint() - 1 }));
  const writes = EncodedWrites.read(reader);
  const wantsValues = reader.u8() === 1;
  const id = reader.remaining > 0 ? reader.latin1() : NO_HOLDER;
  const guarded = reader.remaining > 0 ? reader.list(() => reader.latin1()) : undefined;
  return { participants, checks, writes, wantsValues, holder: id === NO_HOLDER ? undefined : id, guarded };
}

/** Of a `TXN.PREPARE` or `TXN.APPLY`. Those that it writes are among them. */
export function checkedKeysOf(args: Args): WantedKey[] {
  const { checks, wantsValues } = decodePreparePart(args);
  return checks.map(({ key }) => ({ key, isHeadEnough: !wantsValues }));
}

/**
 * `FENCED`: not prepared, as nothing more of this generation is. `FULL`: too many wait to be confirmed. `FORGOTTEN`:
 * not voted for, or committed and confirmed by everyone; this partition cannot tell which.
 */
export type Vote =
  | "PREPARED"
  | "LOCKED"
  | "CONFLICT"
  | "FENCED"
  | "FULL"
  | "ABORTED"
  | "COMMITTED"
  | "FORGOTTEN";

/** `TXN.PREPARE id part`: locks and keeps, or says why not; `FENCED` comes with the generation up to which, `CONFLICT` perhaps with repeats. */
export const TXN_PREPARE: NodeCommandSpec = {
  name: "TXN.PREPARE",
  opcode: 202,
  arity: 3,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args): Reply {
    const { transactions, view } = state;
    const id: TransactionId = args.key(1);
    if (transactions.prepared(id) !== undefined) return "PREPARED";
    if (transactions.isCommitted(id)) return "COMMITTED";
    const fence = transactions.fenceOf(id);
    if (fence !== undefined) return ["FENCED", fence];
    if (transactions.isFull) return "FULL";
    const part = decodePreparePart(args);
    const { participants, writes, holder, guarded } = part;
    // Somebody has ended it, and the keys may have changed since.
    if (holder !== undefined && transactions.prepared(holder) === undefined) return "CONFLICT";
    const obstacle = obstacleTo(part, state);
    if (obstacle !== undefined) return obstacle;
    const locked = part.checks.map((check) => check.key);
    if (holder !== undefined) transactions.abort(holder);
    transactions.prepare({ id, participants, locked, writes: writes.copy(), guarded });
    if (!part.wantsValues) return "PREPARED";
    return ["PREPARED", ...locked.map((key) => entryReply(view.get(key)))];
  },
};

function obstacleTo(
  { checks, writes, holder, guarded }: DecodedPart,
  { transactions, view, sessions, timeMs }: PartitionState,
): Reply | undefined {
  if (checks.some(({ key }) => (transactions.holderOf(key) ?? holder) !== holder)) return "LOCKED";
  if (transactions.hasGuards && writes.hasKey((key) => (transactions.guardOf(key) ?? holder) !== holder))
    return "LOCKED";
  if (guarded?.some((prefix) => !transactions.mayGuard(prefix, holder)) === true) return "LOCKED";
  const repeats = voteOnRepeats(sessions, writes.numbered, timeMs);
  if (repeats !== undefined) return repeats;
  for (const { key, version } of checks) {
    if (version !== ANY_VERSION && view.versionOf(key) !== version) return "CONFLICT";
  }
  return undefined;
}

/**
 * `TXN.APPLY id part`: a transaction that has no other partition, in one step and without locks. The reply is the partition's
 * revision after it, or the vote against it. From version 7 of the log on.
 */
export const TXN_APPLY: NodeCommandSpec = {
  name: "TXN.APPLY",
  opcode: 207,
  arity: 3,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args): Reply {
    const part = decodePreparePart(args);
    const obstacle = obstacleTo(part, state);
    if (obstacle !== undefined) return obstacle;
    part.writes.applyTo(state);
    return state.view.revision;
  },
};

/** As `KV.GET` answers, with memory of its own; but of a collection its record alone. */
function entryReply(entry: Entry | undefined): Reply {
  if (entry === undefined) return null;
  const value = retainReply(new Slice(entry.bytes, entry.start, entry.end));
  return [entry.type, entry.version, entry.expiresAtMs, value];
}

/** `TXN.COMMIT id`: carries out what was prepared; harmless when it was already. */
export const TXN_COMMIT: NodeCommandSpec = {
  name: "TXN.COMMIT",
  opcode: 203,
  arity: 2,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args) {
    state.transactions.commit(args.key(1))?.applyTo(state);
    return OK;
  },
};

/** `TXN.ABORT id`: releases the keys. */
export const TXN_ABORT: NodeCommandSpec = {
  name: "TXN.ABORT",
  opcode: 204,
  arity: 2,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args) {
    state.transactions.abort(args.key(1));
    return OK;
  },
};

/** `TXN.VOTE id`: for finishing what a coordinator left: a partition that has not voted votes no for good. */
export const TXN_VOTE: NodeCommandSpec = {
  name: "TXN.VOTE",
  opcode: 205,
  arity: 2,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args): Vote {
    const id = args.key(1);
    const { transactions } = state;
    if (transactions.prepared(id) !== undefined) return "PREPARED";
    if (transactions.isCommitted(id)) return "COMMITTED";
    if (transactions.fenceOf(id) !== undefined) return "FORGOTTEN";
    transactions.fence(id);
    return "ABORTED";
  },
};

/**
 * `TXN.FORGET id [FENCE]`: every participant has confirmed the commit. With `FENCE` when that was found out by
 * another than the coordinator, who may ask yet, and must not be told that it was never voted for.
 */
export const TXN_FORGET: NodeCommandSpec = {
  name: "TXN.FORGET",
  opcode: 206,
  arity: -2,
  keys: NO_KEYS,
  ignoresLocks: true,
  apply(state, args) {
    if (args.count > 2) state.transactions.fence(args.key(1));
    state.transactions.forget(args.key(1));
    return OK;
  },
};

export const NODE_COMMANDS: readonly NodeCommandSpec[] = [
  PURGE,
  ONCE,
  TXN_PREPARE,
  TXN_APPLY,
  TXN_COMMIT,
  TXN_ABORT,
  TXN_VOTE,
  TXN_FORGET,
];
