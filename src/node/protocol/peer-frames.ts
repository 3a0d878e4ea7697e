/**
 * What nodes say to each other: one frame a message.
 *
 * ```
 *   ┌─────────┬───────────┬──────────────────────────────────────────────────────────────────────┐
 *   │ type u8 │ group u32 │ body                                                                 │
 *   └─────────┴───────────┴──────────────────────────────────────────────────────────────────────┘
 *   1 raft          a Raft message (codec/raft-message.ts)
 *   2 write         a batch (batch.ts), for the partition's leader
 *   3 write result  session u48, sequence u32, status u8, count varint, replies
 *   4 read          request u48, guarantee u8, commands (commands/encoding.ts)
 *   5 read result   request u48, done u8, count varint, replies
 *   6 note          JSON in UTF-8: everything rare (group 0)
 *   7 sync          between the replicas of an eventual partition (eventual/sync-message.ts)
 *   8 request       commands of eventual keyspaces (node/eventual/commands/frames.ts)
 *   9 heartbeats    of all quiet groups (heartbeats-frame.ts; group 0)
 *  10 backup        questions and answers of backups (node/backup/calls.ts; group 0)
 *  11 pubsub        who listens to which channel, and messages (node/pubsub/frames.ts; group 0)
 *  12 waiting       clients that wait for a key (node/waiting/frames.ts; group 0)
 *  13 latch         nodes that take turns on keys (node/latches/latches.ts; group 0)
 *  14 script        one that a client has loaded (node/loaded-scripts.ts; group 0)
 *  15 lull          keyspace varint, milliseconds varint (node/requests/lulls.ts; group 0)
 *  16 shipment      transactions that one node carries out for another (node/requests/shipping/frames.ts; group 0)
 *  17 long reply    one that a node without a replica fetches in pieces (node/requests/long-replies/frames.ts; group 0)
 *  18 busy          nothing: the leader has a backlog (node/requests/busy-notes.ts)
 * ```
 */

import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { decodeMessage, encodeMessage } from "../../codec/raft-message.js";
import type { Message } from "../../codec/raft-types.js";
import type { Reply } from "../../commands/reply.js";
import { decodeReplyFrom, encodeReply } from "../../commands/reply-encoding.js";
import { assert } from "../../core/assert.js";
import { allocOwnBytes, type Bytes } from "../../core/bytes.js";
import { type GroupId, groupId, type KeyspaceId, keyspaceId } from "../../core/ids.js";
import type { AppliedBatch } from "../partition/partition-machine.js";
import { type Heartbeats, writeHeartbeats } from "./heartbeats-frame.js";
import type { ReadGuarantee } from "./levels.js";

const RAFT = 1;
const WRITE = 2;
const WRITE_RESULT = 3;
const READ = 4;
const READ_RESULT = 5;
const NOTE = 6;
const SYNC = 7;
const REQUEST = 8;
const HEARTBEATS = 9;
const BACKUP = 10;
const PUBSUB = 11;
const WAITING = 12;
const LATCH = 13;
const SCRIPT = 14;
const LULL = 15;
const SHIPMENT = 16;
const LONG_REPLY = 17;
const BUSY = 18;
const HEADER_BYTES = 5;

/**
 * `not-leader` and `overloaded`: the batch was not proposed. The others as `AppliedBatch` says. A status is sent as
 * its position here.
 */
export const WRITE_STATUSES = [
  "applied",
  "blocked",
  "refused",
  "acknowledged",
  "not-leader",
  "overloaded",
  "forgotten",
  "stopped",
] as const satisfies readonly (AppliedBatch["status"] | "not-leader" | "overloaded")[];
export type WriteStatus = (typeof WRITE_STATUSES)[number];

