/**
 * Random commands on streams: see differential-commands.ts. No id is made of the time, since two servers have two; and how
 * long ago something was is either some seconds or more than an hour.
 */

import type { Generator, Maker, Words } from "./differential-commands.js";
import { isRedis72 } from "./redis-server.js";
import { type Decoded, decode, fieldsOf } from "./reply-text.js";

const KEYS = ["x0", "x1", "{x}2"] as const;
/** Some of them hold something else now and then. */
const stream = (g: Generator) => (g.pick([true, true, true, true, true, false]) ? g.pick(KEYS) : g.key());

const LAST_MS = "9";
const ms = (g: Generator) => g.pick(["0", "1", "2", "3", "5", LAST_MS]);
const sequence = (g: Generator) => g.pick(["0", "1", "2", "3", "4", "5", "6", "7"]);
const ODD_IDS = [
  "0-0",
  "0",
  "-",
  "+",
  "$",
  ">",
  "",
  "a",
  "1-",
  "-1",
  "1-a",
  "01-1",
  "18446744073709551615-18446744073709551615",
  "18446744073709551616",
  "1-1-1",
] as const;
const id = (g: Generator) =>
  g.pick([true, true, true, true, true, true, true, false])
    ? `${ms(g)}-${sequence(g)}`
    : g.pick([ms(g), g.pick(ODD_IDS)]);
const newId = (g: Generator) => g.pick([`${LAST_MS}-*`, `${LAST_MS}-*`, `${ms(g)}-*`, id(g), "1-*-*"]);
const bound = (g: Generator) => g.pick(["-", "+", "-", "+", id(g), `(${id(g)}`, ms(g)]);
const count = (g: Generator) => g.pick(["1", "2", "3", "100", "0", "-1", "a"]);
const maybeCount = (g: Generator) => g.maybe(0.4, () => ["COUNT", count(g)]);

const field = (g: Generator) => g.pick(["f", "name", "", "12"]);
const value = (g: Generator) => g.pick(["", "v", "12", "\r\n", "some text"]);
const fields = (g: Generator) => g.some(1, () => [field(g), value(g)]);

/** A rough trim removes all or nothing of so small streams, unless it has to stop in between. */
const trim = (g: Generator): Words =>
  g.pick([
    ["MAXLEN", g.pick(["0", "1", "3", "5", "-1", "a"])],
    ["MAXLEN", "=", g.pick(["2", "4"])],
    ["MAXLEN", "~", g.pick(["0", "1000"]), ...g.maybe(0.3, () => ["LIMIT", g.pick(["0", "-1", "a"])])],
    ["MINID", id(g)],
    ["MINID", "=", id(g)],
    ["MINID", "~", g.pick(["0-0", "99"])],
    ["MAXLEN", "3", "LIMIT", g.pick(["0", "5"])],
    ["LIMIT", g.pick(["0", "5"])],
    ["MAXLEN", "3", "MINID", "3"],
  ]);

const group = (g: Generator) => g.pick(["g0", "g0", "g0", "g1", "nope"]);
const consumer = (g: Generator) => g.pick(["c0", "c1", "c2"]);
const HOUR_MS = "3600000";
const idleMin = (g: Generator) => g.pick(["0", "0", "0", HOUR_MS, HOUR_MS, "-1", "a"]);
const claimOption = (g: Generator): Words =>
  g.pick([
    ...[["FORCE"], ["JUSTID"], ["force"], ["FOO"]],
    ["IDLE", g.pick(["0", "9000000", "9000000", "-5", "a"])],
    ["TIME", g.pick(["1000", "-1", "99999999999999", "a"])],
    ["RETRYCOUNT", g.pick(["0", "7", "-1", "a"])],
    ["LASTID", id(g)],
  ]);

function streams(g: Generator, makeId: (g: Generator) => string): Words {
  const keys = g.some(1, () => [stream(g)]);
  return ["STREAMS", ...keys, ...keys.map(() => makeId(g))];
}

