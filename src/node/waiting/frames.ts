/**
 * What nodes tell each other of clients that wait for a key: the body of a `waiting` frame, any number of these in a row.
 *
 * ```
 *  to the leader of the key's partition                                   from it
 *  ┌──────┬────────────┬───────────┬─────────┬───────────┬─────────────┐  ┌──────┬────────────┐
 *  │ 0 u8 │ number u48 │ group u32 │ type u8 │ since u48 │ key (varint,│  │ 4 u8 │ number u48 │  its turn has come
 *  ├──────┼────────────┼───────────┴─────────┴───────────┤   Latin-1)  │  ├──────┼────────────┤
 *  │ 1 u8 │ number u48 │  has found nothing: waits on    └─────────────┘  │ 5 u8 │ number u48 │  the partition is not here
 *  │ 2 u8 │ number u48 │  waits no more                                   ├──────┼────────────┘
 *  ├──────┼────────────┤                                                  │ 6 u8 │               tell me anew who waits
 *  │ 3 u8 │ digest u48 │  of all who wait; 0 before all are told anew     ├──────┼────────────┐
 *  └──────┴────────────┘                                                  │ 7 u8 │ number u48 │  it stands in line here
 *                                                                         └──────┴────────────┘
 * ```
 * With `IS_DUE` in the number of a 7, there is an element for that client, which is held back. A node that does not know this
 * finds no such client. With `HAS_COUNT` in its type, a wait has a varint behind its key: how many elements the client takes at
 * most. With `HAS_CONSUMER_GROUP`, the name of that follows, written like the key.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { assert } from "../../core/assert.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { type GroupId, groupId } from "../../core/ids.js";
import { typeNumber, typeOfNumber, type ValueType } from "../../core/value-types.js";

const KINDS = ["wait", "again", "end", "digest", "turn", "elsewhere", "anew", "heard"] as const;

/** Added to the type. */
const IS_NEW = 0x80;
const HAS_CONSUMER_GROUP = 0x40;
const HAS_COUNT = 0x20;
/** Added to a number. */
const IS_DUE = 2 ** 47;

export interface WaitNews {
  readonly kind: "wait";
  readonly number: number;
  readonly group: GroupId;
  readonly type: ValueType;
  /** It has asked just now: when the key holds another type, it is to find that out. */
  readonly isNew: boolean;
  /** As in `WaitedFor`. */
  readonly consumerGroup: string | undefined;
  /** Elements that it takes at most. */
  readonly count: number;
  readonly sinceMs: number;
  readonly key: Key;
}

export type WaitingNews =
  | WaitNews
  | { readonly kind: "again" | "end" | "turn" | "elsewhere" | "heard" | "due"; readonly number: number }
  /** `number`: the value of a `Digest`. */
  | { readonly kind: "digest"; readonly number: number }
  | { readonly kind: "anew" };

function encodeOne(writer: ByteWriter, news: WaitingNews): void {
  writer.u8(KINDS.indexOf(news.kind === "due" ? "heard" : news.kind));
  if (news.kind === "anew") return;
  writer.u48(news.kind === "due" ? news.number + IS_DUE : news.number);
  if (news.kind !== "wait") return;
  writer.u32(news.group);
  const flags =
    (news.isNew ? IS_NEW : 0) |
    (news.consumerGroup === undefined ? 0 : HAS_CONSUMER_GROUP) |
    (news.count > 1 ? HAS_COUNT : 0);
  writer.u8(typeNumber(news.type) | flags);
  writer.u48(news.sinceMs);
  writer.latin1(news.key);
  if (news.count > 1) writer.varint(news.count);
  if (news.consumerGroup !== undefined) writer.latin1(news.consumerGroup);
}

/** Throws `MinikeyError` for a malformed body. */
export function decodeWaitingNews(body: Bytes): WaitingNews[] {
  const reader = new ByteReader(body, "message about waiting clients");
  const all: WaitingNews[] = [];
  while (reader.remaining > 0) all.push(decodeOne(reader));
  return all;
}

function decodeOne(reader: ByteReader): WaitingNews {
  const kind = KINDS.at(reader.u8());
  if (kind === undefined) throw reader.error("an unknown kind");
  if (kind === "anew") return { kind };
  const number = reader.u48();
  if (kind === "heard" && number >= IS_DUE) return { kind: "due", number: number - IS_DUE };
  if (kind !== "wait") return { kind, number };
  const group = groupId(reader.u32());
  const flagged = reader.u8();
  const type = typeOfNumber(flagged & ~(IS_NEW | HAS_CONSUMER_GROUP | HAS_COUNT));
  if (type === undefined) throw reader.error("an unknown type");
  const isNew = (flagged & IS_NEW) !== 0;
  const [sinceMs, key] = [reader.u48(), reader.latin1()];
  const count = (flagged & HAS_COUNT) === 0 ? 1 : reader.varint();
  const consumerGroup = (flagged & HAS_CONSUMER_GROUP) === 0 ? undefined : reader.latin1();
  return { kind, number, group, type, isNew, consumerGroup, count, sinceMs, key };
}

/** As a body. */
export function encodeWaitingNews(all: readonly WaitingNews[]): Bytes {
  assert(all.length > 0, "an empty frame says nothing");
  const writer = new ByteWriter(32 * all.length);
  for (const news of all) encodeOne(writer, news);
  return writer.toBytes();
}
