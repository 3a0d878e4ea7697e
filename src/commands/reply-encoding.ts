/**
 * Any `Reply` as bytes: between nodes, and for replies that are remembered to answer a repeated request.
 *
 *   reply := tag (1 byte) + content
 *
 *   NULL FALSE TRUE OK PONG            nothing
 *   INTEGER           varint n         0 to 2^53 − 1
 *   NEGATIVE_INTEGER  varint n         stands for −1 − n
 *   BIG_INTEGER       latin1           decimal
 *   BYTES             blob             a varint length and bytes; a `Slice`
 *   TEXT STATUS VERBATIM  utf8         a varint length and UTF-8
 *   DOUBLE            f64
 *   ARRAY SET         varint count, as many replies
 *   MAP               varint count, as many pairs of replies
 *   ERROR             latin1 code, outcome (1 byte), utf8 message
 *   BY_PROTOCOL       two replies, for RESP2 and for RESP3; two NULL are `NO_LIST`
 *   PAIRS             as MAP           a `PairsReply`; from version 7 of the log on
 *
 * Decoded `Slice`s are views of the encoded bytes.
 */
import { ByteReader } from "../codec/byte-reader.js";
import type { ByteWriter } from "../codec/byte-writer.js";
import type { Bytes } from "../core/bytes.js";
import { ERROR_CLASSES, type ErrorCode, MinikeyError, type Outcome } from "../core/errors.js";
import {
  DoubleReply,
  LongList,
  MapReply,
  NO_LIST,
  OK,
  PairsReply,
  PONG,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
  VerbatimReply,
} from "./reply.js";

const TAG = {
  NULL: 0,
  FALSE: 1,
  TRUE: 2,
  OK: 3,
  PONG: 4,
  INTEGER: 5,
  NEGATIVE_INTEGER: 6,
  BIG_INTEGER: 7,
  BYTES: 8,
  TEXT: 9,
  STATUS: 10,
  VERBATIM: 11,
  DOUBLE: 12,
  ARRAY: 13,
  SET: 14,
  MAP: 15,
  ERROR: 16,
  BY_PROTOCOL: 17,
  PAIRS: 18,
} as const;

const OUTCOMES: readonly Outcome[] = ["none", "not-applied", "unknown"];

/** Replies nest a few levels; more than this is malformed. */
const DEPTH_MAX = 32;

/** Of the values in a reply: what is more than a few bytes of nearly every one. `itemBytes`: what each item adds. */
export function valueBytesOf(reply: Reply, itemBytes = 0): number {
  if (reply instanceof Slice) return reply.end - reply.start;
  if (reply instanceof LongList) return longListBytes(reply, itemBytes);
  if (reply instanceof SetReply) return valueBytesOf(reply.items, itemBytes);
  if (reply instanceof MapReply) return valueBytesOf(reply.entries, itemBytes);
  if (reply instanceof ProtocolReply) {
    return valueBytesOf(reply.resp2, itemBytes) + valueBytesOf(reply.resp3, itemBytes);
  }
  if (!Array.isArray(reply)) return 0;
  const items: readonly Reply[] = reply;
  return items.reduce<number>((sum, item) => sum + itemBytes + valueBytesOf(item, itemBytes), 0);
}

/** As of its `whole`, which a replica has in its place after a restart: all must count the same towards their limits. */
function longListBytes({ form, length, innerItems, valueBytes }: LongList, itemBytes: number): number {
  const inRow = valueBytes + (length + innerItems) * itemBytes;
  if (form === "list" || form === "set") return inRow;
  const inPairs = inRow + (length / 2) * itemBytes;
  return form === "map" ? inPairs : inRow + inPairs;
}

/**
 * As `valueBytesOf`, and the texts in it. Those do not count towards the limit of a batch: replicas of version 0.1.0 leave
 * them out, and all must refuse the same commands.
 */
export const replyBytesOf = (reply: Reply, itemBytes = 0): number =>
  valueBytesOf(reply, itemBytes) + textBytesOf(reply);

/** A longer one is a script's, or quotes an argument. Shorter ones do not count, so that a release may reword them. */
const USUAL_MESSAGE_MAX = 4 * 1024;