// biome-ignore format: one line a command
export const STREAM_MAKERS: readonly Maker[] = [
  (g) => ["XADD", stream(g), `${LAST_MS}-*`, ...fields(g)],
  (g) => ["XADD", stream(g), newId(g), ...fields(g)],
  (g) => ["XADD", stream(g), ...g.maybe(0.3, () => ["NOMKSTREAM"]), ...g.maybe(0.5, () => trim(g)), newId(g), ...fields(g)],
  (g) => ["XADD", "{x}none", "NOMKSTREAM", "*", ...fields(g)],
  (g) => ["XLEN", stream(g)],
  (g) => [g.pick(["XRANGE", "XREVRANGE"]), stream(g), bound(g), bound(g), ...maybeCount(g)],
  (g) => ["XRANGE", stream(g), "-", "+"],
  (g) => ["XDEL", stream(g), ...g.some(1, () => [id(g)])],
  (g) => ["XTRIM", stream(g), ...trim(g)],
  (g) => ["XSETID", stream(g), g.pick([`${LAST_MS}-1000`, `${LAST_MS}-2000`, "", "-"]), ...g.maybe(0.3, () => ["ENTRIESADDED", g.pick(["0", "50", "1000", "-1", "a"])]), ...g.maybe(0.3, () => ["MAXDELETEDID", g.pick([id(g), "99-0"])])],
  (g) => ["XREAD", ...maybeCount(g), ...streams(g, (h) => h.pick([id(h), "0", "$"]))],
  (g) => ["XREAD", g.pick(["NOACK", "GROUP", "FOO", "COUNT"]), "1", "2", "STREAMS", stream(g), "0"],
  (g) => ["XINFO", "STREAM", stream(g), ...g.maybe(0.6, () => ["FULL", ...maybeCount(g)])],
  (g) => ["XINFO", "STREAM", g.pick(KEYS), "FULL", "COUNT", "0"],
  (g) => ["XINFO", "GROUPS", stream(g)],
  (g) => ["XINFO", "CONSUMERS", stream(g), group(g)],
  (g) => [g.pick(["XINFO", "XGROUP"]), g.pick(["NOPE", "CREATE", "STREAM", "groups", "SETID"]), ...g.some(-1, () => [stream(g)])],
  (g) => ["XGROUP", "CREATE", stream(g), group(g), g.pick(["0", "$", id(g)]), ...g.some(-2, () => g.pick([["MKSTREAM"], ["ENTRIESREAD", g.pick(["0", "3", "-1", "-2", "a"])], ["FOO"]]))],
  (g) => ["XGROUP", "CREATE", g.pick(KEYS), "g0", "0", "MKSTREAM"],
  (g) => ["XGROUP", "SETID", stream(g), group(g), g.pick(["0", "$", id(g)]), ...g.maybe(0.3, () => ["ENTRIESREAD", g.pick(["0", "3", "-1", "-2"])])],
  (g) => ["XGROUP", g.pick(["DESTROY", "CREATECONSUMER", "DELCONSUMER"]), stream(g), group(g), ...g.maybe(0.7, () => [consumer(g)])],
  (g) => ["XREADGROUP", "GROUP", group(g), consumer(g), ...maybeCount(g), ...g.maybe(0.2, () => ["NOACK"]), ...streams(g, (h) => h.pick([">", ">", ">", "0", id(h)]))],
  (g) => ["XREADGROUP", "GROUP", "g0", consumer(g), ...maybeCount(g), "STREAMS", g.pick(KEYS), ">"],
  (g) => ["XREADGROUP", "GROUP", "g0", consumer(g), "STREAMS", g.pick(KEYS), g.pick([">", "0"])],
  (g) => ["XACK", stream(g), group(g), ...g.some(1, () => [id(g)])],
  (g) => ["XPENDING", stream(g), group(g)],
  (g) => ["XPENDING", stream(g), group(g), ...g.maybe(0.3, () => ["IDLE", idleMin(g)]), bound(g), bound(g), count(g), ...g.maybe(0.4, () => [consumer(g)])],
  (g) => ["XCLAIM", stream(g), group(g), consumer(g), idleMin(g), ...g.some(1, () => [id(g)]), ...g.some(-1, () => claimOption(g))],
  (g) => ["XAUTOCLAIM", stream(g), group(g), consumer(g), idleMin(g), g.pick(["0", "-", id(g), `(${id(g)}`]), ...g.maybe(0.5, () => ["COUNT", count(g)]), ...g.maybe(0.3, () => ["JUSTID"])],
  (g) => ["COMMAND", "GETKEYS", ...g.pick([["XREAD", "STREAMS", "a", "b", "0", "0"], ["XREAD", "COUNT", "5", "STREAMS", "a", "0"], ["XREADGROUP", "GROUP", "streams", "c", "STREAMS", "a", ">"], ["XREAD", "STREAMS", "a", "b", "0"], ["XREAD", "COUNT", "5", "a"], ["XGROUP", "CREATE", "a", "g", "0"], ["XINFO", "STREAM", "a"]])],
];

