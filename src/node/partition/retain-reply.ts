/** Replies that are kept for longer than the turn in which they came. */
import { ByteWriter } from "../../codec/byte-writer.js";
import { LongList, type Reply, Slice, Status } from "../../commands/reply.js";
import { decodeOwnReply, encodeReply, valueBytesOf } from "../../commands/reply-encoding.js";
import { allocUnsafeBytes, copyBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";

/** What each item of a list takes in an encoded reply, beside its value: more is found room for. */
const ITEM_BYTES = 4;

/** The same reply, with memory of its own: one piece for all values in it. */
export function retainReply(reply: Reply): Reply {
  if (reply instanceof Slice) {
    const copy = copyBytes(reply.bytes, reply.start, reply.end);
    return new Slice(copy, 0, copy.length);
  }
  if (isAlone(reply) || (Array.isArray(reply) && reply.every(isAlone))) return reply;
  const writer = new ByteWriter(16 + valueBytesOf(reply, ITEM_BYTES), allocUnsafeBytes);
  encodeReply(writer, reply);
  return decodeOwnReply(writer.toBytes());
}

/** It refers to no memory that may change. */
const isAlone = (reply: Reply): boolean =>
  typeof reply !== "object" ||
  reply === null ||
  reply instanceof Status ||
  reply instanceof LongList ||
  reply instanceof MinikeyError;
