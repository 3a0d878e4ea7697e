/**
 * A stream's items as bytes. One tree has them all:
 *
 * | key | value |
 * | --- | --- |
 * | 0 | facts (`StreamFacts`): always there, so that a stream without entries stays |
 * | 1 name | group (`Group`) |
 * | 2 group name | consumer (`Consumer`) |
 * | 3 group id | entry that a group has yet to acknowledge (`Pending`) |
 * | 4 group consumer | the consumer's name |
 * | 4 group consumer id | entry that this consumer has yet to acknowledge: nothing more |
 * | 5 id | entry: names and values of its fields, in turns, as a hash's leaf has them |
 *
 * `group`, `consumer`: their numbers, u48. Integers are big-endian. Entries come last, since they are added at the end.
 */
import { allocUnsafeBytes, type Bytes, copyInto, EMPTY_BYTES } from "../core/bytes.js";
import type { Int64 } from "../core/int64.js";
import {
  behindItem,
  behindSize,
  behindSpan,
  Cursor,
  itemBytes,
  type Shape,
  type Span,
  spanOf,
  writeItem,
} from "./node.js";
import { compareIds, ID_BYTES, ID_MIN, readId, readUint64, type StreamId, writeUint64 } from "./stream-id.js";

export const STREAM_SHAPE: Shape = { hasKeys: true, hasValues: true, isHashed: false };

export const FACTS = 0;
export const GROUP = 1;
export const CONSUMER = 2;
export const PENDING = 3;
export const OWNED = 4;
export const ENTRY = 5;

const KIND_BYTES = 1;
const NUMBER_BYTES = 6;
const UINT64_BYTES = 8;
export const NO_SPAN: Span = spanOf(EMPTY_BYTES);

/** What a stream remembers beside its entries. */
export interface StreamFacts {
  /** No entry gets it or one before it, also when none has it any more. */
  readonly lastId: StreamId;
  /** The largest that was ever deleted by itself; the smallest there is for none. */
  readonly deletedId: StreamId;
  /** Entries that were added and are not there any more. */
  readonly gone: Int64;
  /** How many numbers groups and consumers were given. */
  readonly numbers: number;
}

/** A consumer group. */
export interface Group {
  readonly number: number;
  /** Up to here entries were delivered. */
  readonly lastId: StreamId;
  /** How many entries were added up to there; undefined when that is not known. */
  readonly entriesRead: Int64 | undefined;
}

export interface Consumer {
  readonly number: number;
  /** When it asked for something last, and when it got something: 0 for never. Milliseconds since 1970. */
  readonly seenMs: number;
  readonly activeMs: number;
}

/** An entry that was delivered and not acknowledged. */
export interface Pending {
  /** Its number. */
  readonly consumer: number;
  readonly deliveredMs: number;
  readonly deliveries: Int64;
}

// --- Keys ---

/** The kind, numbers, and a name or an id. */
export function keyOf(
  kind: number,
  numbers: readonly number[],
  { bytes, start, end }: Span = NO_SPAN,
): Bytes {
  const key = allocUnsafeBytes(KIND_BYTES + numbers.length * NUMBER_BYTES + end - start);
  key[0] = kind;
  let at = KIND_BYTES;
  for (const number of numbers) {
    key.writeUIntBE(number, at, NUMBER_BYTES);
    at += NUMBER_BYTES;
  }
  copyInto(key, at, bytes, start, end);
  return key;
}

export const entryKey = (id: StreamId): Span => spanOf(keyOf(ENTRY, [], spanOf(id)));
export const pendingKey = (group: number, id: StreamId): Span => spanOf(keyOf(PENDING, [group], spanOf(id)));
export const ownedKey = (group: number, consumer: number, id?: StreamId): Span =>
  spanOf(keyOf(OWNED, [group, consumer], id && spanOf(id)));

/** The id at the end of an item's key. */
export const idOf = ({ bytes, keyEnd }: { readonly bytes: Bytes; readonly keyEnd: number }): StreamId =>
  readId(bytes, keyEnd - ID_BYTES);

/** The number of the group in the key of a consumer, or of a pending entry. */
export const groupInKey = ({ bytes, start }: Span): number =>
  bytes.readUIntBE(start + KIND_BYTES, NUMBER_BYTES);

