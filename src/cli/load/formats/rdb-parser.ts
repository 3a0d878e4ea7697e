/**
 * The snapshot files of Redis (RDB), as far as release 7.2 writes them; the layout is that of its rdb.h and rdb.c:
 *
 *     "REDIS" version  { opcode … | type key value }  0xff  crc64
 *
 * Strings are read, and collections in parts (rdb-collections.ts, rdb-streams.ts). Values of modules are passed over:
 * what they are made of is strings and numbers all the same.
 */
import { decompressLzf } from "../../../codec/lzf.js";
import { LeafWriter, type NewItem } from "../../../collections/items.js";
import { readUint64 } from "../../../collections/stream-id.js";
import { type Bytes, latin1ToBytes } from "../../../core/bytes.js";
import type { Int64 } from "../../../core/int64.js";
import type { ByteFeed, Waiting } from "./byte-feed.js";
import { BadLayout, RDB_COLLECTIONS, type RdbCollection, type RdbSource } from "./rdb-collections.js";
import { RDB_STREAMS } from "./rdb-streams.js";
import type { CollectionPlace } from "./records.js";

/** Longer strings than any value may be are passed over. */
const STRING_BYTES_MAX = 64 * 1024 * 1024;

export type RdbEntry =
  | {
      readonly kind: "value";
      readonly database: number;
      readonly key: Bytes;
      /** Undefined for one that is too long. */
      readonly value: Bytes | undefined;
      /** Of a value that is items; undefined for a string. */
      readonly collection: CollectionPlace | undefined;
      /** Milliseconds since 1970; 0 for never. */
      readonly expiresAtMs: number;
    }
  /** Of a type that there is not here: `module value`. */
  | { readonly kind: "other"; readonly type: string }
  | { readonly kind: "end" };

/** The file is damaged, or of a release that nobody knew. */
export class RdbError extends Error {}

const OPCODE = {
  function: 0xf5,
  moduleAux: 0xf7,
  idle: 0xf8,
  frequency: 0xf9,
  aux: 0xfa,
  resize: 0xfb,
  expiresMs: 0xfc,
  expiresSeconds: 0xfd,
  select: 0xfe,
  end: 0xff,
} as const;
const STRING_TYPE = 0;
const MODULE_TYPE = 7;
const VERSION_MAX = 12;
const HEADER_BYTES = 9;

/** Items of a large collection come in parts of this size. */
const PART_BYTES = 128 * 1024;

/** A collection that is being read. */
interface Open {
  readonly key: Bytes;
  readonly expiresAtMs: number;
  readonly collection: RdbCollection;
  /** How often something is to be read of it yet. */
  left: number;
  /** What the last read has given, and how many of them are in parts by now. */
  items: readonly NewItem[];
  taken: number;
  /** Items of the parts before. */
  after: number;
}

export class RdbParser implements RdbSource {
  readonly #feed: ByteFeed;
  #database = 0;
  #open: Open | undefined;
  /** Of the collection that the latest entry has further items of, whether or not they could be read. */
  continuedKey: Bytes | undefined;

  constructor(feed: ByteFeed) {
    this.#feed = feed;
  }

  /** Before the first entry. Throws `RdbError`, as all others do. */
  *header(): Waiting<void> {
    const text = (yield* this.#feed.take(HEADER_BYTES)).latin1Slice();
    const version = Number(/^REDIS(\d{4})$/.exec(text)?.[1]);
    if (!(version <= VERSION_MAX))
      throw new RdbError(`it is in a format that is not known (${text.slice(5)})`);
  }

  *entry(): Waiting<RdbEntry> {
    this.continuedKey = this.#open?.key;
    if (this.#open !== undefined) return yield* this.#items(this.#open);
    const feed = this.#feed;
    let expiresAtMs = 0;
    for (;;) {
      const opcode = yield* feed.byte();
      switch (opcode) {
        case OPCODE.select:
          this.#database = yield* this.length();
          break;
        case OPCODE.resize:
          yield* this.length();
          yield* this.length();
          break;
        case OPCODE.aux:
          yield* this.#skipString();
          yield* this.#skipString();
          break;
        case OPCODE.idle:
          yield* this.length();
          break;
        case OPCODE.frequency:
          yield* feed.byte();
          break;
        case OPCODE.expiresSeconds:
          expiresAtMs = 1_000 * (yield* feed.take(4)).readUInt32LE(0);
          break;
        case OPCODE.expiresMs:
          expiresAtMs = expiryIn(yield* feed.take(8));
          break;
        case OPCODE.moduleAux:
          yield* this.#skipModule();
          break;
        case OPCODE.function:
          yield* this.#skipString();
          return { kind: "other", type: "library of functions" };
        case OPCODE.end:
          yield* this.#checkSum();
          return { kind: "end" };
        default:
          return yield* this.#value(opcode, expiresAtMs);
      }
    }
  }

  *#value(type: number, expiresAtMs: number): Waiting<RdbEntry> {
    const key = yield* this.text();
    if (key === undefined) throw new RdbError("a key is longer than 64 MiB");
    if (type === STRING_TYPE) {
      const value = yield* this.text();
      return { kind: "value", database: this.#database, key, value, expiresAtMs, collection: undefined };
    }
    const collection = RDB_COLLECTIONS.get(type) ?? RDB_STREAMS.get(type);
    if (collection !== undefined) {
      const reads = collection.isCounted ? yield* this.length() : 1;
      const left = reads + (collection.readEnd === undefined ? 0 : 1);
      return yield* this.#items({ key, expiresAtMs, collection, left, items: [], taken: 0, after: 0 });
    }
    if (type === MODULE_TYPE) {
      yield* this.#skipModule();
      return { kind: "other", type: "module value" };
    }
    throw new RdbError(`it has values of a type that is not known (${type})`);
  }

  /** The next items of a collection. One of which an item is too long is read to its end, and has no value. */
  *#items(open: Open): Waiting<RdbEntry> {
    const { key, expiresAtMs, collection, after } = open;
    const { type, read, readEnd = read } = collection;
    const hasMore = (): boolean => open.left > 0 || open.taken < open.items.length;
    const leaf = new LeafWriter(type);
    let isTooLong = false;
    this.#open = undefined;
    try {
      while (hasMore() && (isTooLong || leaf.sizeBytes < PART_BYTES)) {
        if (open.taken < open.items.length) {
          leaf.add(open.items[open.taken]);
          open.taken += 1;
          open.after += 1;
          continue;
        }
        open.left -= 1;
        const items = yield* (open.left === 0 ? readEnd : read)(this);
        isTooLong ||= items === undefined;
        open.items = items ?? [];
        open.taken = 0;
      }
    } catch (error) {
      if (error instanceof BadLayout) throw new RdbError(`it is damaged: a ${type} is none`);
      throw error;
    }
    if (hasMore()) this.#open = open;
    const value = isTooLong ? undefined : leaf.take();
    return {
      kind: "value",
      database: this.#database,
      key,
      value,
      expiresAtMs,
      collection: { type, after },
    };
  }

  /** Eight zeros stand for a sum that was switched off. */
  *#checkSum(): Waiting<void> {
    const sum = this.#feed.sum();
    const stored = yield* this.#feed.take(8);
    if (stored.every((byte) => byte === 0) || sum.matches(stored)) return;
    throw new RdbError("it is damaged: its checksum is wrong");
  }

