/**
 * Streams in snapshots of Redis. Source: Redis 7.2, `rdb.c` (`rdbSaveObject`) and `t_stream.c` (`streamAppendItem`).
 *
 * ```
 *  stream     nodes · { master id · listpack } · length · last id · [first id · deleted id · added] · groups · { group }
 *  listpack   live · deleted · fields · { master field } · 0 · { entry }
 *  entry      flags · ms − master's · sequence − master's · ({ value } | fields · { field · value }) · its items
 *  group      name · last id · [entries read] · pending · { raw id · time · deliveries } · consumers · { consumer }
 *  consumer   name · seen time · [[active time]] · pending · { raw id }
 * ```
 *
 * [ ] is there from layout 2 (Redis 7.0) on, and [[ ]] from layout 3 (7.2). A time is an i64, the lowest byte first.
 */
import type { NewItem } from "../../../collections/items.js";
import { type Span, spanOf } from "../../../collections/node.js";
import {
  ID_BYTES,
  ID_MIN,
  makeId,
  msOf,
  readId,
  type StreamId,
  sequenceOf,
} from "../../../collections/stream-id.js";
import { entryKey, fieldsValue } from "../../../collections/stream-layout.js";
import { INT64_MAX, type Int64, parseInt64 } from "../../../core/int64.js";
import type { Waiting } from "./byte-feed.js";
import { BadLayout, listpackIn, type RdbCollection, type RdbSource } from "./rdb-collections.js";
import {
  itemsBesideEntries,
  type RedisConsumer,
  type RedisGroup,
  type RedisPending,
} from "./redis-stream.js";

type Layout = 1 | 2 | 3;

const IS_DELETED = 1;
const HAS_MASTER_FIELDS = 2;
const TIME_BYTES = 8;

// --- Entries ---

/** The items of a listpack, one after the other. Throws `BadLayout` for what is not there. */
class Texts {
  readonly #texts: readonly Span[];
  #at = 0;

  constructor(texts: readonly Span[]) {
    this.#texts = texts;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#texts.length;
  }

  take(count: number): readonly Span[] {
    if (count < 0 || this.#at + count > this.#texts.length) throw new BadLayout();
    this.#at += count;
    return this.#texts.slice(this.#at - count, this.#at);
  }

  integer(): Int64 {
    const [{ bytes, start, end }] = this.take(1);
    const value = parseInt64(bytes, start, end);
    if (value === undefined) throw new BadLayout();
    return value;
  }

  count(): number {
    return Number(this.integer());
  }
}

/** Differences are signed, and wrap around. */
const moved = (base: Int64, by: Int64): Int64 => BigInt.asUintN(64, BigInt(base) + BigInt(by));

function* readNode(source: RdbSource): Waiting<NewItem[] | undefined> {
  const key = yield* source.text();
  if (key?.length !== ID_BYTES) throw new BadLayout();
  const master = readId(key, 0);
  const packed = yield* source.text();
  if (packed === undefined) return undefined;
  const texts = new Texts(listpackIn(packed));
  texts.take(2);
  const masterFields = texts.take(texts.count());
  texts.take(1);
  const entries: NewItem[] = [];
  while (!texts.isAtEnd) {
    const flags = texts.count();
    const id = makeId(moved(msOf(master), texts.integer()), moved(sequenceOf(master), texts.integer()));
    const fields =
      (flags & HAS_MASTER_FIELDS) === 0
        ? texts.take(2 * texts.count())
        : texts.take(masterFields.length).flatMap((value, i) => [masterFields[i], value]);
    texts.take(1);
    if ((flags & IS_DELETED) === 0) entries.push({ name: entryKey(id), value: fieldsValue(fields) });
  }
  return entries;
}

// --- Groups ---

function* readStreamId(source: RdbSource): Waiting<StreamId> {
  return makeId(yield* source.uint64(), yield* source.uint64());
}

function* readRawId(source: RdbSource): Waiting<StreamId> {
  return readId(yield* source.bytes(ID_BYTES), 0);
}

/** Redis has −1 for never, which is 0 here. */
function* readTime(source: RdbSource): Waiting<number> {
  const bytes = yield* source.bytes(TIME_BYTES);
  return bytes[TIME_BYTES - 1] >= 0x80 ? 0 : bytes.readUIntLE(0, 6);
}

function* readName(source: RdbSource): Waiting<Span> {
  const name = yield* source.text();
  if (name === undefined) throw new BadLayout();
  return spanOf(name);
}

/** A number, and so many of something. */
function* readAll<T>(source: RdbSource, readOne: () => Waiting<T>): Waiting<T[]> {
  const all: T[] = [];
  for (let left = yield* source.length(); left > 0; left -= 1) all.push(yield* readOne());
  return all;
}

function* readPending(source: RdbSource): Waiting<RedisPending> {
  return {
    id: yield* readRawId(source),
    deliveredMs: yield* readTime(source),
    deliveries: yield* source.uint64(),
  };
}

/** Takes what the consumer has out of `unclaimed`, which is by the ids' bytes. */
function* readConsumer(
  source: RdbSource,
  layout: Layout,
  unclaimed: Map<string, RedisPending>,
): Waiting<RedisConsumer> {
  const name = yield* readName(source);
  const seenMs = yield* readTime(source);
  const activeMs = layout >= 3 ? yield* readTime(source) : seenMs;
  const pending = (yield* readAll(source, () => readRawId(source))).map((id) => {
    const found = unclaimed.get(id.latin1Slice());
    if (found === undefined) throw new BadLayout();
    unclaimed.delete(id.latin1Slice());
    return found;
  });
  return { name, seenMs, activeMs, pending };
}

function* readGroup(source: RdbSource, layout: Layout): Waiting<RedisGroup> {
  const name = yield* readName(source);
  const lastId = yield* readStreamId(source);
  const read = layout >= 2 ? yield* source.uint64() : undefined;
  // −1 stands for unknown.
  const entriesRead = read !== undefined && read <= INT64_MAX ? read : undefined;
  const pending = yield* readAll(source, () => readPending(source));
  const unclaimed = new Map(pending.map((one) => [one.id.latin1Slice(), one]));
  const consumers = yield* readAll(source, () => readConsumer(source, layout, unclaimed));
  if (unclaimed.size > 0) throw new BadLayout();
  return { name, lastId, entriesRead, consumers };
}

function* readBesideEntries(source: RdbSource, layout: Layout): Waiting<NewItem[]> {
  const length = yield* source.length();
  const lastId = yield* readStreamId(source);
  // The first id, which the entries tell too.
  if (layout >= 2) yield* readStreamId(source);
  const deletedId = layout >= 2 ? yield* readStreamId(source) : ID_MIN;
  const added = layout >= 2 ? yield* source.uint64() : length;
  const groups = yield* readAll(source, () => readGroup(source, layout));
  return itemsBesideEntries({ length, added, lastId, deletedId, groups });
}

const streamOf = (layout: Layout): RdbCollection => ({
  type: "stream",
  isCounted: true,
  read: readNode,
  readEnd: (source) => readBesideEntries(source, layout),
});

/** By the number of a value's type in a snapshot. */
export const RDB_STREAMS: ReadonlyMap<number, RdbCollection> = new Map([
  [15, streamOf(1)],
  [19, streamOf(2)],
  [21, streamOf(3)],
]);