/** The name in the key of a group, or of a consumer. */
export const nameInKey = ({ bytes, start, end }: Span): Span => ({
  bytes,
  start: start + KIND_BYTES + (bytes[start] === CONSUMER ? NUMBER_BYTES : 0),
  end,
});

/** Of an entry. */
export const fieldsOf = (
  item: Pick<Cursor, "valueStart" | "valueEnd"> & { readonly bytes: Bytes },
): Span => ({
  bytes: item.bytes,
  start: item.valueStart,
  end: item.valueEnd,
});

// --- Values ---

const FACTS_BYTES = 2 * ID_BYTES + UINT64_BYTES + NUMBER_BYTES;
/** Without how many it has read. */
const GROUP_BYTES = NUMBER_BYTES + ID_BYTES;
const CONSUMER_BYTES = 3 * NUMBER_BYTES;
const PENDING_BYTES = 2 * NUMBER_BYTES + UINT64_BYTES;

export function factsValue({ lastId, deletedId, gone, numbers }: StreamFacts): Span {
  const value = allocUnsafeBytes(FACTS_BYTES);
  lastId.copy(value, 0);
  deletedId.copy(value, ID_BYTES);
  writeUint64(value, 2 * ID_BYTES, gone);
  value.writeUIntBE(numbers, 2 * ID_BYTES + UINT64_BYTES, NUMBER_BYTES);
  return spanOf(value);
}

/** Of the facts at `at`. */
export const readLastId = (bytes: Bytes, at: number): StreamId => readId(bytes, at);

export const readFacts = (bytes: Bytes, at: number): StreamFacts => ({
  lastId: readLastId(bytes, at),
  deletedId: readId(bytes, at + ID_BYTES),
  gone: readUint64(bytes, at + 2 * ID_BYTES),
  numbers: bytes.readUIntBE(at + 2 * ID_BYTES + UINT64_BYTES, NUMBER_BYTES),
});

/** Without the last part when it is not known. */
export function groupValue({ number, lastId, entriesRead }: Group): Span {
  const value = allocUnsafeBytes(GROUP_BYTES + (entriesRead === undefined ? 0 : UINT64_BYTES));
  value.writeUIntBE(number, 0, NUMBER_BYTES);
  lastId.copy(value, NUMBER_BYTES);
  if (entriesRead !== undefined) writeUint64(value, GROUP_BYTES, entriesRead);
  return spanOf(value);
}

export function readGroup({ bytes, start, end }: Span): Group {
  const readAt = start + GROUP_BYTES;
  return {
    number: bytes.readUIntBE(start, NUMBER_BYTES),
    lastId: readId(bytes, start + NUMBER_BYTES),
    entriesRead: readAt === end ? undefined : readUint64(bytes, readAt),
  };
}

export function consumerValue({ number, seenMs, activeMs }: Consumer): Span {
  const value = allocUnsafeBytes(CONSUMER_BYTES);
  value.writeUIntBE(number, 0, NUMBER_BYTES);
  value.writeUIntBE(seenMs, NUMBER_BYTES, NUMBER_BYTES);
  value.writeUIntBE(activeMs, 2 * NUMBER_BYTES, NUMBER_BYTES);
  return spanOf(value);
}

export const readConsumer = ({ bytes, start }: Span): Consumer => ({
  number: bytes.readUIntBE(start, NUMBER_BYTES),
  seenMs: bytes.readUIntBE(start + NUMBER_BYTES, NUMBER_BYTES),
  activeMs: bytes.readUIntBE(start + 2 * NUMBER_BYTES, NUMBER_BYTES),
});

export function pendingValue({ consumer, deliveredMs, deliveries }: Pending): Span {
  const value = allocUnsafeBytes(PENDING_BYTES);
  value.writeUIntBE(consumer, 0, NUMBER_BYTES);
  value.writeUIntBE(deliveredMs, NUMBER_BYTES, NUMBER_BYTES);
  writeUint64(value, 2 * NUMBER_BYTES, deliveries);
  return spanOf(value);
}

export const readPending = (bytes: Bytes, at: number): Pending => ({
  consumer: bytes.readUIntBE(at, NUMBER_BYTES),
  deliveredMs: bytes.readUIntBE(at + NUMBER_BYTES, NUMBER_BYTES),
  deliveries: readUint64(bytes, at + 2 * NUMBER_BYTES),
});

// --- Fields ---

