/**
 * What the commands of hashes, lists, sets and sorted sets do, on plain arrays, and how clients choose among them. Names
 * begin with `#`: on the wire a padding stands before them. Replies are compared flat, so RESP2 and RESP3 are alike.
 */
import type { CollectionType } from "../../../src/core/value-types.js";
import type { LoadWorld } from "../workload.js";

/** A list's element, a member with its score, or a field with its value. */
export type Item = readonly [name: string, value?: number];

/** The items of a key, to be changed in place; none where there is no such key. */
export type ItemsOf = (key: string) => Item[];

/** What a client chooses a command from. */
export interface Choice {
  readonly random: LoadWorld["random"];
  readonly key: string;
  readonly other: string;
  /** About so many items are in a key that was filled. */
  readonly size: number;
  /** A name of which there are `2 * size`. */
  readonly name: () => string;
  /** A number that was not given before. */
  readonly fresh: () => number;
}

export interface Rules {
  readonly type: Exclude<CollectionType, "stream">;
  /** The command that answers with the number of items. */
  readonly count: string;
  readonly readAll: (key: string) => string[];
  readonly add: (choice: Choice, count: number) => string[];
  /** All other commands that clients send. */
  readonly choices: (choice: Choice) => readonly string[][];
  /** By name; `args` are those behind the first key. Returns the reply. */
  readonly commands: Readonly<Record<string, (items: Item[], args: string[], itemsOf: ItemsOf) => unknown>>;
}

const times = <T>(count: number, make: () => T[]): T[] => Array.from({ length: count }, make).flat();
const names = (items: readonly Item[]): string[] => items.map(([name]) => name);
const placeOf = (items: readonly Item[], wanted: string): number =>
  items.findIndex(([name]) => name === wanted);
const valueIn = (items: readonly Item[], name: string): number | undefined =>
  items[placeOf(items, name)]?.[1];

export const byName = ([a]: Item, [b]: Item): number => (a < b ? -1 : Number(a > b));
const byScore = (a: Item, b: Item): number => Number(a[1]) - Number(b[1]) || byName(a, b);

/** Returns how many of the names are new. */
function put(items: Item[], added: readonly Item[], order = byName): number {
  const all = new Map([...items, ...added].map((item) => [item[0], item]));
  const count = all.size - items.length;
  items.splice(0, items.length, ...[...all.values()].sort(order));
  return count;
}

function remove(items: Item[], gone: readonly string[]): number {
  const { length } = items;
  const unwanted = new Set(gone);
  items.splice(0, length, ...items.filter(([name]) => !unwanted.has(name)));
  return length - items.length;
}

function pairs(args: readonly string[], nameAt: 0 | 1): Item[] {
  const pairAt = (_: unknown, i: number): Item => [args[2 * i + nameAt], Number(args[2 * i + 1 - nameAt])];
  return Array.from({ length: args.length / 2 }, pairAt);
}

function increase(items: Item[], name: string, by: string, order = byName): number {
  const value = (valueIn(items, name) ?? 0) + Number(by);
  put(items, [[name, value]], order);
  return value;
}

/** Two positions from the start; now and then they are many pages apart. */
function range({ random, size }: Choice): string[] {
  const from = random.below(size);
  return [`${from}`, `${from + random.below(random.chance(0.2) ? size : 8)}`];
}

/** Mostly few; now and then so many that pages are joined, and levels go. */
const some = ({ random, size }: Choice): number => 1 + random.below(random.chance(0.15) ? size : 3);

const between = (items: readonly Item[], [from, to]: readonly string[]): Item[] =>
  items.slice(Number(from), Number(to) + 1);

const HASHES: Rules = {
  type: "hash",
  count: "HLEN",
  readAll: (key) => ["HGETALL", key],
  add: ({ key, name, fresh }, count) => ["HSET", key, ...times(count, () => [name(), `${fresh()}`])],
  choices: (choice) => {
    const { key, name, fresh } = choice;
    return [
      ["HDEL", key, ...times(2 * some(choice), () => [name()])],
      ["HINCRBY", key, name(), `${fresh()}`],
      ["HSETNX", key, name(), `${fresh()}`],
      ["HMGET", key, name(), name(), name()],
    ];
  },
  commands: {
    HSET: (items, args) => put(items, pairs(args, 0)),
    HSETNX: (items, args) => (placeOf(items, args[0]) === -1 ? put(items, pairs(args, 0)) : 0),
    HDEL: remove,
    HINCRBY: (items, [name, by]) => increase(items, name, by),
    HMGET: (items, args) => args.map((name) => valueIn(items, name) ?? null),
    HGETALL: (items) => items,
  },
};

