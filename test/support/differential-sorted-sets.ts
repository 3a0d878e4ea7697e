/** Random commands on sorted sets: see differential-commands.ts. */
import type { Generator, Maker, Words } from "./differential-commands.js";
import { timeout } from "./differential-lists.js";

const KEYS = ["z0", "z1", "{z}2"] as const;
/** Some of them hold something else now and then. */
const set = (g: Generator) => (g.pick([true, true, true, true, false]) ? g.pick(KEYS) : g.key());

/** In it all scores are 0, as ranges by member need it. */
const SAME_SCORES = "{z}same";
/** And in this one the scores keep the members in order. */
const RISING_SCORES = "{z}rising";

const member = (g: Generator) =>
  g.pick(["a", "b", "c", "d", "member:10", "member:11", "", "\u00e9", `m${g.integer()}`]);

const SCORES = ["0", "1", "-1", "2", "2.5", "10", "1e3", "inf", "-inf", "0.1", "-3.75", "5"] as const;
const score = (g: Generator) => (g.pick([true, true, true, true, false]) ? g.pick(SCORES) : g.float());

const scoreBound = (g: Generator) => g.pick(["(", "", ""]) + g.pick([...SCORES, "+inf", "abc", "", "1e400"]);
const memberBound = (g: Generator) => g.pick(["-", "+", "-", "+", `[${member(g)}`, `(${member(g)}`, "a", ""]);
const limit = (g: Generator) =>
  g.maybe(0.3, () => ["LIMIT", g.pick(["0", "1", "2", "-1", "a"]), g.pick(["0", "1", "3", "-1"])]);
const withScores = (g: Generator) => g.maybe(0.4, () => ["WITHSCORES"]);

function counted(g: Generator, makeKey = set): Words {
  const keys = g.some(1, () => [makeKey(g)]);
  return [
    g.pick([`${keys.length}`, `${keys.length}`, `${keys.length}`, `${keys.length}`, "0", "9", "a"]),
    ...keys,
  ];
}

const weights = (g: Generator, keys: Words): Words => [
  ...g.maybe(0.3, () => ["WEIGHTS", ...keys.slice(1).map(() => g.pick(["1", "2", "-1", "0", "0.5", "inf"]))]),
  ...g.maybe(0.3, () => ["AGGREGATE", g.pick(["SUM", "MIN", "MAX", "min", "FOO"])]),
];

function combined(g: Generator, name: string, more: (keys: Words) => Words): Words {
  const keys = counted(g);
  return [name, ...keys, ...more(keys)];
}

// biome-ignore format: one line a command
export const SORTED_SET_MAKERS: readonly Maker[] = [
  (g) => ["ZADD", set(g), ...g.some(1, () => [score(g), member(g)])],
  (g) => ["ZADD", set(g), ...g.some(1, () => [score(g), member(g)])],
  (g) => ["ZADD", set(g), ...g.some(-1, () => [g.pick(["NX", "XX", "GT", "LT", "CH", "INCR", "nx"])]), ...g.some(1, () => [score(g), member(g)])],
  (g) => ["ZADD", SAME_SCORES, ...g.some(1, () => ["0", member(g)])],
  (g) => ["ZINCRBY", set(g), score(g), member(g)],
  (g) => ["ZREM", set(g), ...g.some(1, () => [member(g)])],
  (g) => ["ZCARD", set(g)],
  (g) => ["ZSCORE", set(g), member(g)],
  (g) => ["ZMSCORE", set(g), ...g.some(1, () => [member(g)])],
  (g) => [g.pick(["ZRANK", "ZREVRANK"]), set(g), member(g)],
  (g) => ["ZCOUNT", set(g), scoreBound(g), scoreBound(g)],
  (g) => ["ZADD", RISING_SCORES, ...g.some(1, () => g.pick([["1", "a"], ["2", "b"], ["2", "c"], ["7", "d"]]))],
  (g) => [g.pick(["ZRANGEBYLEX", "ZREVRANGEBYLEX", "ZLEXCOUNT", "ZREMRANGEBYLEX"]), RISING_SCORES, memberBound(g), memberBound(g)],
  (g) => ["ZLEXCOUNT", SAME_SCORES, memberBound(g), memberBound(g)],
  (g) => [g.pick(["ZRANGE", "ZREVRANGE"]), set(g), g.range(), g.range(), ...withScores(g)],
  (g) => ["ZRANGE", set(g), g.range(), g.range(), "REV", ...withScores(g), ...limit(g)],
  (g) => ["ZRANGE", set(g), scoreBound(g), scoreBound(g), "BYSCORE", ...g.maybe(0.5, () => ["REV"]), ...limit(g), ...withScores(g)],
  (g) => ["ZRANGE", SAME_SCORES, memberBound(g), memberBound(g), "BYLEX", ...g.maybe(0.5, () => ["REV"]), ...limit(g), ...withScores(g)],
  (g) => [g.pick(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]), set(g), scoreBound(g), scoreBound(g), ...withScores(g), ...limit(g)],
  (g) => [g.pick(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), SAME_SCORES, memberBound(g), memberBound(g), ...limit(g)],
  (g) => ["ZRANGESTORE", set(g), set(g), scoreBound(g), scoreBound(g), g.pick(["BYSCORE", "BYSCORE", "FOO"]), ...limit(g)],
  (g) => ["ZREMRANGEBYRANK", set(g), g.range(), g.range()],
  (g) => ["ZREMRANGEBYSCORE", set(g), scoreBound(g), scoreBound(g)],
  (g) => ["ZREMRANGEBYLEX", SAME_SCORES, memberBound(g), memberBound(g)],
  (g) => [g.pick(["ZPOPMIN", "ZPOPMAX"]), set(g), ...g.maybe(0.5, () => [g.pick(["0", "1", "2", "100", "-1", "a"])])],
  (g) => [g.pick(["BZPOPMIN", "BZPOPMAX"]), set(g), ...g.maybe(0.5, () => [set(g)]), timeout(g)],
  (g) => ["BZMPOP", timeout(g), ...counted(g), g.pick(["MIN", "MAX", "FOO"]), ...g.maybe(0.4, () => ["COUNT", g.pick(["1", "2", "0", "a"])])],
  (g) => ["ZMPOP", ...counted(g), g.pick(["MIN", "MAX", "FOO"]), ...g.maybe(0.4, () => ["COUNT", g.pick(["1", "2", "0", "a"])])],
  (g) => ["ZRANDMEMBER", set(g), ...g.some(-1, () => [g.pick(["0", "1", "100", "-3", "a"])]), ...g.maybe(0.3, () => ["WITHSCORES"])],
  (g) => ["ZSCAN", set(g), "0", ...g.maybe(0.5, () => ["MATCH", g.pattern()])],
  (g) => combined(g, g.pick(["ZUNION", "ZINTER"]), (keys) => [...weights(g, keys), ...withScores(g)]),
  (g) => combined(g, "ZDIFF", () => withScores(g)),
  (g) => combined(g, "ZINTERCARD", () => g.maybe(0.4, () => ["LIMIT", g.pick(["0", "1", "-1"])])),
  (g) => { const [name, ...rest] = combined(g, g.pick(["ZUNIONSTORE", "ZINTERSTORE"]), (keys) => weights(g, keys)); return [name, set(g), ...rest]; },
  (g) => { const [name, ...rest] = combined(g, "ZDIFFSTORE", () => []); return [name, set(g), ...rest]; },
];
