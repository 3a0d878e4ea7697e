/**
 * A reply with long lists or deferred values, written part by part: a part a turn of the event loop, so that other clients get theirs.
 * What lies around these is encoded at once, as its memory may be gone later.
 */

import {
  DeferredSlice,
  type ListForm,
  LongList,
  MapReply,
  ProtocolReply,
  type Reply,
} from "../../../commands/reply.js";
import { isSentInParts } from "../../../commands/sent-in-parts.js";
import type { Bytes } from "../../../core/bytes.js";
import { Queue } from "../../../core/queue.js";
import { estimateReplyBytes } from "./reply-size.js";
import { type Protocol, RespWriter } from "./resp-writer.js";

/** A part ends behind the item with which it has so many bytes: about a millisecond's work. */
const PART_BYTES = 512 * 1024;
/** With those inside them. */
export const PART_ITEMS_MAX = 8_192;
const AROUND_BYTES = 64;

/** What is written in one turn, of one reply or of several in a row. */
export class Part {
  roomItems = PART_ITEMS_MAX;
  roomBytes = PART_BYTES;

  get isFull(): boolean {
    return this.roomItems <= 0 || this.roomBytes <= 0;
  }
}

/** A long list, or a deferred value as its one item, and how much of it is written. */
interface Section {
  /** Of `#around`, what comes before the list. */
  readonly beforeEnd: number;
  readonly list: LongList;
  readonly form: ListForm;
  next: number;
}

export class LongReply {
  readonly #protocol: Protocol;
  /** All but the items of the lists. */
  readonly #around = new RespWriter(AROUND_BYTES);
  #aroundWritten = 0;
  /** Those that are not written to their ends. */
  readonly #sections = new Queue<Section>();
  readonly #behind: Bytes[] = [];
  /** What is not written yet takes about so much. */
  leftBytes = 0;

  private constructor(protocol: Protocol) {
    this.#protocol = protocol;
  }

  /** Undefined when the reply can be written at once. */
  static of(reply: Reply, protocol: Protocol): LongReply | undefined {
    if (!isSentInParts(reply)) return undefined;
    const long = new LongReply(protocol);
    long.leftBytes = estimateReplyBytes(reply);
    long.#add(reply);
    return long;
  }

  /** One whose last part is empty: what follows it waits for another turn. */
  static written(): LongReply {
    return new LongReply(2);
  }

  #add(reply: Reply): void {
    const around = this.#around;
    const isResp3 = this.#protocol === 3;
    if (!isSentInParts(reply)) around.write(reply, this.#protocol);
    else if (reply instanceof ProtocolReply) this.#add(isResp3 ? reply.resp3 : reply.resp2);
    else if (reply instanceof DeferredSlice) this.#addSection(new LongList(1, 0, () => reply), "list");
    else if (reply instanceof LongList) {
      const form = isResp3 ? reply.form : "list";
      around.beginForm(reply.length, form);
      this.#addSection(reply, form);
    } else {
      const isMap = reply instanceof MapReply;
      const items = isMap ? reply.entries.flatMap((pair) => pair) : (reply as readonly Reply[]);
      around.beginForm(items.length, isMap && isResp3 ? "map" : "list");
      for (const item of items) this.#add(item);
    }
  }

  #addSection(list: LongList, form: ListForm): void {
    this.#sections.push({ beforeEnd: this.#around.length, list, form, next: 0 });
  }

  /** Writes as much as `part` has room for. Returns whether that was all. */
  writePart(writer: RespWriter, part = new Part()): boolean {
    const before = writer.length;
    this.#writeSections(writer, part);
    const isLast = this.#sections.length === 0;
    if (isLast) {
      this.#writeAround(writer, this.#around.length);
      for (const bytes of this.#behind) writer.raw(bytes, 0, bytes.length);
    }
    part.roomBytes -= writer.length - before;
    this.leftBytes = isLast ? 0 : Math.max(0, this.leftBytes - (writer.length - before));
    return isLast;
  }

  #writeAround(writer: RespWriter, end: number): void {
    writer.raw(this.#around.written, this.#aroundWritten, end);
    this.#aroundWritten = end;
  }

  /** As many as fit a part, of which the last may be left unfinished. */
  #writeSections(writer: RespWriter, part: Part): void {
    const fullAt = writer.length + part.roomBytes;
    while (part.roomItems > 0 && writer.length < fullAt) {
      const section = this.#sections.peek();
      if (section === undefined) return;
      this.#writeAround(writer, section.beforeEnd);
      part.roomItems -= this.#writeItems(writer, section, part.roomItems, fullAt);
      if (section.next === section.list.length) this.#sections.shift();
    }
  }

  /** Returns how many it has written, with those inside them. */
  #writeItems(writer: RespWriter, section: Section, roomItems: number, fullAt: number): number {
    const { list, form, next: first } = section;
    const itemsEach = 1 + list.innerItems / Math.max(1, list.length);
    const end = Math.min(list.length, first + Math.ceil(roomItems / itemsEach));
    for (; section.next < end && writer.length < fullAt; section.next += 1) {
      if (form === "pairs" && section.next % 2 === 0) writer.beginArray(2);
      writer.write(list.itemAt(section.next), this.#protocol);
    }
    return (section.next - first) * itemsEach;
  }

  /** Has something sent behind it that is no part of it, and returns what that takes. */
  putBehind(bytes: Bytes): number {
    this.#behind.push(bytes);
    this.leftBytes += bytes.length;
    return bytes.length;
  }
}
