/**
 * What subscribers are sent, in the protocol of each. A message to many is encoded once, and its bytes are shared: they never
 * change. Source: Redis 7.0, `pubsub.c` (`addReplyPubsubMessage` and what stands beside it).
 */
import { keyReply } from "../../../commands/spec.js";
import {
  allocUnsafeBytes,
  type Bytes,
  copyBytes,
  copyInto,
  type Key,
  writeKey,
} from "../../../core/bytes.js";
import type { ChannelKind, PublishedMessage } from "../../../node/protocol/pubsub-control.js";
import { type Protocol, RespWriter } from "./resp-writer.js";

const WRITER_BYTES = 1024;

/** What a client is told of one name of its command. */
export interface Confirmation {
  /** Undefined: there was nothing to unsubscribe from. */
  readonly name: Key | undefined;
  /** Its subscriptions after that. */
  readonly count: number;
}

export class PushEncoder {
  readonly #writer = new RespWriter(WRITER_BYTES);

  /** One push for each, as `subscribe news 1`. */
  confirmations(word: string, confirmations: readonly Confirmation[], protocol: Protocol): Bytes {
    const writer = this.#writer;
    const wordReply = keyReply(word);
    writer.clear();
    for (const { name, count } of confirmations) {
      writer.beginPush(3, protocol);
      writer.write(wordReply, protocol);
      writer.write(name === undefined ? null : keyReply(name), protocol);
      writer.write(count, protocol);
    }
    return copyBytes(writer.bytes, 0, writer.length);
  }

  message(message: PublishedMessage, pattern: Key | undefined, protocol: Protocol): Bytes {
    let { forms } = message;
    // Topics come one after the other.
    if (forms === undefined || forms.pattern !== pattern) {
      forms = { pattern, resp2: undefined, resp3: undefined };
      message.forms = forms;
    }
    const form = protocol === 3 ? "resp3" : "resp2";
    return (forms[form] ??= encodeMessage(message, pattern, protocol));
  }
}

/** The bytes of a push, for one who keeps them beyond the turn: those of a short message would keep its whole pool alive. */
export const keptPush = (bytes: Bytes): Bytes =>
  bytes.length < bytes.buffer.byteLength ? copyBytes(bytes) : bytes;

/** In RESP3 a push, in RESP2 an array. Without a `RespWriter`, as each message takes this way. */
function encodeMessage(message: PublishedMessage, pattern: Key | undefined, protocol: Protocol): Bytes {
  const { kind, channel, bytes, start, end } = message;
  const head = `${protocol === 3 ? ">" : "*"}${openingOf(kind, pattern)}${bulk(channel)}$${end - start}\r\n`;
  const push = allocUnsafeBytes(head.length + end - start + 2);
  writeKey(push, 0, head);
  copyInto(push, head.length, bytes, start, end);
  writeKey(push, push.length - 2, "\r\n");
  return push;
}

/** The number of items, and those before the channel. */
function openingOf(kind: ChannelKind, pattern: Key | undefined): string {
  if (pattern !== undefined) return `4\r\n$8\r\npmessage\r\n${bulk(pattern)}`;
  return kind === "shard" ? "3\r\n$8\r\nsmessage\r\n" : "3\r\n$7\r\nmessage\r\n";
}

const bulk = (text: Key): string => `$${text.length}\r\n${text}\r\n`;