/** Names and values in turns, as an entry has them. */
export function fieldsValue(texts: readonly Span[]): Span {
  let sizeBytes = 0;
  for (let i = 0; i < texts.length; i += 2) sizeBytes += itemBytes(STREAM_SHAPE, texts[i], texts[i + 1]);
  const fields = allocUnsafeBytes(sizeBytes);
  let end = 0;
  for (let i = 0; i < texts.length; i += 2) {
    end = writeItem(fields, end, STREAM_SHAPE, texts[i], texts[i + 1]);
  }
  return spanOf(fields);
}

/** The reverse. */
export function fieldsIn({ bytes, start, end }: Span): Span[] {
  const texts: Span[] = [];
  const cursor = new Cursor();
  for (let at = start; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, STREAM_SHAPE);
    texts.push({ bytes, start: cursor.keyStart, end: cursor.keyEnd });
    texts.push({ bytes, start: cursor.valueStart, end: cursor.valueEnd });
  }
  return texts;
}

/** Tells where each name and each value lies, and makes no object for it. */
export function forEachText({ bytes, start, end }: Span, visit: (start: number, end: number) => void): void {
  for (let at = start; at < end; at = behindSpan(bytes, at))
    visit(behindSize(bytes, at), behindSpan(bytes, at));
}

/** Adds how many names and values there are, and what they take without their sizes. */
export function countTexts({ bytes, start, end }: Span, total: { count: number; sizeBytes: number }): void {
  const cursor = new Cursor();
  for (let at = start; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, STREAM_SHAPE);
    total.count += 2;
    total.sizeBytes += cursor.keyEnd - cursor.keyStart + cursor.valueEnd - cursor.valueStart;
  }
}

// --- From outside ---

/** `name`: its key. */
export interface StreamItem {
  readonly name: Span;
  readonly value: Span;
}

export const isEntry = ({ bytes, start }: Span): boolean => bytes[start] === ENTRY;

/** Of an item that `isStreamItem` has let pass. Reads deliver what is behind an id, and 0-0 is behind none. */
export function hasZeroId({ bytes, start, end }: Span): boolean {
  const hasId = bytes[start] === ENTRY || bytes[start] === PENDING;
  return hasId && compareIds(idOf({ bytes, keyEnd: end }), ID_MIN) === 0;
}

/** Whether more numbers come behind the one at that offset than groups and consumers could ever be made. */
const leavesRoom = ({ bytes, start }: Span, offset: number): boolean => bytes[start + offset] < 0x80;

/** Whether the count at that offset is one that a reply can hold: a signed 64-bit integer. */
const isCount = ({ bytes, start }: Span, offset: number): boolean => bytes[start + offset] < 0x80;

/** Whether the names and values of at least one field fill the span. */
function areFields({ bytes, start, end }: Span): boolean {
  let at = start;
  do at = behindItem(bytes, at, STREAM_SHAPE);
  while (at < end);
  return at === end;
}

/** Whether a stream can have such an item. */
export function isStreamItem(key: Span, value: Span): boolean {
  const keyBytes = key.end - key.start;
  const valueBytes = value.end - value.start;
  if (keyBytes === 0) return false;
  switch (key.bytes[key.start]) {
    case FACTS:
      return (
        keyBytes === KIND_BYTES &&
        valueBytes === FACTS_BYTES &&
        isCount(value, 2 * ID_BYTES) &&
        leavesRoom(value, FACTS_BYTES - NUMBER_BYTES)
      );
    case GROUP: {
      const hasCount = valueBytes === GROUP_BYTES + UINT64_BYTES && isCount(value, GROUP_BYTES);
      return (valueBytes === GROUP_BYTES || hasCount) && leavesRoom(value, 0);
    }
    case CONSUMER:
      return keyBytes >= KIND_BYTES + NUMBER_BYTES && valueBytes === CONSUMER_BYTES && leavesRoom(value, 0);
    case PENDING:
      return (
        keyBytes === KIND_BYTES + NUMBER_BYTES + ID_BYTES &&
        valueBytes === PENDING_BYTES &&
        isCount(value, 2 * NUMBER_BYTES)
      );
    case OWNED: {
      const ownerBytes = KIND_BYTES + 2 * NUMBER_BYTES;
      return keyBytes === ownerBytes || (keyBytes === ownerBytes + ID_BYTES && valueBytes === 0);
    }
    case ENTRY:
      return keyBytes === KIND_BYTES + ID_BYTES && areFields(value);
    default:
      return false;
  }
}
