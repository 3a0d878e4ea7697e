/**
 * A read of one key among the writes of a batch, for a node without a replica (docs/adr/0047). Its reply is remembered as
 * theirs are, so a batch that is sent again answers it as at its first place.
 *
 * It never holds a batch up. One that meets a lock, or would take long or answer much, is left out, and with it the commands of its
 * connection that follow it. All replicas must leave out the same: the limits here never change.
 *
 *   READ  key  arguments …  ┌────────┬───────────┬──────────┐
 *                           │ opcode │ followers │ is short │
 *                           │ varint │ varint    │ u8       │
 *                           └────────┴───────────┴──────────┘
 */
import { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import { hasPages } from "../../collections/record.js";
import { checkPassedOn } from "../../commands/check.js";
import type { Reply } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { runCommand } from "../../commands/run.js";
import { COMMANDS } from "../../commands/table.js";
import { Args, type CommandSpec, type Entry } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import { isCollection } from "../../core/value-types.js";
import type { NodeCommandSpec } from "./node-commands.js";
import { retainReply } from "./retain-reply.js";

/** Of the value, and of the reply. */
const SIZE_BYTES_MAX = 128 * 1024;
/** Once a batch has answered more, its reads are left out. */
const READING_BATCH_BYTES_MAX = 1024 * 1024;

/** The reply to each command that is left out. No client gets it. */
export const LEFT_OUT = new MinikeyError("NOT_READY", "left out");

/** In its place, from a read whose reply was made and is too large: that may take long, so its batch makes no other. */
const MADE_IN_VAIN = new MinikeyError(LEFT_OUT.code, LEFT_OUT.message);

export const isLeftOut = (reply: Reply): boolean =>
  reply instanceof MinikeyError && reply.code === LEFT_OUT.code && reply.message === LEFT_OUT.message;

export interface LoggedRead {
  readonly spec: CommandSpec;
  readonly args: Args;
  /** So many of the next commands of the batch are left out when it is. */
  readonly followers: number;
  /** It takes little time, however many items its collection has. */
  readonly isShort: boolean;
}

/** Whether all replicas answer it alike, and from the value of one key alone. */
export function mayBeLogged({ access, routing, keys, needs, weigh, name }: CommandSpec): boolean {
  const isOfOneKey = routing === "single" && keys.first === 1 && keys.last === 1;
  const isOfValue = needs !== "transactions" && !name.endsWith("SCAN");
  return access === "read" && isOfOneKey && isOfValue && weigh === undefined;
}

/** From version 8 of the log on. */
export const LOGGED_READ: NodeCommandSpec = {
  name: "READ",
  opcode: 208,
  arity: -3,
  keys: { first: 1, last: 1, step: 1 },
  ignoresLocks: true,
  check(logged) {
    const { spec, args } = loggedReadIn(logged);
    checkPassedOn(spec, args);
  },
  apply({ view, transactions }, logged) {
    const { spec, args, isShort } = loggedReadIn(logged);
    if (transactions.blocks(spec, args)) return LEFT_OUT;
    const entry = view.get(args.key(1));
    if (entry !== undefined && !isCheap(entry, isShort)) return LEFT_OUT;
    const reply = runCommand(spec, view, args);
    return valueBytesOf(reply) > SIZE_BYTES_MAX ? MADE_IN_VAIN : retainReply(reply);
  },
};

const isCheap = (entry: Entry, isShort: boolean): boolean =>
  isCollection(entry.type) && hasPages(entry) ? isShort : entry.end - entry.start <= SIZE_BYTES_MAX;

/** Which commands of one batch are left out. */
export class LeavingOut {
  #followers = 0;
  #hasMadeInVain = false;

  /** Whether the next command follows one that was left out. It then counts as left out. */
  takeFollower(): boolean {
    if (this.#followers === 0) return false;
    this.#followers -= 1;
    return true;
  }

  /** `replyBytes`: what the batch has answered so far. */
  mayRead(replyBytes: number): boolean {
    return replyBytes <= READING_BATCH_BYTES_MAX && !this.#hasMadeInVain;
  }

  /** Of a `READ`. */
  onReply(logged: Args, reply: Reply): void {
    if (reply === MADE_IN_VAIN) this.#hasMadeInVain = true;
    if (isLeftOut(reply)) this.#followers = loggedReadIn(logged).followers;
  }
}

/** The arguments of `READ`; valid as long as nothing else is written to `writer`. */
export function loggedReadArgs({ spec, args, followers, isShort }: LoggedRead, writer: ByteWriter): Args {
  const logged = new Args(writer.bytes);
  writer.clear();
  logged.push(0, 0);
  for (let i = 1; i < args.count; i += 1) {
    logged.push(writer.length, writer.length + args.lengthBytes(i));
    writer.raw(args.bytes, args.start(i), args.end(i));
  }
  const start = writer.length;
  writer.varint(spec.opcode);
  writer.varint(followers);
  writer.u8(isShort ? 1 : 0);
  logged.push(start, writer.length);
  logged.bytes = writer.bytes;
  return logged;
}

/** Throws `PROTOCOL` for what is none. */
export function loggedReadIn(logged: Args): LoggedRead {
  const last = logged.count - 1;
  const reader = new ByteReader(
    logged.bytes,
    "logged read",
    "PROTOCOL",
    logged.start(last),
    logged.end(last),
  );
  const spec = COMMANDS.byOpcode(reader.varint());
  if (spec === undefined || !mayBeLogged(spec))
    throw new MinikeyError("PROTOCOL", "READ takes a read of one key");
  const args = new Args(logged.bytes);
  args.pushRange(logged, 0, last);
  return { spec, args, followers: reader.varint(), isShort: reader.u8() === 1 };
}
