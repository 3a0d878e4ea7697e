/**
 * How a node fetches one long reply from another, piece by piece (docs/adr/0060). Each message begins with its kind, u8.
 *
 * ```
 *   0 begin     id u48, piece varint, subject. Asks for piece 0, and is sent once
 *   1 next      id, piece: asks for that
 *   2 end       id, piece: no more is wanted
 *   3 piece     id, piece, its bytes (pieces.ts)
 *   4 working   id, piece: the read is still under way
 *   5 gone      id, piece: that will not come, unless it has
 *   6 offer     status u8, subject
 *   subject     group u32, then 0 or 1 (stale) and a read as a blob, or 2, session u48, sequence u32
 * ```
 */
import { ByteReader } from "../../../codec/byte-reader.js";
import { ByteWriter } from "../../../codec/byte-writer.js";
import type { Reply } from "../../../commands/reply.js";
import { allocUnsafeBytes, type Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, groupId } from "../../../core/ids.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import { encodeLongReplyFrame } from "../../protocol/peer-frames.js";

/** Among the replies to forwarded reads, in place of a long one. An error, so that nobody can take it for data. */
export const TOO_LONG = new MinikeyError("OVERLOADED", "the reply is long, and is to be fetched by itself");

export const isTooLong = (reply: Reply): boolean =>
  reply instanceof MinikeyError && reply.code === TOO_LONG.code && reply.message === TOO_LONG.message;

/** What is fetched. */
export type Subject = LongRead | LongResult;

export interface LongRead {
  readonly kind: "read";
  readonly group: GroupId;
  readonly guarantee: ReadGuarantee;
  /** As commands/encoding.ts has it. */
  readonly command: Bytes;
}

/** The replies to a batch, as one list. The partition remembers them until they are acknowledged. */
export interface LongResult {
  readonly kind: "result";
  readonly group: GroupId;
  readonly session: number;
  readonly sequence: number;
}

interface Head {
  readonly id: number;
  readonly piece: number;
}

export type Question = Head &
  ({ readonly kind: "begin"; readonly subject: Subject } | { readonly kind: "next" | "end" });
export type Answer = Head &
  ({ readonly kind: "piece"; readonly bytes: Bytes } | { readonly kind: "working" | "gone" });

/** In place of a write result. */
export interface Offer {
  readonly kind: "offer";
  readonly subject: LongResult;
  readonly status: (typeof STATUSES)[number];
}

type Message = Question | Answer | Offer;

/** Each is sent as its position here. */
const KINDS = ["begin", "next", "end", "piece", "working", "gone", "offer"] as const;
const STATUSES = ["applied", "blocked", "stopped"] as const;
const SUBJECTS = ["linearizable", "stale", "result"] as const;

export const isQuestion = (message: Message): message is Question =>
  KINDS.indexOf(message.kind) <= KINDS.indexOf("end");

export function encodeFetchMessage(message: Message): readonly Uint8Array[] {
  const writer = new ByteWriter(32, allocUnsafeBytes);
  writer.u8(KINDS.indexOf(message.kind));
  if (message.kind === "offer") writer.u8(STATUSES.indexOf(message.status));
  else {
    writer.u48(message.id);
    writer.varint(message.piece);
  }
  if (message.kind === "piece") return encodeLongReplyFrame(writer.toBytes(), message.bytes);
  if ("subject" in message) writeSubject(message.subject, writer);
  return encodeLongReplyFrame(writer.toBytes());
}

function writeSubject(subject: Subject, writer: ByteWriter): void {
  writer.u32(subject.group);
  writer.u8(SUBJECTS.indexOf(subject.kind === "read" ? subject.guarantee : subject.kind));
  if (subject.kind === "read") writer.blob(subject.command);
  else {
    writer.u48(subject.session);
    writer.u32(subject.sequence);
  }
}

/** Throws `MinikeyError` when it is malformed. */
export function decodeFetchMessage(body: Bytes): Message {
  const reader = new ByteReader(body, "fetch of a long reply");
  const kind = readOneOf(KINDS, reader);
  if (kind === "offer") {
    const [status, subject] = [readOneOf(STATUSES, reader), readSubject(reader)];
    if (subject.kind !== "result") throw reader.error("a read is offered");
    return { kind, subject, status };
  }
  const head = { id: reader.u48(), piece: reader.varint() };
  if (kind === "piece") return { kind, ...head, bytes: body.subarray(reader.position) };
  return kind === "begin" ? { kind, ...head, subject: readSubject(reader) } : { kind, ...head };
}

function readSubject(reader: ByteReader): Subject {
  const group = groupId(reader.u32());
  const what = readOneOf(SUBJECTS, reader);
  if (what === "result") return { kind: what, group, session: reader.u48(), sequence: reader.u32() };
  return { kind: "read", group, guarantee: what, command: reader.blob() };
}

function readOneOf<Name>(names: readonly Name[], reader: ByteReader): Name {
  const name = names.at(reader.u8());
  if (name === undefined) throw reader.error(`none of ${names.join(", ")}`);
  return name;
}
