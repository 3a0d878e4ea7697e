/**
 * What nodes tell each other of publish and subscribe: the body of a `pubsub` frame.
 *
 * ```
 *  ┌──────┬────────────┬──────────┬────────────────────────────────────────────────┐
 *  │ 0 u8 │ number u48 │ flags u8 │ { kind u8, name (varint, Latin-1), varint } …  │  topics: how many listen to each
 *  ├──────┼────────────┼──────────┴────────────────────────────────────────────────┘
 *  │ 1 u8 │ number u48 │                                 heard: these topics are known
 *  ├──────┼─────────┬──┴─────────────────────────┬─────────┐
 *  │ 2 u8 │ kind u8 │ channel (varint, Latin-1)  │ bytes … │  message
 *  ├──────┼─────────┴┬─────────┬─────────────────┴─────────┘
 *  │ 3 u8 │ flags u8 │ bytes … │                       part of a message's frame that is too long to be sent in one
 *  ├──────┼────────┬─┴──────┬──┘
 *  │ 4 u8 │ varint │ varint │                            taken: so many bytes of messages, in so many frames
 *  └──────┴────────┴────────┘
 * ```
 * Flags of topics: 1: all that was told before does not hold any more; 2: there are no more to come for now; 4: the
 * sender counts the frames that it takes, which an earlier node leaves out. Of a part: 1: it is the last; 2: it is the first.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { assert } from "../../core/assert.js";
import { allocUnsafeBytes, type Bytes, type Key } from "../../core/bytes.js";
import type { ChannelKind, PublishedMessage, TopicKind } from "../protocol/pubsub-control.js";

const TOPICS = 0;
const HEARD = 1;
const MESSAGE = 2;
const PART = 3;
const TAKEN = 4;

const IS_ANEW = 1;
const IS_ALL = 2;
const COUNTS_FRAMES = 4;
const IS_LAST = 1;
const IS_FIRST = 2;

const KINDS = ["channel", "pattern", "shard"] as const satisfies readonly TopicKind[];

/** Where a part is in its message. */
export interface PartPlace {
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** How many clients of the sender listen to a topic. */
export interface TopicNews {
  readonly kind: TopicKind;
  readonly name: Key;
  readonly subscribers: number;
}

export interface TopicsFrame {
  readonly type: "topics";
  readonly number: number;
  readonly isAnew: boolean;
  readonly isAll: boolean;
  readonly countsFrames: boolean;
  readonly topics: readonly TopicNews[];
}

/** Of messages, since the last word about them. */
export interface Taken {
  readonly bytes: number;
  readonly frames: number;
}

export type PubSubFrame =
  | TopicsFrame
  | { readonly type: "heard"; readonly number: number }
  | { readonly type: "message"; readonly message: PublishedMessage }
  | ({ readonly type: "part"; readonly bytes: Bytes } & PartPlace)
  | ({ readonly type: "taken" } & Taken);

export function encodeTopics({
  number,
  isAnew,
  isAll,
  topics,
}: Omit<TopicsFrame, "type" | "countsFrames">): Bytes {
  const writer = new ByteWriter();
  writer.u8(TOPICS);
  writer.u48(number);
  writer.u8((isAnew ? IS_ANEW : 0) | (isAll ? IS_ALL : 0) | COUNTS_FRAMES);
  for (const { kind, name, subscribers } of topics) {
    writer.u8(KINDS.indexOf(kind));
    writer.latin1(name);
    writer.varint(subscribers);
  }
  return writer.toBytes();
}

export function encodeHeard(number: number): Bytes {
  const writer = new ByteWriter(8);
  writer.u8(HEARD);
  writer.u48(number);
  return writer.toBytes();
}

export function encodeTaken({ bytes, frames }: Taken): Bytes {
  const writer = new ByteWriter(8);
  writer.u8(TAKEN);
  writer.varint(bytes);
  writer.varint(frames);
  return writer.toBytes();
}

/** Copies the message. Without a `ByteWriter`, as each message takes this way. */
export function encodeMessage({ kind, channel, bytes, start, end }: PublishedMessage): Bytes {
  const { length } = channel;
  assert(length < 0x4000, "a channel's name is too long to be sent");
  const lengthBytes = length < 0x80 ? 1 : 2;
  const headBytes = 2 + lengthBytes + length;
  const frame = allocUnsafeBytes(headBytes + end - start);
  frame[0] = MESSAGE;
  frame[1] = KINDS.indexOf(kind);
  frame[2] = lengthBytes === 1 ? length : (length & 0x7f) | 0x80;
  if (lengthBytes === 2) frame[3] = length >> 7;
  frame.latin1Write(channel, 2 + lengthBytes, length);
  bytes.copy(frame, headBytes, start, end);
  return frame;
}

/** The head of a part, whose bytes follow. */
export function partHead({ isFirst, isLast }: PartPlace): Bytes {
  const head = allocUnsafeBytes(2);
  head[0] = PART;
  head[1] = (isFirst ? IS_FIRST : 0) | (isLast ? IS_LAST : 0);
  return head;
}

/** Throws `MinikeyError` for a malformed body, to which what it returns refers. */
export function decodePubSub(body: Bytes): PubSubFrame {
  const reader = new ByteReader(body, "message about channels");
  const type = reader.u8();
  switch (type) {
    case TOPICS:
      return decodeTopics(reader);
    case HEARD:
      return { type: "heard", number: reader.u48() };
    case MESSAGE: {
      const kind = kindOf(reader);
      if (kind === "pattern") throw reader.error("a message to a pattern");
      const channel = reader.latin1();
      return { type: "message", message: messageBehind(reader, body, kind, channel) };
    }
    case PART: {
      const flags = reader.u8();
      const place = { isFirst: (flags & IS_FIRST) !== 0, isLast: (flags & IS_LAST) !== 0 };
      return { type: "part", ...place, bytes: reader.raw(reader.remaining) };
    }
    case TAKEN:
      return { type: "taken", bytes: reader.varint(), frames: reader.remaining > 0 ? reader.varint() : 0 };
    default:
      throw reader.error(`unknown type ${type}`, 0);
  }
}

const messageBehind = (
  { position }: ByteReader,
  bytes: Bytes,
  kind: ChannelKind,
  channel: Key,
): PublishedMessage => ({ kind, channel, bytes, start: position, end: bytes.length });

function decodeTopics(reader: ByteReader): TopicsFrame {
  const number = reader.u48();
  const flags = reader.u8();
  const topics: TopicNews[] = [];
  while (reader.remaining > 0) {
    topics.push({ kind: kindOf(reader), name: reader.latin1(), subscribers: reader.varint() });
  }
  const [isAnew, isAll, countsFrames] = [IS_ANEW, IS_ALL, COUNTS_FRAMES].map((flag) => (flags & flag) !== 0);
  return { type: "topics", number, isAnew, isAll, countsFrames, topics };
}

function kindOf(reader: ByteReader): TopicKind {
  const kind = KINDS.at(reader.u8());
  if (kind === undefined) throw reader.error("an unknown kind of topic");
  return kind;
}