// --- Comparing ---

/** Of Redis's own tree, or new in 7.2, whose later releases count better what a group has read; the lag is counted here. */
const OWN = new Set([
  "lag",
  "entries-read",
  "radix-tree-keys",
  "radix-tree-nodes",
  "inactive",
  "active-time",
  "seen-time",
]);

const OLD_MS = 1_800_000;
const age = (passedMs: number): Decoded => ({
  type: "+",
  text: passedMs > OLD_MS ? "long ago" : "just now",
});

/** What two servers answer alike, whose clocks and releases differ. */
export function comparableStreamReply(words: Words, reply: Buffer): string {
  const [command, subcommand] = words.map((word) => String(word).toUpperCase());
  if (!isRedis72() && reply.toString("latin1", 0, 15) === "-ERR Unbalanced") return "unbalanced";
  if (command === "XPENDING" && words.length > 3) return JSON.stringify(withAges(decode(reply), 2, age));
  if (command === "XINFO" && subcommand === "CONSUMERS") {
    return JSON.stringify(comparableConsumers(decode(reply)));
  }
  if (command === "XINFO") return JSON.stringify(comparableInfo(decode(reply)));
  if (!isRedis72() && subcommand === "CREATECONSUMER" && reply[0] === 0x3a) return "created or not";
  return reply.toString("latin1");
}

/** Of each item, the number at `place` as what it says of the time. */
function withAges(list: Decoded, place: number, ageOf: (value: number) => Decoded): Decoded {
  return mapItems(list, (item) =>
    mapItems(item, (one, i) => (i === place && "number" in one ? ageOf(one.number) : one)),
  );
}

function mapItems(list: Decoded, change: (item: Decoded, i: number) => Decoded): Decoded {
  return "items" in list ? { ...list, items: list.items.map(change) } : list;
}

/** Since 7.2 a consumer is there as soon as it asks, also when it gets nothing: beside 7.0, those that have nothing are left out. */
function comparableConsumers(list: Decoded): Decoded {
  if (!("items" in list)) return list;
  const busy = list.items.filter((consumer) => {
    const fields = fieldsOf(consumer);
    const count = fields.get("pel-count") ?? fields.get("pending");
    return isRedis72() || (count !== undefined && "number" in count && count.number > 0);
  });
  return { ...list, items: busy.map(comparableInfo) };
}

/** A description, or a list of them. */
function comparableInfo(value: Decoded): Decoded {
  if (!("items" in value)) return value;
  const [first] = value.items;
  if (first === undefined || !("text" in first)) return mapItems(value, comparableInfo);
  const kept: Decoded[] = [];
  for (let i = 0; i + 1 < value.items.length; i += 2) {
    const [name, fact] = value.items.slice(i, i + 2);
    const text = "text" in name ? name.text : "";
    const isCountOfConsumers = !isRedis72() && text === "consumers" && "number" in fact;
    if (!OWN.has(text) && !isCountOfConsumers) kept.push(name, comparableFact(text, fact));
  }
  return { ...value, items: kept };
}

function comparableFact(name: string, fact: Decoded): Decoded {
  if (name === "idle" && "number" in fact) return age(fact.number);
  if (name === "consumers") return comparableConsumers(fact);
  if (name === "groups") return comparableInfo(fact);
  return name === "pending" ? comparablePending(fact) : fact;
}

/** Each is `[id, consumer, time, deliveries]`, or without the consumer. */
function comparablePending(list: Decoded): Decoded {
  const since = (timeMs: number): Decoded => age(Date.now() - timeMs);
  const [first] = "items" in list ? list.items : [];
  return withAges(list, first !== undefined && "items" in first && first.items.length === 4 ? 2 : 1, since);
}
