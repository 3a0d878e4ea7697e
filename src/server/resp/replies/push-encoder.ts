/**
 * What subscribers are sent, in the protocol of each. A message to many is encoded once, and its bytes are shared: they never
 * change. Source: Redis 7.0, `pubsub.c` (`addReplyPubsubMessage` and what stands beside it).
 */
import type { Reply } from "../../../commands/reply.js";
import { Slice } from "../../../commands/reply.js";
import { keyReply } from "../../../commands/spec.js";
import { type Bytes, copyBytes, type Key } from "../../../core/bytes.js";
import type { PublishedMessage } from "../../../node/protocol/pubsub-control.js";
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

  /** In RESP3 a push, in RESP2 an array. */
  #encode(items: readonly Reply[], protocol: Protocol): Bytes {
    const writer = this.#writer;
    writer.clear();
    writer.beginPush(items.length, protocol);
    for (const item of items) writer.write(item, protocol);
    return copyBytes(writer.bytes, 0, writer.length);
  }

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
    return (forms[form] ??= this.#encode(itemsOf(message, pattern), protocol));
  }
}

function itemsOf({ kind, channel, bytes, start, end }: PublishedMessage, pattern: Key | undefined): Reply[] {
  const told = [keyReply(channel), new Slice(bytes, start, end)];
  if (pattern !== undefined) return ["pmessage", keyReply(pattern), ...told];
  return [kind === "shard" ? "smessage" : "message", ...told];
}
