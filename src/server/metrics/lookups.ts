/**
 * Keys that reads look for, and those that were there: `keyspace_hits` and `keyspace_misses` of `INFO`. The data may be
 * another node's, so its answer tells. An empty text, or an item that a collection lacks, cannot be told from a missing key: these
 * count as misses.
 */
import {
  LongList,
  MapReply,
  NO_LIST,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
} from "../../commands/reply.js";

/** How many of the keys were there. */
export type CountFound = (reply: Reply) => number;

const one = (isFound: (reply: Reply) => boolean): CountFound => {
  return (reply) => (isFound(reply) ? 1 : 0);
};
const exists = one((reply) => reply !== null && reply !== NO_LIST);
const hasLength = one((reply) =>
  reply instanceof Slice ? reply.end > reply.start : reply !== 0 && reply !== "",
);
const hasTime = one((reply) => reply !== -2);
const count: CountFound = (reply) => Number(reply);

function itemsOf(reply: Reply): readonly Reply[] {
  if (reply instanceof LongList) return reply.toArray();
  return Array.isArray(reply) ? reply : [];
}

/** A long list is not made whole for it. */
function countValues(reply: Reply): number {
  if (!(reply instanceof LongList)) return itemsOf(reply).filter((item) => item !== null).length;
  let found = 0;
  for (let i = 0; i < reply.length; i += 1) if (reply.itemAt(i) !== null) found += 1;
  return found;
}

/** Not nil, 0 or empty, nor a list of nothing but these. */
function hasContent(reply: Reply): boolean {
  if (reply instanceof ProtocolReply) return hasContent(reply.resp2);
  if (reply instanceof LongList) return reply.length > 0;
  if (reply instanceof MapReply) return reply.entries.length > 0;
  if (reply instanceof SetReply) return reply.items.length > 0;
  if (Array.isArray(reply)) return (reply as readonly Reply[]).some(hasContent);
  return reply !== null && reply !== 0 && reply !== false;
}

const hasItems = one(hasContent);
/** Behind the cursor. */
const hasScanned = one((reply) => hasContent(itemsOf(reply)[1] ?? null));

const each = (names: string, countFound: CountFound): [string, CountFound][] =>
  names.split(" ").map((name) => [name, countFound]);

/** By the name of the command. */
export const LOOKUPS: ReadonlyMap<string, CountFound> = new Map([
  ["GET", exists],
  ["STRLEN", hasLength],
  ["GETRANGE", hasLength],
  ["SUBSTR", hasLength],
  ["MGET", countValues],
  ["EXISTS", count],
  ["TOUCH", count],
  ["TYPE", one((reply) => !(reply instanceof Status && reply.text === "none"))],
  ["TTL", hasTime],
  ["PTTL", hasTime],
  ["EXPIRETIME", hasTime],
  ["PEXPIRETIME", hasTime],
  ["JSON.GET", exists],
  ...each("HGET HMGET HEXISTS HSTRLEN HLEN HGETALL HKEYS HVALS HRANDFIELD", hasItems),
  ...each("LLEN LINDEX LRANGE", hasItems),
  ["LPOS", one((reply) => typeof reply === "number" || itemsOf(reply).length > 0)],
  ...each("SISMEMBER SMISMEMBER SCARD SMEMBERS SRANDMEMBER", hasItems),
  ...each("ZCARD ZSCORE ZMSCORE ZCOUNT ZLEXCOUNT ZRANDMEMBER ZRANGE ZREVRANGE", hasItems),
  ...each("ZRANGEBYSCORE ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX", hasItems),
  ...each("ZRANK ZREVRANK", exists),
  ...each("XLEN XRANGE XREVRANGE", hasItems),
  ...each("HSCAN SSCAN ZSCAN", hasScanned),
]);
