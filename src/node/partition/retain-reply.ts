/** Replies that are kept for longer than the turn in which they came. */
import { ByteWriter } from "../../codec/byte-writer.js";
import { READ_BYTES_MAX, ReadTooLarge } from "../../commands/read-size.js";
import {
  DeferredSlice,
  DoubleReply,
  LongList,
  MapReply,
  OK,
  PairsReply,
  type Reply,
  RetainedSlice,
  Slice,
  Status,
} from "../../commands/reply.js";
import { decodeOwnReply, encodeReply, valueBytesOf } from "../../commands/reply-encoding.js";
import { isSentInParts } from "../../commands/sent-in-parts.js";
import { allocOwnBytes, allocUnsafeBytes, copyBytes, copyInto, EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";

/** What each item of a list takes in an encoded reply, beside its value: more is found room for. */
const ITEM_BYTES = 4;
/** From here on a value's own memory costs less than its copy. */
const SHARED_BYTES_MAX = 16 * 1024;
/** A large reply stays where it was encoded, unless that has more room than this. */
const SNUG_TIMES = 1.25;

/** The same reply, with memory of its own: one piece for all values in it. */
export function retainReply(reply: Reply): Reply {
  if (reply instanceof Slice && !(reply instanceof DeferredSlice)) return retainSlice(reply);
  if (isAlone(reply) || (Array.isArray(reply) && reply.every(isAlone))) return reply;
  if (isSentInParts(reply)) return retainParts(reply);
  const writer = new ByteWriter(16 + valueBytesOf(reply, ITEM_BYTES), allocUnsafeBytes);
  encodeReply(writer, reply);
  const { bytes, length } = writer;
  const isSnug = length > SHARED_BYTES_MAX && bytes.length < SNUG_TIMES * length;
  return decodeOwnReply(isSnug ? bytes.subarray(0, length) : writer.toBytes());
}

function retainSlice(slice: Slice): Slice {
  if (slice instanceof RetainedSlice) return slice;
  const copy = copyBytes(slice.bytes, slice.start, slice.end);
  return new (copy.length > SHARED_BYTES_MAX ? RetainedSlice : Slice)(copy, 0, copy.length);
}

const SPARE_BYTES_MAX = 64 * 1024;
const SPARE_TIMES = 3;

/**
 * Retains replies that are let go of together. Their values share blocks, since V8 takes microseconds for each piece of more than
 * 64 bytes. Blocks grow with what has come: thousands of sessions may each keep one short reply.
 */
export class BatchReplies {
  #block = EMPTY_BYTES;
  #end = 0;
  #copiedBytes = 0;

  retain(reply: Reply): Reply {
    if (reply === OK || typeof reply !== "object" || reply instanceof DeferredSlice) return reply;
    const isShared = reply instanceof Slice && reply.end - reply.start <= SHARED_BYTES_MAX;
    return isShared ? this.#copy(reply) : retainReply(reply);
  }

  #copy({ bytes, start, end }: Slice): Slice {
    const sizeBytes = end - start;
    if (this.#end + sizeBytes > this.#block.length) {
      this.#block = allocOwnBytes(sizeBytes + Math.min(SPARE_TIMES * this.#copiedBytes, SPARE_BYTES_MAX));
      this.#end = 0;
    }
    copyInto(this.#block, this.#end, bytes, start, end);
    this.#end += sizeBytes;
    this.#copiedBytes += sizeBytes;
    return new Slice(this.#block, this.#end - sizeBytes, this.#end);
  }
}

/** As `retainReply`, for the replies to one read: an error in place of those that make them too large together. */
export function newReadRetainer(sizeBytesMax = READ_BYTES_MAX): (reply: Reply) => Reply {
  let sizeBytes = 0;
  return (reply) => {
    // Pairs are copied and sent once, not for each protocol.
    sizeBytes += valueBytesOf(reply instanceof PairsReply ? reply.pairs : reply, ITEM_BYTES);
    return sizeBytes > sizeBytesMax ? new ReadTooLarge(sizeBytesMax) : retainReply(reply);
  };
}

/** Its long lists and deferred values need no copy. */
function retainParts(reply: Reply): Reply {
  if (reply instanceof PairsReply) return new PairsReply(retainPairs(reply.pairs));
  if (reply instanceof MapReply) return new MapReply(retainPairs(reply.entries));
  const items = new BatchReplies();
  return (reply as readonly Reply[]).map((item) => items.retain(item));
}

const retainPairs = (pairs: MapReply["entries"]): MapReply["entries"] =>
  pairs.map(([name, value]) => [retainReply(name), retainReply(value)]);

/** It refers to no memory that may change. */
const isAlone = (reply: Reply): boolean =>
  typeof reply !== "object" ||
  reply === null ||
  reply instanceof Status ||
  reply instanceof DoubleReply ||
  reply instanceof LongList ||
  reply instanceof DeferredSlice ||
  reply instanceof MinikeyError;