  // --- Lengths and strings ---

  /** A length, or `~encoding` of a string that is none. */
  *#lengthOrEncoding(): Waiting<Int64> {
    const feed = this.#feed;
    const first = yield* feed.byte();
    const low = first & 0x3f;
    if (first >> 6 === 0) return low;
    if (first >> 6 === 1) return (low << 8) | (yield* feed.byte());
    if (first >> 6 === 3) return ~low;
    if (first === 0x80) return (yield* feed.take(4)).readUIntBE(0, 4);
    if (first !== 0x81) throw new RdbError("it is damaged: a length is none");
    return readUint64(yield* feed.take(8), 0);
  }

  *uint64(): Waiting<Int64> {
    const length = yield* this.#lengthOrEncoding();
    if (length < 0) throw new RdbError("it is damaged: a length is none");
    return length;
  }

  *length(): Waiting<number> {
    return Number(yield* this.uint64());
  }

  /** Undefined for one that is too long. */
  *text(): Waiting<Bytes | undefined> {
    const feed = this.#feed;
    const length = Number(yield* this.#lengthOrEncoding());
    if (length >= 0) {
      if (length <= STRING_BYTES_MAX) return yield* feed.take(length);
      yield* feed.skip(length);
      return undefined;
    }
    const encoding = ~length;
    if (encoding < 3) return latin1ToBytes(String(signed(yield* feed.take(1 << encoding))));
    if (encoding > 3) throw new RdbError("it is damaged: a string is none");
    const compressedBytes = yield* this.length();
    const sizeBytes = yield* this.length();
    if (sizeBytes > STRING_BYTES_MAX) {
      yield* feed.skip(compressedBytes);
      return undefined;
    }
    const text = decompressLzf(yield* feed.take(compressedBytes), sizeBytes);
    if (text === undefined) throw new RdbError("it is damaged: a compressed string is none");
    return text;
  }

  *bytes(sizeBytes: number): Waiting<Bytes> {
    return yield* this.#feed.take(sizeBytes);
  }

  *#skipString(): Waiting<void> {
    const length = Number(yield* this.#lengthOrEncoding());
    if (length >= 0) yield* this.#feed.skip(length);
    else if (~length < 3) yield* this.#feed.skip(1 << ~length);
    else {
      const compressedBytes = yield* this.length();
      yield* this.length();
      yield* this.#feed.skip(compressedBytes);
    }
  }

  // --- Values that are passed over ---

  /** Modules say of what kind each of their parts is. */
  *#skipModule(): Waiting<void> {
    yield* this.length();
    for (;;) {
      const part = yield* this.length();
      if (part === 0) return;
      if (part <= 2) yield* this.length();
      else if (part === 3) yield* this.#feed.skip(4);
      else if (part === 4) yield* this.#feed.skip(8);
      else if (part === 5) yield* this.#skipString();
      else throw new RdbError("it is damaged: a part of a module's value is none");
    }
  }
}

/** 1, 2 or 4 bytes, the lowest first. */
function signed(bytes: Bytes): number {
  const bits = 8 * bytes.length;
  const value = bytes.readUIntLE(0, bytes.length);
  return value >= 2 ** (bits - 1) ? value - 2 ** bits : value;
}

/**
 * Of an i64, the lowest byte first. Redis has −1 for never, which is 0 here; its other times up to 0 are long over. A time
 * beyond 2^53 − 1 is rounded, and the node says whether it takes it.
 */
function expiryIn(bytes: Bytes): number {
  const timeMs = signed(bytes.subarray(4)) * 2 ** 32 + bytes.readUInt32LE(0);
  return timeMs === -1 ? 0 : Math.max(1, timeMs);
}