const LISTS: Rules = {
  type: "list",
  count: "LLEN",
  readAll: (key) => ["LRANGE", key, "0", "-1"],
  add: ({ key, random, name }, count) => [
    random.pick(["LPUSH", "RPUSH"]),
    key,
    ...times(count, () => [name()]),
  ],
  choices: (choice) => {
    const { key, other, random, name, size } = choice;
    const end = () => random.pick(["LEFT", "RIGHT"]);
    return [
      [random.pick(["LPOP", "RPOP"]), key, `${some(choice)}`],
      ["LMOVE", key, other, end(), end()],
      ["LMOVE", key, random.pick([key, other]), end(), end()],
      ["LINSERT", key, "BEFORE", name(), name()],
      ["LREM", key, "0", name()],
      ["LTRIM", key, `${some(choice)}`, `${2 * size}`],
      ["LRANGE", key, ...range(choice)],
    ];
  },
  commands: {
    LPUSH: (items, args) => items.unshift(...args.map((name): Item => [name]).toReversed()),
    RPUSH: (items, args) => items.push(...args.map((name): Item => [name])),
    LPOP: (items, [count]) => (items.length === 0 ? null : items.splice(0, Number(count))),
    RPOP: (items, [count]) => (items.length === 0 ? null : items.splice(-Number(count)).toReversed()),
    LMOVE(items, [target, from, to], itemsOf) {
      const item = from === "LEFT" ? items.shift() : items.pop();
      if (item === undefined) return null;
      itemsOf(target).splice(to === "LEFT" ? 0 : itemsOf(target).length, 0, item);
      return item;
    },
    LINSERT(items, [, pivot, name]) {
      const at = placeOf(items, pivot);
      if (at === -1) return items.length === 0 ? 0 : -1;
      items.splice(at, 0, [name]);
      return items.length;
    },
    LREM: (items, [, name]) => remove(items, [name]),
    LTRIM(items, args) {
      items.splice(0, items.length, ...between(items, args));
      return "OK";
    },
    LRANGE: (items, args) => (args[1] === "-1" ? items : between(items, args)),
  },
};

const SETS: Rules = {
  type: "set",
  count: "SCARD",
  readAll: (key) => ["SMEMBERS", key],
  add: ({ key, name }, count) => ["SADD", key, ...times(count, () => [name()])],
  choices: (choice) => {
    const { key, other, name, random } = choice;
    return [
      ["SREM", key, ...times(2 * some(choice), () => [name()])],
      ["SMOVE", key, other, name()],
      ["SMOVE", key, other, name()],
      ["SMISMEMBER", key, name(), name(), name()],
      random.chance(0.4)
        ? [random.pick(["SDIFFSTORE", "SUNIONSTORE"]), key, key, other]
        : ["SINTERCARD", "2", key, other],
    ];
  },
  commands: {
    SADD: (items, args) =>
      put(
        items,
        args.map((name) => [name]),
      ),
    SREM: remove,
    SMOVE(items, [target, name], itemsOf) {
      if (remove(items, [name]) === 0) return 0;
      put(itemsOf(target), [[name]]);
      return 1;
    },
    SMISMEMBER: (items, args) => args.map((name) => Number(placeOf(items, name) !== -1)),
    SMEMBERS: (items) => items,
    SDIFFSTORE(items, [, other], itemsOf) {
      remove(items, names(itemsOf(other)));
      return items.length;
    },
    SUNIONSTORE(items, [, other], itemsOf) {
      put(items, itemsOf(other));
      return items.length;
    },
    SINTERCARD: (_, [key, other], itemsOf) => remove([...itemsOf(key)], names(itemsOf(other))),
  },
};

const SORTED_SETS: Rules = {
  type: "zset",
  count: "ZCARD",
  readAll: (key) => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
  // Many members share a score.
  add: ({ key, name, random }, count) => [
    "ZADD",
    key,
    ...times(count, () => [`${random.below(40)}`, name()]),
  ],
  choices: (choice) => {
    const { key, other, name, random } = choice;
    return [
      ["ZUNIONSTORE", key, "2", key, other, "AGGREGATE", "MAX"],
      ["ZREM", key, ...times(2 * some(choice), () => [name()])],
      ["ZINCRBY", key, `${random.below(21) - 10}`, name()],
      ["ZPOPMIN", key, `${some(choice)}`],
      ["ZREMRANGEBYRANK", key, ...range(choice)],
      ["ZRANGE", key, ...range(choice), "WITHSCORES"],
      ["ZRANK", key, name()],
      ["ZMSCORE", key, name(), name(), name()],
    ];
  },
  commands: {
    ZADD: (items, args) => put(items, pairs(args, 1), byScore),
    ZREM: remove,
    ZUNIONSTORE(items, [, , other], itemsOf) {
      const higher = itemsOf(other).filter(([name, score = 0]) => score >= (valueIn(items, name) ?? score));
      put(items, higher, byScore);
      return items.length;
    },
    ZINCRBY: (items, [by, name]) => increase(items, name, by, byScore),
    ZPOPMIN: (items, [count]) => items.splice(0, Number(count)),
    ZREMRANGEBYRANK: (items, args) => remove(items, names(between(items, args))),
    ZRANGE: (items, args) => (args[1] === "-1" ? items : between(items, args)),
    ZRANK: (items, [name]) => (placeOf(items, name) === -1 ? null : placeOf(items, name)),
    ZMSCORE: (items, args) => args.map((name) => valueIn(items, name) ?? null),
  },
};

export const RULES = { hashes: HASHES, lists: LISTS, sets: SETS, "sorted-sets": SORTED_SETS } as const;