/** A UTF-16 unit counts as a byte. */
export function textBytesOf(reply: Reply): number {
  if (typeof reply === "string") return reply.length;
  if (typeof reply !== "object" || reply === null || reply instanceof Slice) return 0;
  if (Array.isArray(reply)) {
    return (reply as readonly Reply[]).reduce<number>((sum, item) => sum + textBytesOf(item), 0);
  }
  if (reply instanceof LongList) return reply.textBytes;
  if (reply instanceof Status || reply instanceof VerbatimReply) return reply.text.length;
  if (reply instanceof SetReply) return textBytesOf(reply.items);
  if (reply instanceof MapReply) return textBytesOf(reply.entries);
  if (reply instanceof ProtocolReply) return textBytesOf(reply.resp2) + textBytesOf(reply.resp3);
  return reply instanceof MinikeyError && reply.message.length > USUAL_MESSAGE_MAX ? reply.message.length : 0;
}

/** Appends `reply` to `writer`. */
export function encodeReply(writer: ByteWriter, reply: Reply): void {
  if (reply === null) writer.u8(TAG.NULL);
  else if (reply === OK) writer.u8(TAG.OK);
  else if (reply instanceof Slice) {
    writer.u8(TAG.BYTES);
    writer.blob(reply.bytes, reply.start, reply.end);
  } else if (typeof reply === "number") encodeInteger(writer, reply);
  else if (typeof reply === "string") encodeText(writer, TAG.TEXT, reply);
  else if (typeof reply === "boolean") writer.u8(reply ? TAG.TRUE : TAG.FALSE);
  else if (typeof reply === "bigint") {
    writer.u8(TAG.BIG_INTEGER);
    writer.latin1(String(reply));
  } else if (reply instanceof MinikeyError) encodeError(writer, reply);
  else if (reply instanceof Status) {
    if (reply === PONG) writer.u8(TAG.PONG);
    else encodeText(writer, TAG.STATUS, reply.text);
  } else if (reply instanceof DoubleReply) {
    writer.u8(TAG.DOUBLE);
    writer.f64(reply.value);
  } else if (reply instanceof VerbatimReply) encodeText(writer, TAG.VERBATIM, reply.text);
  else if (reply instanceof SetReply) encodeList(writer, TAG.SET, reply.items);
  else if (reply instanceof MapReply) encodePairs(writer, TAG.MAP, reply.entries);
  else if (reply instanceof PairsReply) encodePairs(writer, TAG.PAIRS, reply.pairs);
  else if (reply instanceof ProtocolReply) {
    writer.u8(TAG.BY_PROTOCOL);
    encodeReply(writer, reply.resp2);
    encodeReply(writer, reply.resp3);
  } else if (reply instanceof LongList) encodeLongList(writer, reply);
  else encodeList(writer, TAG.ARRAY, reply);
}

function encodeInteger(writer: ByteWriter, value: number): void {
  writer.u8(value < 0 ? TAG.NEGATIVE_INTEGER : TAG.INTEGER);
  writer.varint(value < 0 ? -1 - value : value);
}

function encodeText(writer: ByteWriter, tag: number, text: string): void {
  writer.u8(tag);
  writer.utf8(text);
}

function encodeList(writer: ByteWriter, tag: number, items: readonly Reply[]): void {
  writer.u8(tag);
  writer.varint(items.length);
  for (const item of items) encodeReply(writer, item);
}

/** As its `whole`, with no more than one item as an object at a time. */
function encodeLongList(writer: ByteWriter, { form, length, itemAt }: LongList): void {
  if (form === "pairs") writer.u8(TAG.BY_PROTOCOL);
  writer.u8(form === "set" ? TAG.SET : form === "map" ? TAG.MAP : TAG.ARRAY);
  writer.varint(form === "map" ? length / 2 : length);
  for (let i = 0; i < length; i += 1) encodeReply(writer, itemAt(i));
  if (form !== "pairs") return;
  writer.u8(TAG.ARRAY);
  writer.varint(length / 2);
  for (let i = 0; i < length; i += 2) encodeList(writer, TAG.ARRAY, [itemAt(i), itemAt(i + 1)]);
}

function encodePairs(writer: ByteWriter, tag: number, pairs: MapReply["entries"]): void {
  writer.u8(tag);
  writer.varint(pairs.length);
  for (const [name, value] of pairs) {
    encodeReply(writer, name);
    encodeReply(writer, value);
  }
}

function encodeError(writer: ByteWriter, error: MinikeyError): void {
  writer.u8(TAG.ERROR);
  writer.latin1(error.code);
  writer.u8(OUTCOMES.indexOf(error.outcome));
  writer.utf8(error.message);
}

