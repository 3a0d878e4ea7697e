/**
 * How the values of each type of Redis are read, and what they are here. A type that MinikeyDB gets is added here, and
 * nowhere else; keys of all others are counted by type.
 */
import { expectArray, expectBytes } from "../../../client/values.js";
import { type Argument, WireMap, type WireReply, WireSet } from "../../../client/wire.js";
import { LeafWriter, type NewItem } from "../../../collections/items.js";
import { DoubleReply } from "../../../commands/reply.js";
import { assert } from "../../../core/assert.js";
import type { CollectionType, ValueType } from "../../../core/value-types.js";
import { spanIn, streamItemsIn } from "./stream-info.js";

export interface RedisType {
  /** Reads the value of a key. */
  readonly command: (key: Uint8Array) => readonly Argument[];
  readonly type: ValueType;
  /** The bytes to store; null when there are none. Throws `MinikeyError` for a value that there cannot be here. */
  readonly toValue: (reply: WireReply) => Uint8Array | null;
}

/** More than any node takes: what is longer is cut there, and then refused. */
export const VALUE_BYTES_MAX = 64 * 1024 * 1024;

export const STRING: RedisType = {
  command: (key) => ["GETRANGE", key, 0, VALUE_BYTES_MAX],
  type: "string",
  toValue: expectBytes,
};

/** A collection that one command answers as a whole. */
function collection(
  type: CollectionType,
  command: RedisType["command"],
  itemsOf: (reply: WireReply) => Iterable<NewItem>,
): RedisType {
  return {
    command,
    type,
    toValue(reply) {
      const leaf = new LeafWriter(type);
      for (const item of itemsOf(reply)) leaf.add(item);
      return leaf.isEmpty ? null : leaf.take();
    },
  };
}

function fieldsIn(reply: WireReply): NewItem[] {
  assert(reply instanceof WireMap, "HGETALL answers a map in RESP3");
  return reply.entries.map(([field, value]) => ({ name: spanIn(field), value: spanIn(value) }));
}

function membersIn(reply: WireReply): NewItem[] {
  assert(reply instanceof WireSet, "SMEMBERS answers a set in RESP3");
  return reply.items.map((member) => ({ name: spanIn(member) }));
}

function scoredIn(pair: WireReply): NewItem {
  const [member, score] = expectArray(pair);
  assert(score instanceof DoubleReply, "scores are doubles in RESP3");
  return { name: spanIn(member), score: score.value };
}

const BY_TYPE: Readonly<Record<ValueType, RedisType>> = {
  string: STRING,
  json: { command: (key) => ["JSON.GET", key], type: "json", toValue: expectBytes },
  hash: collection("hash", (key) => ["HGETALL", key], fieldsIn),
  list: collection(
    "list",
    (key) => ["LRANGE", key, 0, -1],
    (reply) => expectArray(reply).map((element) => ({ value: spanIn(element) })),
  ),
  set: collection("set", (key) => ["SMEMBERS", key], membersIn),
  zset: collection(
    "zset",
    (key) => ["ZRANGE", key, 0, -1, "WITHSCORES"],
    (reply) => expectArray(reply).map(scoredIn),
  ),
  stream: collection("stream", (key) => ["XINFO", "STREAM", key, "FULL", "COUNT", 0], streamItemsIn),
};

/** By the name that `TYPE` gives. Documents are of the module RedisJSON. */
export const REDIS_TYPES: ReadonlyMap<string, RedisType> = new Map(
  Object.values(BY_TYPE).map((each) => [each.type === "json" ? "ReJSON-RL" : each.type, each]),
);
