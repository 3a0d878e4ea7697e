/**
 * Hashes, lists, sets and sorted sets in snapshots of Redis, item by item. Small ones are one text, laid out as they lie in
 * Redis's memory. Sources: Redis 7.2, `rdb.c` (`rdbLoadObject`), `listpack.c`, `ziplist.c`, `intset.c`, `zipmap.c`.
 *
 * ```
 *  listpack   bytes u32 · items u16 · { item · size of the item, backwards } · 0xff
 *  ziplist    bytes u32 · last u32 · items u16 · { size of the item before · item } · 0xff
 *  intset     bytes of a number u32 · numbers u32 · { number }
 *  zipmap     fields u8 · { size · field · size · free u8 · value · free bytes } · 0xff
 * ```
 */
import type { NewItem } from "../../../collections/items.js";
import { type Span, spanOf } from "../../../collections/node.js";
import { parseDouble } from "../../../commands/numbers/double-text.js";
import { type Bytes, latin1ToBytes } from "../../../core/bytes.js";
import type { Int64 } from "../../../core/int64.js";
import type { CollectionType } from "../../../core/value-types.js";
import type { Waiting } from "./byte-feed.js";

/** What a snapshot is read by. `text`: undefined for one that is too long. */
export interface RdbSource {
  length(): Waiting<number>;
  /** A length, with all its 64 bits. */
  uint64(): Waiting<Int64>;
  text(): Waiting<Bytes | undefined>;
  bytes(sizeBytes: number): Waiting<Bytes>;
}

/** Reads what stands for some items, one or several; undefined when one of them is too long. */
type ReadItems = (source: RdbSource) => Waiting<readonly NewItem[] | undefined>;

export interface RdbCollection {
  readonly type: CollectionType;
  /** How many times `read` is to be called: by the number that comes first, or once. */
  readonly isCounted: boolean;
  readonly read: ReadItems;
  /** Reads what comes behind those, where there is something. */
  readonly readEnd?: ReadItems;
}

/** The layout is none, so the file is damaged. */
export class BadLayout extends Error {}

// --- Items one by one ---

const one = (toItem: (text: Span) => NewItem): ReadItems =>
  function* (source) {
    const text = yield* source.text();
    return text && [toItem(spanOf(text))];
  };

const readField: ReadItems = function* (source) {
  const name = yield* source.text();
  const value = yield* source.text();
  return name && value && [{ name: spanOf(name), value: spanOf(value) }];
};

const scored = (readScore: (source: RdbSource) => Waiting<number>): ReadItems =>
  function* (source) {
    const name = yield* source.text();
    const score = yield* readScore(source);
    return name && [{ name: spanOf(name), score }];
  };

function* readDouble(source: RdbSource): Waiting<number> {
  return (yield* source.bytes(8)).readDoubleLE(0);
}

/** As digits behind their number, which also stands for what has none. */
function* readDecimal(source: RdbSource): Waiting<number> {
  const [size] = yield* source.bytes(1);
  if (size === 254) return Number.POSITIVE_INFINITY;
  if (size === 255) return Number.NEGATIVE_INFINITY;
  return scoreIn(spanOf(yield* source.bytes(size)));
}

// --- Items in one text ---

type Layout = (packed: Bytes) => readonly Span[];

const packed = (layout: Layout, toItems: (texts: readonly Span[]) => readonly NewItem[]): ReadItems =>
  function* (source) {
    const text = yield* source.text();
    return text && toItems(layout(text));
  };

const elements = (texts: readonly Span[]): NewItem[] => texts.map((value) => ({ value }));
const members = (texts: readonly Span[]): NewItem[] => texts.map((name) => ({ name }));
const fields = (texts: readonly Span[]): NewItem[] => pairs(texts, (name, value) => ({ name, value }));
const ranked = (texts: readonly Span[]): NewItem[] =>
  pairs(texts, (name, score) => ({ name, score: scoreIn(score) }));

