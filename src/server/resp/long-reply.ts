/**
 * A reply with a long list, written part by part: a part a turn of the event loop, so that other clients get theirs.
 * The list is the reply, or the last item of it, as in `SCAN`'s or `EXEC`'s: those before it stay as they are, too.
 */
import { type ListForm, LongList, type Reply } from "../../commands/reply.js";
import type { Bytes } from "../../core/bytes.js";
import { estimateReplyBytes } from "./reply-size.js";
import type { Protocol, RespWriter } from "./resp-writer.js";

/** A part ends behind the item with which it has so many bytes: about a millisecond's work. */
const PART_BYTES = 512 * 1024;
const PART_ITEMS_MAX = 8_192;

export class LongReply {
  readonly #head: readonly Reply[] | undefined;
  readonly #list: LongList;
  readonly #protocol: Protocol;
  readonly #form: ListForm;
  #next = 0;
  readonly #behind: Bytes[] = [];
  /** What is not written yet takes about so much. */
  leftBytes: number;

  constructor(head: readonly Reply[] | undefined, list: LongList, protocol: Protocol) {
    this.#head = head;
    this.#list = list;
    this.#protocol = protocol;
    this.#form = protocol === 3 ? list.form : "list";
    this.leftBytes = estimateReplyBytes(list);
  }

  /** Undefined when the reply can be written at once. */
  static of(reply: Reply, protocol: Protocol): LongReply | undefined {
    if (reply instanceof LongList) return new LongReply(undefined, reply, protocol);
    if (!Array.isArray(reply)) return undefined;
    const items = reply as readonly Reply[];
    const last = items.at(-1);
    return last instanceof LongList ? new LongReply(items.slice(0, -1), last, protocol) : undefined;
  }

  /** Writes the next part. Returns whether it was the last. */
  writePart(writer: RespWriter): boolean {
    const before = writer.length;
    if (this.#next === 0) this.#begin(writer);
    const { length } = this.#list;
    const end = Math.min(length, this.#next + PART_ITEMS_MAX);
    while (this.#next < end && writer.length - before < PART_BYTES) {
      if (this.#form === "pairs" && this.#next % 2 === 0) writer.beginArray(2);
      writer.write(this.#list.itemAt(this.#next), this.#protocol);
      this.#next += 1;
    }
    const isLast = this.#next === length;
    if (isLast) for (const bytes of this.#behind) writer.raw(bytes, 0, bytes.length);
    this.leftBytes = isLast ? 0 : Math.max(0, this.leftBytes - (writer.length - before));
    return isLast;
  }

  /** Has something sent behind it that is no part of it, and returns what that takes. */
  putBehind(bytes: Bytes): number {
    this.#behind.push(bytes);
    this.leftBytes += bytes.length;
    return bytes.length;
  }

  #begin(writer: RespWriter): void {
    if (this.#head !== undefined) {
      writer.beginArray(this.#head.length + 1);
      for (const item of this.#head) writer.write(item, this.#protocol);
    }
    writer.beginForm(this.#list.length, this.#form);
  }
}
