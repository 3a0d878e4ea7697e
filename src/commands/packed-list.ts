/**
 * A list whose items stay encoded (reply-encoding.ts) until they are sent. Thousands of such lists are a few objects each: they
 * are measured and kept without a look at their items, and V8's collector has none of those to copy.
 */
import { ByteReader } from "../codec/byte-reader.js";
import { ByteWriter } from "../codec/byte-writer.js";
import { allocUnsafeBytes, type Bytes, pooledCopy } from "../core/bytes.js";
import { joined } from "../core/lists.js";
import {
  DeferredSlice,
  type ListForm,
  LongList,
  MapReply,
  PairsReply,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
} from "./reply.js";
import { decodeOwnReplyFrom, encodeReply, textBytesOf, valueBytesOf } from "./reply-encoding.js";

/** Fewer are no more objects than a packed list is. */
const ITEMS_MIN = 4;
/** What an encoded item takes beside its value, on average at most: more is found room for. */
const ITEM_HEAD_BYTES = 6;
/** A shorter value takes less time to send than to set aside. */
const DEFERRED_BYTES_MIN = 256;

class PackedList extends LongList {
  override readonly textBytes: number;

  constructor(items: readonly Reply[], form: ListForm) {
    const valueBytes = valueBytesOf(items);
    const textBytes = textBytesOf(items);
    const allItems = valueBytesOf(items, 1) - valueBytes;
    const writer = new ByteWriter(valueBytes + textBytes + ITEM_HEAD_BYTES * allItems, allocUnsafeBytes);
    for (const item of items) encodeReply(writer, item);
    super(items.length, valueBytes, itemsIn(writer.bytes), form, allItems - items.length);
    // Pairs are two replies in one.
    this.textBytes = form === "pairs" ? 2 * textBytes : textBytes;
  }
}

/** Items are asked for in order, so the search goes on behind the last one. */
function itemsIn(bytes: Bytes): (i: number) => Reply {
  let reader: ByteReader | undefined;
  let next = 0;
  return (i) => {
    if (reader === undefined || i < next) [reader, next] = [new ByteReader(bytes, "packed list"), 0];
    for (; next < i; next += 1) decodeOwnReplyFrom(reader);
    next += 1;
    return decodeOwnReplyFrom(reader);
  };
}

/**
 * The same reply, packed if it is a list, a set, a map or a row of pairs. Of a short list, as a cursor and its items, and of an
 * `XREAD`, the parts are. A long value is copied, and deferred. It counts the same towards every limit.
 */
export function packed(reply: Reply): Reply {
  if (reply instanceof PairsReply)
    return new PairsReply(reply.pairs.map(([name, value]) => [name, packedRow(value)]));
  return Array.isArray(reply) && reply.length < ITEMS_MIN ? reply.map(packedRow) : packedRow(reply);
}

function packedRow(reply: Reply): Reply {
  if (reply instanceof Slice) return deferred(reply);
  const row = rowOf(reply);
  return row === undefined || row[0].length < ITEMS_MIN ? reply : new PackedList(...row);
}

function deferred(value: Slice): Slice {
  const { bytes, start, end } = value;
  return end - start < DEFERRED_BYTES_MIN
    ? value
    : new DeferredSlice(pooledCopy(bytes, start, end), 0, end - start);
}

/** What `inForm` would make that reply of. */
function rowOf(reply: Reply): readonly [items: readonly Reply[], form: ListForm] | undefined {
  if (Array.isArray(reply)) return [reply, "list"];
  if (reply instanceof SetReply) return [reply.items, "set"];
  if (reply instanceof MapReply) return [joined(reply.entries, (entry) => entry), "map"];
  if (!(reply instanceof ProtocolReply)) return undefined;
  const { resp2, resp3 } = reply;
  return Array.isArray(resp2) && Array.isArray(resp3) && arePairsOf(resp3, resp2)
    ? [resp2, "pairs"]
    : undefined;
}

const arePairsOf = (pairs: readonly Reply[], items: readonly Reply[]): boolean =>
  items.length === 2 * pairs.length &&
  pairs.every(
    (pair, i) =>
      Array.isArray(pair) && pair.length === 2 && pair[0] === items[2 * i] && pair[1] === items[2 * i + 1],
  );