function pairs(texts: readonly Span[], toItem: (first: Span, second: Span) => NewItem): NewItem[] {
  if (texts.length % 2 !== 0) throw new BadLayout();
  return Array.from({ length: texts.length / 2 }, (_, i) => toItem(texts[2 * i], texts[2 * i + 1]));
}

function scoreIn({ bytes, start, end }: Span): number {
  const score = parseDouble(bytes, start, end);
  if (score === undefined) throw new BadLayout();
  return score;
}

/** An element of a list that lies alone, or many in a listpack. */
const readListNode: ReadItems = function* (source) {
  const isPacked = (yield* source.length()) === 2;
  const text = yield* source.text();
  return text && elements(isPacked ? listpackIn(text) : [spanOf(text)]);
};

const END = 0xff;

/** Goes on while there are items, each of which `readItem` leaves behind it. */
function untilEnd(
  bytes: Bytes,
  start: number,
  readItem: (at: number) => readonly [text: Span, next: number],
): Span[] {
  const texts: Span[] = [];
  for (let at = start; bytes[at] !== END; ) {
    const [text, next] = readItem(at);
    // Also false for what was read behind the end, which is no number.
    if (!(text.end <= text.bytes.length && next < bytes.length)) throw new BadLayout();
    texts.push(text);
    at = next;
  }
  return texts;
}

/** A length. */
function sizeAt(bytes: Bytes, at: number, order: "highest first" | "lowest first" = "lowest first"): number {
  if (at + 4 > bytes.length) throw new BadLayout();
  return order === "lowest first" ? bytes.readUInt32LE(at) : bytes.readUIntBE(at, 4);
}

const numberText = (value: number | bigint): Span => spanOf(latin1ToBytes(String(value)));

/** Of 1 to 8 bytes, the lowest first. */
function signedAt(bytes: Bytes, at: number, size: number): Span {
  if (at + size > bytes.length) throw new BadLayout();
  if (size <= 6) {
    const value = bytes.readUIntLE(at, size);
    return numberText(value >= 2 ** (8 * size - 1) ? value - 2 ** (8 * size) : value);
  }
  const value = BigInt(bytes.readUInt32LE(at)) + (BigInt(bytes.readUInt32LE(at + 4)) << 32n);
  return numberText(BigInt.asIntN(64, value));
}

export function listpackIn(bytes: Bytes): Span[] {
  return untilEnd(bytes, 6, (at) => {
    const [text, end] = listpackItem(bytes, at);
    const size = end - at;
    // How many bytes the size takes behind the item: the largest of each length takes one more than it must.
    const backBytes = size < 128 ? 1 : size < 16_383 ? 2 : size < 2_097_151 ? 3 : size < 268_435_455 ? 4 : 5;
    return [text, end + backBytes];
  });
}

function listpackItem(bytes: Bytes, at: number): readonly [text: Span, end: number] {
  const head = bytes[at];
  const textAt = (start: number, size: number) =>
    [{ bytes, start, end: start + size }, start + size] as const;
  if (head < 0x80) return [numberText(head), at + 1];
  if (head < 0xc0) return textAt(at + 1, head & 0x3f);
  if (head < 0xe0) {
    const value = ((head & 0x1f) << 8) | bytes[at + 1];
    return [numberText(value >= 4096 ? value - 8192 : value), at + 2];
  }
  if (head < 0xf0) return textAt(at + 2, ((head & 0x0f) << 8) | bytes[at + 1]);
  if (head === 0xf0) return textAt(at + 5, sizeAt(bytes, at + 1));
  const size = LISTPACK_NUMBER_BYTES[head - 0xf1];
  if (size === undefined) throw new BadLayout();
  return [signedAt(bytes, at + 1, size), at + 1 + size];
}

const LISTPACK_NUMBER_BYTES: readonly (number | undefined)[] = [2, 3, 4, 8];