export type PeerFrame =
  | { readonly type: "raft"; readonly group: GroupId; readonly message: Message }
  | { readonly type: "write"; readonly group: GroupId; readonly batch: Bytes }
  | {
      readonly type: "write-result";
      readonly group: GroupId;
      readonly session: number;
      readonly sequence: number;
      readonly status: WriteStatus;
      readonly replies: readonly Reply[];
    }
  | {
      readonly type: "read";
      readonly group: GroupId;
      readonly request: number;
      readonly guarantee: ReadGuarantee;
      readonly commands: Bytes;
    }
  | {
      readonly type: "read-result";
      readonly group: GroupId;
      readonly request: number;
      /** Undefined: the node could not carry them out. Or `STILL_LOCKED`. */
      readonly replies: readonly Reply[] | undefined;
    }
  | { readonly type: "note"; readonly text: string }
  /** What is in the body is read by those whom it is for. */
  | { readonly type: "sync"; readonly group: GroupId; readonly body: Bytes }
  | { readonly type: "request"; readonly group: GroupId; readonly body: Bytes }
  | { readonly type: "heartbeats"; readonly body: Bytes }
  | { readonly type: "backup"; readonly body: Bytes }
  | { readonly type: "pubsub"; readonly body: Bytes }
  | { readonly type: "waiting"; readonly body: Bytes }
  | { readonly type: "latch"; readonly body: Bytes }
  | { readonly type: "script"; readonly body: Bytes }
  | { readonly type: "shipment"; readonly body: Bytes }
  | { readonly type: "long-reply"; readonly body: Bytes }
  | { readonly type: "busy"; readonly group: GroupId }
  | { readonly type: "lull"; readonly keyspace: KeyspaceId; readonly lengthMs: number };

export function encodeRaftFrame(group: GroupId, message: Message): readonly Uint8Array[] {
  const parts = encodeMessage(message, HEADER_BYTES);
  writeHeader(parts[0], RAFT, group);
  return parts;
}

export function encodeWriteFrame(group: GroupId, batch: Bytes): readonly Uint8Array[] {
  return [header(WRITE, group), batch];
}

export function encodeWriteResultFrame(
  group: GroupId,
  session: number,
  sequence: number,
  status: WriteStatus,
  replies: readonly Reply[],
): readonly Uint8Array[] {
  const writer = begin(WRITE_RESULT, group);
  writer.u48(session);
  writer.u32(sequence);
  writer.u8(WRITE_STATUSES.indexOf(status));
  writeReplies(replies, writer);
  return [writer.toBytes()];
}

export function encodeReadFrame(
  group: GroupId,
  request: number,
  guarantee: ReadGuarantee,
  commands: Bytes,
): readonly Uint8Array[] {
  const writer = begin(READ, group);
  writer.u48(request);
  writer.u8(guarantee === "stale" ? 1 : 0);
  return [writer.toBytes(), commands];
}

/** As the replies of a read result: the reads may be waiting for a lock, and their answer is yet to come. */
export const STILL_LOCKED: readonly Reply[] = [];

export const isStillLocked = (replies: readonly Reply[] | undefined): boolean => replies?.length === 0;

export function encodeReadResultFrame(
  group: GroupId,
  request: number,
  replies: readonly Reply[] | undefined,
): readonly Uint8Array[] {
  const writer = begin(READ_RESULT, group);
  writer.u48(request);
  writer.u8(replies === undefined ? 0 : 1);
  writeReplies(replies ?? [], writer);
  return [writer.toBytes()];
}

export function encodeNoteFrame(text: string): readonly Uint8Array[] {
  const writer = begin(NOTE, groupId(0));
  writer.utf8(text);
  return [writer.toBytes()];
}

/** `body` may be in several parts. */
export function encodeEventualFrame(
  type: "sync" | "request",
  group: GroupId,
  ...body: readonly Uint8Array[]
): readonly Uint8Array[] {
  return [header(type === "sync" ? SYNC : REQUEST, group), ...body];
}

/** `body` may be in several parts. */
export const encodeBackupFrame = (...body: readonly Uint8Array[]): readonly Uint8Array[] => [
  header(BACKUP, groupId(0)),
  ...body,
];

/** The same of all, which are many. */
const PUBSUB_HEADER: Uint8Array = header(PUBSUB, groupId(0));

export const encodePubSubFrame = (body: Uint8Array): readonly Uint8Array[] => [PUBSUB_HEADER, body];

export const encodeWaitingFrame = (body: Uint8Array): readonly Uint8Array[] => [
  header(WAITING, groupId(0)),
  body,
];

export const encodeLatchFrame = (body: Uint8Array): readonly Uint8Array[] => [
  header(LATCH, groupId(0)),
  body,
];

/** `body` may be in several parts. */
export const encodeLongReplyFrame = (...body: readonly Uint8Array[]): readonly Uint8Array[] => [
  header(LONG_REPLY, groupId(0)),
  ...body,
];

export const encodeBusyFrame = (group: GroupId): readonly Uint8Array[] => [header(BUSY, group)];

export const encodeScriptFrame = (body: Uint8Array): readonly Uint8Array[] => [
  header(SCRIPT, groupId(0)),
  body,
];

const SHIPMENT_HEADER: Uint8Array = header(SHIPMENT, groupId(0));

export const encodeShipmentFrame = (body: Uint8Array): readonly Uint8Array[] => [SHIPMENT_HEADER, body];

