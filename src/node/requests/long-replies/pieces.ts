/**
 * A long reply in pieces, each of which takes a few milliseconds to make or to take in. The first begins with the reply's outline.
 * Its *bulks*, the long lists and values, follow in their order, in sections that end with their bulk or their piece.
 *
 * ```
 *   outline   0 whole   a reply (commands/reply-encoding.ts)
 *             1 list    form u8, length, value bytes, inner items: varints
 *             2 value   bytes varint
 *             3 array   count varint, as many outlines
 *             4 pairs   count varint, twice as many
 *   section   of a list: count u32, as many replies. Of a value: a blob
 * ```
 */
import { ByteReader } from "../../../codec/byte-reader.js";
import { ByteWriter } from "../../../codec/byte-writer.js";
import { FRAME_BYTES_MAX } from "../../../codec/frame.js";
import { GATHERED_BYTES_MAX } from "../../../collections/byte-strings.js";
import { itemsOf } from "../../../commands/collections/list-parts.js";
import { ReadTooLarge } from "../../../commands/read-size.js";
import { DeferredSlice, LongList, OwnSlice, PairsReply, type Reply } from "../../../commands/reply.js";
import { decodeReply, decodeReplyFrom, encodeReply, valueBytesOf } from "../../../commands/reply-encoding.js";
import { isSentInParts } from "../../../commands/sent-in-parts.js";
import { allocUnsafeBytes, type Bytes, copyInto } from "../../../core/bytes.js";
import { listOf } from "../../../core/lists.js";

const [WHOLE, LIST, VALUE, ARRAY, PAIRS] = [0, 1, 2, 3, 4];
/** A form is sent as its position here. */
const FORMS = ["list", "set", "map", "pairs"] as const;
/** Of bulks in an outline: a batch has an `EXEC`, and that the streams of an `XREADGROUP`. */
const DEPTH_MAX = 4;
/** Of the values outside the bulks: with the sections behind them, they fit into a frame. */
const OUTLINED_BYTES_MAX = FRAME_BYTES_MAX - 2 * 1024 * 1024;
/** What an item counts towards a piece beside its bytes: to encode one takes as long as to copy so many. */
const ITEM_BYTES = 32;
/** What an encoded item takes beside its value, about. */
const ITEM_HEAD_BYTES = 4;

/** Cuts a reply up. All but its bulks is copied at once. */
export class PieceWriter {
  readonly #pieceBytes: number;
  readonly #bulks: (LongList | OwnSlice)[] = [];
  /** The bulk that comes next, and how many of its items or bytes have gone. */
  #at = 0;
  #done = 0;
  /** Of the next piece. */
  readonly #writer = new ByteWriter();

  /** A piece ends behind the item with which it has `pieceBytes`. Throws `VALUE_TOO_LARGE`. */
  constructor(reply: Reply, pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
    this.#outline(reply, 0);
  }

  get isDone(): boolean {
    return this.#writer.length === 0 && this.#at === this.#bulks.length;
  }

  next(): Bytes {
    const writer = this.#writer;
    for (let leftBytes = this.#pieceBytes; leftBytes > 0 && this.#at < this.#bulks.length; ) {
      const bulk = this.#bulks[this.#at];
      leftBytes -= bulk instanceof LongList ? this.#items(bulk, leftBytes) : this.#bytes(bulk, leftBytes);
      if (this.#done < lengthOf(bulk)) continue;
      this.#at += 1;
      this.#done = 0;
    }
    const piece = writer.toBytes();
    writer.clear();
    return piece;
  }

  #outline(reply: Reply, depth: number): void {
    const writer = this.#writer;
    const nested = depth === 0 || (depth < DEPTH_MAX && isSentInParts(reply)) ? nestedIn(reply) : undefined;
    if (nested !== undefined) {
      writer.u8(nested.tag);
      writer.varint(nested.count);
      for (const item of nested.items) this.#outline(item, depth + 1);
    } else if (reply instanceof LongList && reply.length > 0) {
      writer.u8(LIST);
      writer.u8(FORMS.indexOf(reply.form));
      for (const count of [reply.length, reply.valueBytes, reply.innerItems]) writer.varint(count);
      this.#bulks.push(reply);
    } else if (reply instanceof OwnSlice && reply.end > reply.start) {
      writer.u8(VALUE);
      writer.varint(lengthOf(reply));
      this.#bulks.push(reply);
    } else {
      if (writer.length + valueBytesOf(reply, ITEM_HEAD_BYTES) > OUTLINED_BYTES_MAX)
        throw new ReadTooLarge(OUTLINED_BYTES_MAX);
      writer.u8(WHOLE);
      encodeReply(writer, reply);
    }
  }