function ziplistIn(bytes: Bytes): Span[] {
  return untilEnd(bytes, 10, (at) => ziplistItem(bytes, at + (bytes[at] === 254 ? 5 : 1)));
}

function ziplistItem(bytes: Bytes, at: number): readonly [text: Span, next: number] {
  const head = bytes[at];
  const textAt = (start: number, size: number) =>
    [{ bytes, start, end: start + size }, start + size] as const;
  if (head < 0x40) return textAt(at + 1, head);
  if (head < 0x80) return textAt(at + 2, ((head & 0x3f) << 8) | bytes[at + 1]);
  if (head === 0x80) return textAt(at + 5, sizeAt(bytes, at + 1, "highest first"));
  if (head >= 0xf1 && head <= 0xfd) return [numberText(head - 0xf1), at + 1];
  const size = ZIPLIST_NUMBER_BYTES.get(head);
  if (size === undefined) throw new BadLayout();
  return [signedAt(bytes, at + 1, size), at + 1 + size];
}

const ZIPLIST_NUMBER_BYTES: ReadonlyMap<number, number> = new Map([
  [0xc0, 2],
  [0xd0, 4],
  [0xe0, 8],
  [0xf0, 3],
  [0xfe, 1],
]);

function intsetIn(bytes: Bytes): Span[] {
  if (bytes.length < 8) throw new BadLayout();
  const size = bytes.readUInt32LE(0);
  const count = bytes.readUInt32LE(4);
  if (![2, 4, 8].includes(size) || 8 + size * count !== bytes.length) throw new BadLayout();
  return Array.from({ length: count }, (_, i) => signedAt(bytes, 8 + i * size, size));
}

/** Of Redis before 2.6. Fields and values take turns, and values have free bytes behind them. */
function zipmapIn(bytes: Bytes): Span[] {
  let isValue = true;
  return untilEnd(bytes, 1, (at) => {
    isValue = !isValue;
    const isLong = bytes[at] === 254;
    const size = isLong ? sizeAt(bytes, at + 1) : bytes[at];
    const start = at + (isLong ? 5 : 1) + (isValue ? 1 : 0);
    const end = start + size;
    return [{ bytes, start, end }, end + (isValue ? bytes[start - 1] : 0)];
  });
}

// --- Table ---

const counted = (type: CollectionType, read: ReadItems): RdbCollection => ({ type, isCounted: true, read });
const whole = (type: CollectionType, read: ReadItems): RdbCollection => ({ type, isCounted: false, read });

type Numbered = readonly [number: number, collection: RdbCollection];

/** Streams are in rdb-streams.ts. */
const BY_TYPE: Readonly<Record<Exclude<CollectionType, "stream">, readonly Numbered[]>> = {
  hash: [
    [4, counted("hash", readField)],
    [9, whole("hash", packed(zipmapIn, fields))],
    [13, whole("hash", packed(ziplistIn, fields))],
    [16, whole("hash", packed(listpackIn, fields))],
  ],
  list: [
    [
      1,
      counted(
        "list",
        one((value) => ({ value })),
      ),
    ],
    [10, whole("list", packed(ziplistIn, elements))],
    [14, counted("list", packed(ziplistIn, elements))],
    [18, counted("list", readListNode)],
  ],
  set: [
    [
      2,
      counted(
        "set",
        one((name) => ({ name })),
      ),
    ],
    [11, whole("set", packed(intsetIn, members))],
    [20, whole("set", packed(listpackIn, members))],
  ],
  zset: [
    [3, counted("zset", scored(readDecimal))],
    [5, counted("zset", scored(readDouble))],
    [12, whole("zset", packed(ziplistIn, ranked))],
    [17, whole("zset", packed(listpackIn, ranked))],
  ],
};

/** By the number of a value's type in a snapshot. */
export const RDB_COLLECTIONS: ReadonlyMap<number, RdbCollection> = new Map(Object.values(BY_TYPE).flat());
