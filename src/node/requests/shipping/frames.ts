/**
 * What nodes say to each other about shipments (docs/adr/0059). Lists begin with their length.
 *
 * ```
 *   request   1 · session latin1 · sequence, keyspace, commands, connections: varints · scripts (name · source) · command
 *   answer    2 · session latin1 · sequence varint · has a rival u8 · reply
 *
 *   command   as commands/encoding.ts draws it: cargo · the key of the receipt · other keys that it is known to want
 *   cargo     limit for values varint · latest time f64 · runs · commands (name latin1 · command)
 *   run       number varint · script's name latin1 · is read-only u8 · seed varint · places of empty keys
 *   receipt   replies · publications (run varint · is of a shard u8 · channel blob · message blob) · keys
 * ```
 * A reply is a receipt when the shipment is committed, and else says why not.
 */
import { ByteReader } from "../../../codec/byte-reader.js";
import { ByteWriter } from "../../../codec/byte-writer.js";
import { checkPassedOn } from "../../../commands/check.js";
import { decodeCommandFrom, encodeCommand } from "../../../commands/encoding.js";
import { type Reply, Slice } from "../../../commands/reply.js";
import { decodeReplyFrom, encodeReply } from "../../../commands/reply-encoding.js";
import type { PortableRun, Publication } from "../../../commands/script-runner.js";
import { COMMANDS } from "../../../commands/table.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import { Args, makeArgs } from "../../../commands/types.js";
import { allocUnsafeBytes, type Bytes, EMPTY_BYTES, type Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";

const REQUEST = 1;
const ANSWER = 2;
/** Levels that a script's reply may have beyond those of any other. */
const SCRIPT_DEPTH_MAX = 2_048;

/** What is carried out. */
export interface Cargo {
  /** The limit is that of the node which the client has asked. */
  readonly valueBytesMax: number;
  /** Of the cluster's time: it is not run after that. */
  readonly latestMs: number;
  /** Of the scripts among the commands, by the numbers that these name. */
  readonly runs: ReadonlyMap<number, Omit<PortableRun, "source">>;
  readonly commands: readonly BundledCommand[];
}

/** What has come of it. */
export interface Receipt {
  readonly replies: readonly Reply[];
  readonly publications: readonly (Publication & { readonly run: number })[];
  /** All that were read or written. */
  readonly keys: readonly Key[];
}

export interface Request {
  readonly keyspace: number;
  readonly session: string;
  readonly sequence: number;
  /** In the cargo. */
  readonly commandCount: number;
  /** That these have come on. */
  readonly connections: number;
  /** Those that the receiver may lack. */
  readonly scripts: readonly Pick<PortableRun, "name" | "source">[];
  readonly args: Args;
}

export interface Answer {
  readonly session: string;
  readonly sequence: number;
  /** Another node wanted one of its keys at the same time. */
  readonly hasRival: boolean;
  readonly reply: Reply;
}

export type ShipmentFrame = ({ readonly type: "request" } & Request) | ({ readonly type: "answer" } & Answer);

const newWriter = (): ByteWriter => new ByteWriter(1024, allocUnsafeBytes);
const written = ({ bytes, length }: ByteWriter): Bytes => bytes.subarray(0, length);

export function encodeRequest(request: Request): Bytes {
  const { keyspace, session, sequence, commandCount, connections, scripts, args } = request;
  const writer = newWriter();
  writer.u8(REQUEST);
  writer.latin1(session);
  writer.varint(sequence);
  writer.varint(keyspace);
  writer.varint(commandCount);
  writer.varint(connections);
  writer.varint(scripts.length);
  for (const { name, source } of scripts) {
    writer.latin1(name);
    writer.blob(source);
  }
  encodeCommand(writer, 0, args);
  return written(writer);
}

export function encodeAnswer({ session, sequence, hasRival, reply }: Answer): Bytes {
  const writer = newWriter();
  writer.u8(ANSWER);
  writer.latin1(session);
  writer.varint(sequence);
  writer.u8(hasRival ? 1 : 0);
  encodeReply(writer, reply);
  return written(writer);
}

/** Throws `MinikeyError` for a malformed body. The parts refer to it. */
export function decodeShipmentFrame(body: Bytes): ShipmentFrame {
  const reader = new ByteReader(body, "shipment");
  const type = reader.u8();
  const [session, sequence] = [reader.latin1(), reader.varint()];
  if (type === ANSWER) {
    return { type: "answer", session, sequence, hasRival: reader.u8() === 1, reply: decodeReplyFrom(reader) };
  }
  if (type !== REQUEST) throw reader.error(`type ${type}`);
  const [keyspace, commandCount, connections] = [reader.varint(), reader.varint(), reader.varint()];
  const scripts = reader.list(() => ({ name: reader.latin1(), source: reader.blob() }));
  const args = new Args(EMPTY_BYTES);
  decodeCommandFrom(reader, args);
  return { type: "request", session, sequence, keyspace, commandCount, connections, scripts, args };
}

/** The arguments of a request. */
export function packCargo({ valueBytesMax, latestMs, runs, commands }: Cargo, keys: readonly Key[]): Args {
  const writer = newWriter();
  writer.varint(valueBytesMax);
  writer.f64(latestMs);
  writer.varint(runs.size);
  for (const [number, { name, isReadOnly, seed, emptyKeys }] of runs) {
    writer.varint(number);
    writer.latin1(name);
    writer.u8(isReadOnly ? 1 : 0);
    writer.varint(seed);
    writer.varint(emptyKeys.length);
    for (const place of emptyKeys) writer.varint(place);
  }
  writer.varint(commands.length);
  for (const { spec, args } of commands) {
    writer.latin1(spec.name);
    encodeCommand(writer, 0, args);
  }
  return makeArgs(["", written(writer), ...keys], allocUnsafeBytes);
}

/** Throws `MinikeyError` for what could not be carried out. */
export function unpackCargo(args: Args): Cargo {
  const reader = new ByteReader(args.bytes, "shipment", "PROTOCOL", args.start(1), args.end(1));
  const [valueBytesMax, latestMs] = [reader.varint(), reader.f64()];
  const runs = reader.list(() => {
    const [number, name, isReadOnly, seed] = [
      reader.varint(),
      reader.latin1(),
      reader.u8() === 1,
      reader.varint(),
    ];
    return [number, { name, isReadOnly, seed, emptyKeys: reader.list(() => reader.varint()) }] as const;
  });
  return { valueBytesMax, latestMs, runs: new Map(runs), commands: reader.list(readCommand) };
}

function readCommand(reader: ByteReader): BundledCommand {
  const spec = COMMANDS.byName(reader.latin1());
  if (spec === undefined || (spec.run ?? spec.query) === undefined || spec.isLong)
    throw reader.error("a command that has no place in it");
  const args = new Args(EMPTY_BYTES);
  decodeCommandFrom(reader, args);
  checkPassedOn(spec, args);
  return { spec, args };
}

export function encodeReceipt({ replies, publications, keys }: Receipt): Slice {
  const writer = newWriter();
  writer.varint(replies.length);
  for (const reply of replies) encodeReply(writer, reply);
  writer.varint(publications.length);
  for (const { run, kind, channel, message } of publications) {
    writer.varint(run);
    writer.u8(kind === "shard" ? 1 : 0);
    writer.blob(channel);
    writer.blob(message);
  }
  writer.varint(keys.length);
  for (const key of keys) writer.latin1(key);
  return new Slice(writer.bytes, 0, writer.length);
}

/** Undefined for a malformed one. */
export function decodeReceipt({ bytes, start, end }: Slice): Receipt | undefined {
  try {
    return readReceipt(new ByteReader(bytes, "receipt of a shipment", "PROTOCOL", start, end));
  } catch (error) {
    if (error instanceof MinikeyError) return undefined;
    throw error;
  }
}

function readReceipt(reader: ByteReader): Receipt {
  const replies = reader.list(() => decodeReplyFrom(reader, -SCRIPT_DEPTH_MAX));
  const publications = reader.list(() => ({
    run: reader.varint(),
    kind: reader.u8() === 1 ? ("shard" as const) : ("channel" as const),
    channel: reader.blob(),
    message: reader.blob(),
  }));
  return { replies, publications, keys: reader.list(() => reader.latin1()) };
}
