/**
 * How a node without a replica fetches the reply to one long read, piece by piece (docs/adr/0060).
 *
 * ```
 *   ┌─────────┬───────────┬──────────────┬────────────────────────────────────────┐
 *   │ kind u8 │ id u48    │ piece varint │                                        │
 *   └─────────┴───────────┴──────────────┴────────────────────────────────────────┘
 *   0 begin     group u32, guarantee u8, the command. Asks for piece 0, and is sent once
 *   1 next      asks for that piece
 *   2 end       no more is wanted
 *   3 piece     its bytes (pieces.ts)
 *   4 working   the read is still under way
 *   5 gone      that piece will not come, unless it has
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

export interface LongCommand {
  readonly group: GroupId;
  readonly guarantee: ReadGuarantee;
  /** As commands/encoding.ts has it. */
  readonly command: Bytes;
}

interface Head {
  readonly id: number;
  readonly piece: number;
}

export type Question = Head &
  (({ readonly kind: "begin" } & LongCommand) | { readonly kind: "next" | "end" });
export type Answer = Head &
  ({ readonly kind: "piece"; readonly bytes: Bytes } | { readonly kind: "working" | "gone" });

/** A kind is sent as its position here. */
const KINDS = ["begin", "next", "end", "piece", "working", "gone"] as const;

export const isAnswer = (message: Question | Answer): message is Answer =>
  KINDS.indexOf(message.kind) >= KINDS.indexOf("piece");

export function encodeFetchMessage(message: Question | Answer): readonly Uint8Array[] {
  const writer = new ByteWriter(32, allocUnsafeBytes);
  writer.u8(KINDS.indexOf(message.kind));
  writer.u48(message.id);
  writer.varint(message.piece);
  if (message.kind === "piece") return encodeLongReplyFrame(writer.toBytes(), message.bytes);
  if (message.kind !== "begin") return encodeLongReplyFrame(writer.toBytes());
  writer.u32(message.group);
  writer.u8(message.guarantee === "stale" ? 1 : 0);
  return encodeLongReplyFrame(writer.toBytes(), message.command);
}

/** Throws `MinikeyError` when it is malformed. */
export function decodeFetchMessage(body: Bytes): Question | Answer {
  const reader = new ByteReader(body, "fetch of a long reply");
  const kind = KINDS.at(reader.u8());
  if (kind === undefined) throw reader.error("unknown kind", 0);
  const head = { id: reader.u48(), piece: reader.varint() };
  if (kind === "piece") return { kind, ...head, bytes: body.subarray(reader.position) };
  if (kind !== "begin") return { kind, ...head };
  const group = groupId(reader.u32());
  const guarantee = reader.u8() === 1 ? "stale" : "linearizable";
  return { kind, ...head, group, guarantee, command: body.subarray(reader.position) };
}