export function encodeLullFrame(keyspace: KeyspaceId, lengthMs: number): readonly Uint8Array[] {
  const writer = begin(LULL, groupId(0));
  writer.varint(keyspace);
  writer.varint(lengthMs);
  return [writer.toBytes()];
}

export function encodeHeartbeatsFrame(heartbeats: Heartbeats): readonly Uint8Array[] {
  const writer = begin(HEARTBEATS, groupId(0));
  writeHeartbeats(writer, heartbeats);
  return [writer.toBytes()];
}

/** Throws `MinikeyError` `PROTOCOL` for a malformed frame. The parts refer to `frame`. */
export function decodeFrame(frame: Bytes): PeerFrame {
  // Most frames by far: one reader is enough.
  if (frame[0] === RAFT && frame.length > HEADER_BYTES) {
    const message = decodeMessage(frame, HEADER_BYTES, frame.length);
    return { type: "raft", group: groupId(frame.readUInt32LE(1)), message };
  }
  const reader = new ByteReader(frame, "frame of a peer");
  const type = reader.u8();
  const group = groupId(reader.u32());
  switch (type) {
    case RAFT:
      return { type: "raft", group, message: decodeMessage(frame, HEADER_BYTES, frame.length) };
    case WRITE:
      return { type: "write", group, batch: frame.subarray(HEADER_BYTES) };
    case WRITE_RESULT: {
      const session = reader.u48();
      const sequence = reader.u32();
      const status = WRITE_STATUSES.at(reader.u8());
      if (status === undefined) throw reader.error("an unknown status");
      return { type: "write-result", group, session, sequence, status, replies: readReplies(reader) };
    }
    case READ: {
      const request = reader.u48();
      const guarantee = reader.u8() === 1 ? "stale" : "linearizable";
      return { type: "read", group, request, guarantee, commands: frame.subarray(reader.position) };
    }
    case READ_RESULT: {
      const request = reader.u48();
      const isDone = reader.u8() === 1;
      const replies = readReplies(reader);
      return { type: "read-result", group, request, replies: isDone ? replies : undefined };
    }
    case NOTE:
      return { type: "note", text: reader.utf8() };
    case SYNC:
      return { type: "sync", group, body: frame.subarray(HEADER_BYTES) };
    case REQUEST:
      return { type: "request", group, body: frame.subarray(HEADER_BYTES) };
    case HEARTBEATS:
      return { type: "heartbeats", body: frame.subarray(HEADER_BYTES) };
    case BACKUP:
      return { type: "backup", body: frame.subarray(HEADER_BYTES) };
    case PUBSUB:
      return { type: "pubsub", body: frame.subarray(HEADER_BYTES) };
    case LATCH:
      return { type: "latch", body: frame.subarray(HEADER_BYTES) };
    case SCRIPT:
      return { type: "script", body: frame.subarray(HEADER_BYTES) };
    case SHIPMENT:
      return { type: "shipment", body: frame.subarray(HEADER_BYTES) };
    case LONG_REPLY:
      return { type: "long-reply", body: frame.subarray(HEADER_BYTES) };
    case BUSY:
      return { type: "busy", group };
    case LULL:
      return { type: "lull", keyspace: keyspaceId(reader.varint()), lengthMs: reader.varint() };
    case WAITING:
      return { type: "waiting", body: frame.subarray(HEADER_BYTES) };
    default:
      throw reader.error(`unknown type ${type}`, 0);
  }
}

function header(type: number, group: GroupId): Bytes {
  const bytes = allocOwnBytes(HEADER_BYTES);
  writeHeader(bytes, type, group);
  return bytes;
}

function writeHeader(bytes: Bytes, type: number, group: GroupId): void {
  bytes[0] = type;
  bytes.writeUInt32LE(group, 1);
}

function begin(type: number, group: GroupId): ByteWriter {
  const writer = new ByteWriter(64);
  writer.u8(type);
  writer.u32(group);
  assert(writer.length === HEADER_BYTES, "a frame's header has a fixed size");
  return writer;
}

function writeReplies(replies: readonly Reply[], writer: ByteWriter): void {
  writer.varint(replies.length);
  for (const reply of replies) encodeReply(writer, reply);
}

function readReplies(reader: ByteReader): Reply[] {
  const count = reader.varint();
  if (count > reader.remaining) throw reader.error(`${count} replies announced`);
  const replies: Reply[] = [];
  while (replies.length < count) replies.push(decodeReplyFrom(reader));
  return replies;
}