/**
 * The reply that fills `bytes[start, end)`. Throws `MinikeyError` `DATA_CORRUPT` when it is malformed or does
 * not end at `end`.
 */
export function decodeReply(bytes: Bytes, start = 0, end = bytes.length): Reply {
  const reader = new ByteReader(bytes, "reply", "DATA_CORRUPT", start, end);
  const reply = decodeReplyFrom(reader);
  reader.expectEnd();
  return reply;
}

/** Of bytes that this process has encoded itself: however deep it is, as that of a script may be. */
export const decodeOwnReply = (bytes: Bytes): Reply => decodeOwnReplyFrom(new ByteReader(bytes, "reply"));

export const decodeOwnReplyFrom = (reader: ByteReader): Reply =>
  decodeReplyFrom(reader, Number.NEGATIVE_INFINITY);

/** As {@link decodeReply}, from where `reader` stands; `reader` stands behind the reply afterwards. */
export function decodeReplyFrom(reader: ByteReader, depth = 0): Reply {
  const tag = reader.u8();
  switch (tag) {
    case TAG.NULL:
      return null;
    case TAG.FALSE:
      return false;
    case TAG.TRUE:
      return true;
    case TAG.OK:
      return OK;
    case TAG.PONG:
      return PONG;
    case TAG.INTEGER:
      return reader.varint();
    case TAG.NEGATIVE_INTEGER:
      return -1 - reader.varint();
    case TAG.BIG_INTEGER:
      return decodeBigInteger(reader);
    case TAG.BYTES: {
      const length = reader.varint();
      const start = reader.skip(length);
      return new Slice(reader.bytes, start, start + length);
    }
    case TAG.TEXT:
      return reader.utf8();
    case TAG.STATUS:
      return new Status(reader.utf8());
    case TAG.VERBATIM:
      return new VerbatimReply(reader.utf8());
    case TAG.DOUBLE:
      return new DoubleReply(reader.f64());
    case TAG.ARRAY:
      return decodeList(reader, depth);
    case TAG.SET:
      return new SetReply(decodeList(reader, depth));
    case TAG.MAP:
      return decodeMap(reader, depth);
    case TAG.PAIRS:
      return new PairsReply(decodeMap(reader, depth).entries);
    case TAG.ERROR:
      return decodeError(reader);
    case TAG.BY_PROTOCOL:
      if (depth >= DEPTH_MAX) throw reader.error("too many levels");
      return decodeByProtocol(reader, depth);
    default:
      throw reader.error(`unknown tag ${tag}`);
  }
}

function decodeByProtocol(reader: ByteReader, depth: number): ProtocolReply {
  const resp2 = decodeReplyFrom(reader, depth + 1);
  const resp3 = decodeReplyFrom(reader, depth + 1);
  return resp2 === null && resp3 === null ? NO_LIST : new ProtocolReply(resp2, resp3);
}

function decodeBigInteger(reader: ByteReader): bigint {
  const digits = reader.latin1();
  if (!/^-?\d{1,20}$/.test(digits)) throw reader.error("a number that is none");
  return BigInt(digits);
}

function decodeCount(reader: ByteReader, depth: number): number {
  const count = reader.varint();
  if (depth >= DEPTH_MAX) throw reader.error("too many levels");
  return count;
}

function decodeList(reader: ByteReader, depth: number): Reply[] {
  const items: Reply[] = [];
  for (let left = decodeCount(reader, depth); left > 0; left -= 1) {
    items.push(decodeReplyFrom(reader, depth + 1));
  }
  return items;
}

function decodeMap(reader: ByteReader, depth: number): MapReply {
  const entries: [Reply, Reply][] = [];
  for (let left = decodeCount(reader, depth); left > 0; left -= 1) {
    const name = decodeReplyFrom(reader, depth + 1);
    entries.push([name, decodeReplyFrom(reader, depth + 1)]);
  }
  return new MapReply(entries);
}

function decodeError(reader: ByteReader): MinikeyError {
  const code = reader.latin1();
  const outcome = OUTCOMES.at(reader.u8());
  const message = reader.utf8();
  if (!Object.hasOwn(ERROR_CLASSES, code) || outcome === undefined) {
    throw reader.error(`unknown error class ${JSON.stringify(code)}`);
  }
  return new MinikeyError(code as ErrorCode, message, { outcome });
}