  /** Both write a section, and return how much of the room it counts for. */
  #items(list: LongList, roomBytes: number): number {
    const writer = this.#writer;
    const countAt = writer.reserve(4);
    let [count, spentBytes] = [0, 0];
    for (; this.#done < list.length && spentBytes < roomBytes; this.#done += 1) {
      encodeReply(writer, list.itemAt(this.#done));
      count += 1;
      spentBytes = writer.length - countAt + ITEM_BYTES * count * (1 + list.innerItems / list.length);
    }
    writer.bytes.writeUInt32LE(count, countAt);
    return spentBytes;
  }

  #bytes({ bytes, start, end }: OwnSlice, roomBytes: number): number {
    const from = start + this.#done;
    const sizeBytes = Math.min(Math.ceil(roomBytes), end - from);
    this.#writer.blob(bytes, from, from + sizeBytes);
    this.#done += sizeBytes;
    return sizeBytes;
  }
}

const lengthOf = (bulk: LongList | OwnSlice): number =>
  bulk instanceof LongList ? bulk.length : bulk.end - bulk.start;

function nestedIn(reply: Reply): { tag: number; count: number; items: readonly Reply[] } | undefined {
  if (reply instanceof PairsReply)
    return { tag: PAIRS, count: reply.pairs.length, items: reply.pairs.flat() };
  return Array.isArray(reply)
    ? { tag: ARRAY, count: reply.length, items: reply as readonly Reply[] }
    : undefined;
}

/** Takes in the next section of a bulk. True when that was its last. */
type TakeSection = (reader: ByteReader) => boolean;

/** Puts a reply together again. Its lists stay in the pieces, which must not change: no item is an object before it is sent. */
export class PieceReader {
  #reply: Reply | undefined = undefined;
  readonly #bulks: TakeSection[] = [];
  #at = 0;

  /** The reply, once this piece was its last. Throws `MinikeyError` when it is malformed. */
  add(piece: Bytes): Reply | undefined {
    const reader = new ByteReader(piece, "piece of a reply");
    if (this.#reply === undefined) this.#reply = this.#outlined(reader, 0);
    while (reader.remaining > 0 && this.#at < this.#bulks.length)
      if (this.#bulks[this.#at](reader)) this.#at += 1;
    reader.expectEnd();
    return this.#at === this.#bulks.length ? this.#reply : undefined;
  }

  #outlined(outline: ByteReader, depth: number): Reply {
    const tag = outline.u8();
    if (tag === WHOLE) return decodeReplyFrom(outline);
    if (tag === LIST) return this.#list(outline);
    if (tag === VALUE) return this.#value(outline);
    if (tag > PAIRS || depth === DEPTH_MAX) throw outline.error(`tag ${tag} in an outline`);
    const inner = (): Reply => this.#outlined(outline, depth + 1);
    return tag === ARRAY ? outline.list(inner) : new PairsReply(outline.list(() => [inner(), inner()]));
  }

  #list(outline: ByteReader): LongList {
    const form = FORMS.at(outline.u8());
    if (form === undefined) throw outline.error("a list of no known form");
    const [length, valueBytes, innerItems] = listOf(3, () => outline.varint());
    const sections: Section[] = [];
    let lacking = length;
    this.#bulks.push((reader) => {
      const count = reader.u32();
      if (count > lacking || count > reader.remaining) throw reader.error(`${count} items announced`);
      sections.push(readSection(reader, count));
      lacking -= count;
      return lacking === 0;
    });
    return new LongList(length, valueBytes, itemsOf(sections), form, innerItems);
  }

  #value(outline: ByteReader): DeferredSlice {
    const sizeBytes = outline.varint();
    if (sizeBytes > GATHERED_BYTES_MAX) throw outline.error(`${sizeBytes} bytes announced`);
    const bytes = allocUnsafeBytes(sizeBytes);
    let end = 0;
    this.#bulks.push((reader) => {
      const section = reader.blob();
      if (end + section.length > sizeBytes) throw reader.error("more bytes than were announced");
      copyInto(bytes, end, section, 0, section.length);
      end += section.length;
      return end === sizeBytes;
    });
    return new DeferredSlice(bytes, 0, sizeBytes);
  }
}

type Section = Pick<LongList, "length" | "itemAt">;

/** Each item is decoded here, too: a malformed one must not turn up while it is sent. */
function readSection(reader: ByteReader, length: number): Section {
  const bounds = new Uint32Array(length + 1);
  bounds[0] = reader.position;
  for (let i = 1; i <= length; i += 1) {
    decodeReplyFrom(reader);
    bounds[i] = reader.position;
  }
  const { bytes } = reader;
  return { length, itemAt: (i) => decodeReply(bytes, bounds[i], bounds[i + 1]) };
}
