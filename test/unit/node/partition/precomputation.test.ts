/** A heavy command does the same to the byte whether its work is done beforehand, given up, done again, or not done at all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { countMarks, withoutDropped } from "../../../../sim/checks/pages.js";
import { plain } from "../../../../sim/cluster/client.js";
import type { SimStore } from "../../../../sim/disk/durable.js";
import { transactionWords } from "../../../../sim/workloads/transfers.js";
import type { Entry } from "../../../../src/codec/raft-types.js";
import { spanOf } from "../../../../src/collections/node.js";
import { itemsFromJson } from "../../../../src/commands/collections/items-json.js";
import { EventLog } from "../../../../src/commands/events/event-log.js";
import { MapReply, ProtocolReply, SetReply } from "../../../../src/commands/reply.js";
import { replyBytesOf } from "../../../../src/commands/reply-encoding.js";
import type { Run } from "../../../../src/commands/types.js";
import { type Bytes, copyBytes, utf8ToBytes } from "../../../../src/core/bytes.js";
import type { CollectionType } from "../../../../src/core/value-types.js";
import { atOnce } from "../../../../src/core/work.js";
import { Sessions } from "../../../../src/node/partition/sessions.js";
import { batchOf, commandEntry, machineOn, newMachine, newStore, type Words } from "./partition-fixture.js";

const EVENTS = "g$lshzxtnKE";
const items = (make: (i: number) => string | string[], count = 1_500): string[] =>
  Array.from({ length: count }, (_, i) => make(i)).flat();
const MEMBERS = items((i) => `member ${i}`);
const scored = (factor: number) => items((i) => [`${(i * factor) % 101}`, `member ${i}`]);
const multi = (...commands: string[][]) => transactionWords(commands, new Map());

function comparable(reply: unknown): unknown {
  if (reply instanceof ProtocolReply) return comparable(plain(reply.resp2));
  if (reply instanceof MapReply) return plain(reply.entries);
  if (reply instanceof SetReply) return plain(reply.items);
  return Array.isArray(reply) ? reply.map(comparable) : reply;
}

/** What becomes of a precomputation. `restarted`: the replica goes on from a checkpoint that was taken at its end. */
const WAYS = ["none", "used", "halfway", "unused", "restarted"] as const;
type Way = (typeof WAYS)[number];

/** Between two steps it reads at a later time, and its engine takes its memory back. */
class Replica {
  steps = 0;
  /** Pages that the last entry itself has stored. */
  storedAtOnce = 0;
  readonly #store: SimStore;
  readonly #machine;
  readonly #way: Way;
  readonly #lent: Bytes[] = [];

  constructor(store: SimStore, way: Way) {
    const get = store.get.bind(store);
    store.get = (table, key) => {
      const value = get(table, key);
      if (value === undefined) return undefined;
      const bytes = copyBytes(value.bytes);
      this.#lent.push(bytes);
      return { ...value, bytes };
    };
    store.peek = (table, key) => store.get(table, key);
    const reserveBrief = store.reserveBrief.bind(store);
    store.reserveBrief = (table, key, sizeBytes) => {
      assert.ok(!store.has(table, key), "a brief key is not there yet");
      if (table === "meta") this.storedAtOnce += 1;
      return reserveBrief(table, key, sizeBytes);
    };
    this.#store = store;
    this.#machine = machineOn(store);
    this.#way = way;
  }

  /** Entry n has the time n seconds. */
  apply(words: Words) {
    const machine = this.#machine;
    const sequence = machine.appliedIndex + 1;
    const commands = [words, ["INCR", "behind it"]];
    const entry = commandEntry(
      sequence,
      batchOf({ session: 1, sequence, timeMs: sequence * 1_000, commands }),
    );
    const before = this.#state();
    let precomputed = this.#way === "none" ? undefined : this.#precompute(entry);
    if (this.#way === "restarted") {
      machine.restore(machine.capture());
      precomputed = this.#precompute(entry);
    }
    assert.deepEqual(this.#state(), before, "nothing changes before the entry is applied");
    this.storedAtOnce = 0;
    const log = new EventLog(EVENTS);
    machine.view.events = log;
    const { replies } = machine.apply(entry, undefined, this.#way === "unused" ? undefined : precomputed);
    machine.view.events = undefined;
    return {
      reply: comparable(plain(replies[0])),
      replyBytes: replyBytesOf(replies[0], 64),
      events: log.events,
      state: this.#state(true),
      writtenBytes: machine.writtenBytes,
    };
  }

  #precompute(entry: Entry): Run | undefined {
    const precomputation = this.#machine.precompute(entry, new EventLog(EVENTS));
    const stepsMax = this.#way === "halfway" ? 3 : Number.POSITIVE_INFINITY;
    let step = precomputation?.next();
    for (this.steps = 0; step?.done === false && this.steps < stepsMax; this.steps += 1) {
      for (const bytes of this.#lent.splice(0)) bytes.fill(0xff);
      this.#machine.viewAt(1e9);
      step = precomputation?.next();
    }
    return step?.value;
  }

  /** `isWhole`: with pages whose numbers are not given yet. */
  #state(isWhole = false) {
    const { made } = this.#machine.view.pages;
    const isAhead = (key: string) => key[0] === "p" && Buffer.from(key, "latin1").readUIntBE(1, 6) > made;
    const tables = this.#store.captureTables();
    const pages = [...withoutDropped(tables)].filter(([key]) => isWhole || !isAhead(key));
    const rows = [...tables.data, ...tables.expiry, ...pages].map(
      ([key, bytes]) => key + bytes.latin1Slice(),
    );
    return [this.#machine.capture(), rows.sort()];
  }

  get droppedPages(): number {
    return countMarks(this.#store.captureTables());
  }
}

/** Applies a command in all ways, and tells its reply and whether it has paused. */
async function allWays(
  onApplied?: (used: Replica) => void,
): Promise<(words: Words) => readonly [reply: unknown, hasPaused: boolean]> {
  const [direct, used, ...others] = await Promise.all(
    WAYS.map(async (way) => new Replica(await newStore(), way)),
  );
  return (words) => {
    const expected = direct.apply(words);
    for (const replica of [used, ...others]) assert.deepEqual(replica.apply(words), expected);
    onApplied?.(used);
    return [expected.reply, used.steps > 3];
  };
}

test("each command that takes many items is precomputed, on a new collection and on a large one", async () => {
  const apply = await allWays();
  for (const [words, reply] of [
    [["ZADD", "z", ...scored(7)], 1_500],
    [["ZADD", "z", "XX", "CH", ...scored(11)], 1_485],
    [["ZREM", "z", ...MEMBERS.slice(1)], 1_499],
    [["SADD", "s", ...MEMBERS], 1_500],
    [["SADD", "s", ...MEMBERS], 0],
    [["SREM", "s", ...MEMBERS], 1_500],
    [["HSET", "h", ...scored(7).toReversed()], 1_500],
    [["HMSET", "h", ...scored(11).toReversed()], "OK"],
    [["HDEL", "h", ...MEMBERS.slice(100)], 1_400],
    [["RPUSH", "l", ...MEMBERS], 1_500],
    [["LPUSH", "l", ...MEMBERS], 3_000],
    [["LPUSHX", "l", ...MEMBERS], 4_500],
    [["ONCE", "client", "1", "RPUSHX", "l", ...MEMBERS], 6_000],
    [["ONCE", "client", "1", "RPUSHX", "l", ...MEMBERS], 6_000],
  ] as const) {
    assert.deepEqual(apply(words), [reply, true], words[0]);
  }
  assert.deepEqual(apply(["RPUSH", "l", ...MEMBERS.slice(500)]), [7_000, false]);
  assert.deepEqual(apply(["RPUSHX", "none", ...MEMBERS]), [0, false]);
  assert.match(String(apply(["SADD", "l", ...MEMBERS])[0]), /wrong kind of value/);
});

test("so is one of few members or fields that are long, and none of long values", async () => {
  const apply = await allWays();
  const names = items((i) => `${i}`.padStart(20_000, "x"), 20);
  for (const [words, reply] of [
    [["ZADD", "z", ...names.flatMap((name) => ["0", name])], 20],
    [["ZREM", "z", ...names.slice(1)], 19],
    [["SADD", "s", ...names], 20],
    [["SREM", "s", ...names], 20],
    [["HSET", "h", ...names.flatMap((name) => [name, "value"])], 20],
    [["HDEL", "h", ...names], 20],
  ] as const) {
    assert.deepEqual(apply(words), [reply, true], words[0]);
  }
  assert.deepEqual(apply(["HSET", "h", ...names.flatMap((name, i) => [`${i}`, name])]), [20, false]);
  assert.deepEqual(apply(["RPUSH", "l", ...names]), [20, false]);
});

test("so is one that goes through a few hundred members which it does not name, when they are long", async () => {
  const apply = await allWays();
  for (const [sizeBytes, isHeavy] of [
    [20, false],
    [5_000, true],
  ] as const) {
    const names = items((i) => `${i}`.padStart(sizeBytes, "x"), 200);
    apply(["DEL", "z", "s"]);
    apply(["ZADD", "z", ...names.flatMap((name) => ["0", name])]);
    apply(["SADD", "s", ...names]);
    for (const line of [
      "SUNIONSTORE to s",
      "SINTERSTORE to s s",
      "ZDIFFSTORE to 1 z",
      "ZRANGESTORE to z 0 -1",
      "ZMPOP 1 to MIN COUNT 150",
      "ZPOPMAX z 80",
      "ZREMRANGEBYRANK z 0 119",
    ]) {
      assert.equal(apply(line.split(" "))[1], isHeavy, line);
    }
  }
});

test("so is each that has much to do by the data, and a new collection's pages are stored ahead", async () => {
  let storedAtOnce = 0;
  const apply = await allWays((used) => ({ storedAtOnce } = used));
  const many = items((i) => `member ${i}`, 5_000);
  apply(["ZADD", "z", ...many.flatMap((member, i) => [`${i % 101}`, member])]);
  apply(["SADD", "s", ...many.slice(2_500)]);
  apply(["SADD", "few", ...many.slice(2_400, 2_600)]);
  apply(["RPUSH", "l", ...items((i) => (i % 10 === 7 ? "7" : `${i}`.padEnd(40)), 40_000)]);
  for (const [words, reply] of [
    [["ZUNIONSTORE", "to", "2", "z", "s", "WEIGHTS", "2", "-1"], 5_000],
    [["ZINTERSTORE", "to", "2", "to", "s", "AGGREGATE", "MAX"], 2_500],
    [["ZDIFFSTORE", "to", "2", "z", "few"], 4_800],
    [["ZRANGESTORE", "to", "z", "0", "3999", "REV"], 4_000],
    [["SUNIONSTORE", "t", "s", "few"], 2_600],
    [["SINTERSTORE", "t", "t", "s"], 2_500],
    [["SDIFFSTORE", "t", "t", "few"], 2_400],
    [["COPY", "l", "copy"], 1],
    [multi(["ZUNIONSTORE", "u", "1", "z"], ["EXPIRE", "u", "600"]), [5_000, 1]],
  ] as const) {
    assert.deepEqual([...apply(words), storedAtOnce], [reply, true, 0], words[0]);
  }
  for (const [words, reply] of [
    [["ZREMRANGEBYRANK", "to", "0", "1999"], 2_000],
    [["ZREMRANGEBYSCORE", "u", "0", "49"], 2_500],
    [["ONCE", "client", "1", "LREM", "copy", "-3000", "7"], 3_000],
    [["ONCE", "client", "1", "LREM", "copy", "-3000", "7"], 3_000],
    [multi(["LINSERT", "copy", "AFTER", "none", "x"], ["LREM", "l", "0", "none"]), [-1, 0]],
  ] as const) {
    assert.deepEqual(apply(words), [reply, true], words[0]);
  }
  assert.deepEqual(apply(["ZPOPMAX", "z", "1500"])[1], true);
  assert.deepEqual(apply(["ZMPOP", "2", "none", "z", "MIN", "COUNT", "1500"])[1], true);
  assert.deepEqual(apply(["SPOP.SEED", "s", "1500", "7"])[1], true);
  assert.deepEqual(apply(["SINTERSTORE", "t", "s", "none"]), [0, false]);
  assert.deepEqual(apply(["ZREMRANGEBYSCORE", "z", "50", "50"]), [50, false]);
});

test("the pages of an edit are stored ahead, too, and none of one that changes nothing", async () => {
  let storedAtOnce = 0;
  const apply = await allWays((used) => ({ storedAtOnce } = used));
  const many = items((i) => `member ${i}`, 20_000);
  for (const words of [
    ["ZADD", "z", ...many.flatMap((member, i) => [`${i % 101}`, member])],
    ["ZADD", "z", ...scored(7)],
    ["ZADD", "z", ...scored(7)],
    ["ZPOPMIN", "z", "1500"],
    ["ZREMRANGEBYRANK", "z", "100", "1600"],
    ["HSET", "h", ...scored(7).toReversed()],
    ["SADD", "s", ...many],
    ["SPOP.SEED", "s", "1500", "7"],
    ["SREM", "s", ...MEMBERS],
    ["RPUSH", "l", ...MEMBERS],
  ]) {
    assert.deepEqual([apply(words)[1], storedAtOnce], [true, 0], words[0]);
  }
});

test("a pop of megabytes, or of very many elements, is precomputed", async () => {
  const apply = await allWays();
  const jobs = items((i) => `${i}`.padEnd(100_000), 160);
  for (let from = 0; from < jobs.length; from += 20) apply(["RPUSH", "l", ...jobs.slice(from, from + 20)]);
  for (const [words, reply, hasPaused] of [
    [["LPOP", "l", "10"], jobs.splice(0, 10), false],
    [["LPOP", "l", "25"], jobs.splice(0, 25), true],
    [["ONCE", "client", "1", "RPOP", "l", "25"], jobs.splice(-25).toReversed(), true],
    [["LMPOP", "2", "none", "l", "LEFT", "COUNT", "25"], ["l", jobs.splice(0, 25)], true],
    [multi(["LPOP", "l"], ["LPOP", "l", "24"], ["LLEN", "l"]), [jobs.shift(), jobs.splice(0, 24), 50], true],
    [["BLMPOP", "0", "1", "l", "RIGHT", "COUNT", "1000000"], ["l", jobs.toReversed()], true],
    [["EXISTS", "l"], 0, false],
  ] as const) {
    assert.deepEqual(apply(words), [reply, hasPaused], words[0]);
  }
  const numbers = items((i) => `${i}`, 40_000);
  apply(["RPUSH", "l", ...numbers]);
  assert.deepEqual(apply(["LPOP", "l", "39999"]), [numbers.slice(0, -1), true]);
});

test("so is a MULTI with a long range, which counts as much towards a replica's limits as at once", async () => {
  const apply = await allWays();
  const numbers = items((i) => `${i + 1}`, 8_300);
  apply(["RPUSH", "l", ...numbers]);
  apply(["HSET", "h", ...numbers.flatMap((n) => [n, n])]);
  apply(["ZADD", "z", ...numbers.flatMap((n) => [n, n])]);
  for (let from = 0; from < numbers.length; from += 400)
    apply(multi(...numbers.slice(from, from + 400).map((n) => ["XADD", "x", n, "field", n])));
  for (const [line, hasPaused] of [
    ["HGETALL h", true],
    ["ZRANGE z 0 -1 WITHSCORES", true],
    ["ZREVRANGEBYSCORE z +inf 50", true],
    ["XREVRANGE x + -", true],
    ["XREAD STREAMS x 0", true],
    ["XREAD COUNT 8200 STREAMS x 50", true],
    ["XREAD STREAMS x 8000", false],
    ["XREAD STREAMS x x 0 8290", false],
    ["ZRANGE z 0 9", false],
    ["XRANGE x - + COUNT 1000", false],
    ["LRANGE l 0 8191", false],
    ["HGETALL l", false],
  ] as const) {
    assert.equal(apply(multi(line.split(" "), ["INCR", "n"]))[1], hasPaused, line);
  }
  const draining = multi(["RPUSH", "l", "last"], ["LRANGE", "l", "0", "-1"], ["DEL", "l"]);
  assert.deepEqual(apply(draining), [[8_301, [...numbers, "last"], 1], true]);
});

test("so is a MULTI that searches a long list often", async () => {
  const apply = await allWays();
  apply(["RPUSH", "l", ...items((i) => `${i % 4_000}`, 8_300)]);
  const search = ["LPOS", "l", "7", "COUNT", "0"];
  const found = [7, 4_007, 8_007];
  assert.deepEqual(apply(multi(search, ["INCR", "n"])), [[found, 1], false]);
  const searches = Array.from({ length: 40 }, () => search);
  assert.deepEqual(apply(multi(...searches, ["LPOP", "l"], ["LPOS", "l", "7", "RANK", "-1"])), [
    [...searches.map(() => found), "0", 8_006],
    true,
  ]);
});

test("so is each that delivers, claims or removes many entries of a stream", async () => {
  const apply = await allWays();
  const ids = items((i) => `${i + 1}-0`);
  for (const key of ["x", "y"]) {
    for (let from = 0; from < ids.length; from += 300) {
      apply(multi(...ids.slice(from, from + 300).map((id) => ["XADD", key, id, "field", id])));
    }
    apply(["XGROUP", "CREATE", key, "g", "0"]);
  }
  const read = (...words: string[]) => ["XREADGROUP", "GROUP", "g", "c", ...words];
  const countIds = (reply: unknown) => new Set(JSON.stringify(reply).match(/\d+-0/g)).size;
  for (const [words, count, hasPaused] of [
    [read("COUNT", "100", "STREAMS", "x", ">"), 100, false],
    [read("STREAMS", "x", "y", ">", ">"), 1_500, true],
    [read("STREAMS", "x", ">"), 0, false],
    [read("STREAMS", "x", "0"), 1_500, true],
    [read("STREAMS", "x", "x", "0", "0"), 1_500, false],
    [multi(read("STREAMS", "y", "0"), ["XLEN", "y"]), 1_500, true],
    [["XCLAIM", "x", "g", "d", "0", ...ids], 1_500, true],
    [["XAUTOCLAIM", "y", "g", "d", "0", "0", "COUNT", "1200"], 1_201, true],
  ] as const) {
    const [reply, paused] = apply(words);
    assert.deepEqual([countIds(reply), paused], [count, hasPaused], words.slice(0, 8).join(" "));
  }
  assert.deepEqual(apply(["XACK", "x", "g", ...ids]), [1_500, true]);
  assert.deepEqual(apply(["XGROUP", "DELCONSUMER", "y", "g", "d"]), [1_200, true]);
  assert.deepEqual(apply(["XDEL", "y", ...ids]), [1_500, true]);
});

test("so is a collection that comes whole or in parts, as from an HTTP PUT or a load", async () => {
  let storedAtOnce = 0;
  const apply = await allWays((used) => ({ storedAtOnce } = used));
  for (const [type, size, count, toJson] of [
    ["hash", "HLEN", 1_100, (names) => Object.fromEntries(names.map((name) => [name, "v"]))],
    ["list", "LLEN", 5_000, (names) => names],
    ["set", "SCARD", 1_100, (names) => names],
    ["zset", "ZCARD", 1_100, (names) => names.map((name, i) => [name, i % 101])],
    ["stream", "XLEN", 1_100, (names) => names.map((name) => [name, "field", "v"])],
  ] satisfies [CollectionType, string, number, (names: string[]) => unknown][]) {
    const fillPauses = (after: number) => {
      const json = JSON.stringify(toJson(items((i) => `1-${after + i}`, count)));
      const leaf = itemsFromJson(type, spanOf(utf8ToBytes(json)), false);
      return apply(["KV.FILL", "k", type, "ANY", "0", "900000", `${after}`, leaf])[1];
    };
    // It replaces the collection of the type before.
    assert.deepEqual([fillPauses(0), storedAtOnce], [true, 0], type);
    assert.equal(fillPauses(count), true, type);
    assert.deepEqual([apply([size, "k"])[0], apply(["PEXPIRETIME", "k"])[0]], [2 * count, 900_000], type);
  }
});

test("the pages of what a command replaces again and again go as fast as new ones come", async () => {
  let most = 0;
  const apply = await allWays((used) => (most = Math.max(most, used.storedAtOnce, used.droppedPages)));
  apply(["SADD", "s", ...items((i) => `${i}`.padEnd(100), 3_000)]);
  most = 0;
  for (let i = 0; i < 20; i += 1) apply(["SUNIONSTORE", "to", "s"]);
  assert.ok(most < 100, `${most} marks of dropped pages`);
});

test("a key has expired, or not, by the time of the entry", async () => {
  const apply = await allWays();
  apply(["SADD", "s", ...MEMBERS]);
  apply(["PEXPIREAT", "s", "3500"]);
  assert.deepEqual(apply(multi(["SADD", "t", ...MEMBERS], ["SADD", "s", ...MEMBERS])), [[1_500, 0], true]);
  assert.deepEqual(apply(["SADD", "s", ...MEMBERS]), [1_500, true]);
});

test("a transaction within the partition is precomputed, whatever becomes of it", async () => {
  const apply = await allWays();
  apply(["ZADD", "z", ...scored(7)]);
  apply(["SET", "text", "as it was"]);
  const replacing = multi(
    ["GET", "text"],
    ["ZRANGE", "z", "0", "0"],
    ["RENAME", "z", "old"],
    ["ZADD", "z", ...scored(11)],
    ["EXPIRE", "z", "60"],
    ["DEL", "old"],
  );
  assert.deepEqual(apply(replacing), [["as it was", ["member 0"], "OK", 1_500, 1, 1], true]);
  const watched = new Map([["z", { version: 1 }]]);
  assert.deepEqual(apply(transactionWords([["SADD", "s", ...MEMBERS]], watched)), [null, false]);
  const withError = apply(multi(["SADD", "z", ...MEMBERS], ["SADD", "s", ...MEMBERS]));
  assert.match(String(withError), /wrong kind of value,1500,true$/);
  const growing = Array.from({ length: 70 }, () => ["SETRANGE", "text", "999999", "x"]);
  // Too long for the log, had a node bundled it.
  const [, ...tooMuch] = multi(["SADD", "t", ...MEMBERS], ...growing);
  assert.match(String(apply(["TRANSACT", ...tooMuch])[0]), /more than 64 MiB/);
});

test("so is one that goes through a large document again and again, a stored one or its own", async () => {
  const apply = await allWays();
  const document = JSON.stringify({ text: "x".repeat(300_000), n: 1 });
  const edits = Array.from({ length: 10 }, () => ["JSON.NUMINCRBY", "doc", "$.n", "0"]);
  const queries = Array.from({ length: 10 }, () => ["QUERY", "doc.n"]);
  const ones = queries.map(() => "1");
  assert.deepEqual(apply(multi(["JSON.SET", "doc", "$", document], ...queries)), [["OK", ...ones], true]);
  assert.deepEqual(apply(multi(...queries)), [ones, true]);
  assert.deepEqual(apply(multi(...edits)), [edits.map(() => "[1]"), true]);
  assert.deepEqual(apply(multi(["JSON.SET", "doc", "$", '{"n":1}'])), [["OK"], false]);
  assert.deepEqual(apply(multi(["JSON.SET", "other", "$", document], ...queries)), [["OK", ...ones], false]);
  assert.deepEqual(apply(multi(["RENAME", "other", "doc"], ...queries)), [["OK", ...ones], true]);
  const kept = [
    ["JSON.SET", "doc", "$", document],
    ["COPY", "none", "doc"],
  ];
  apply(multi(["DEL", "doc"]));
  assert.deepEqual(apply(multi(...kept, ...queries)), [["OK", 0, ...ones], true]);
});

test("a transaction that reads more than 16 MiB is carried out at once", async () => {
  const apply = await allWays();
  const keys = items((i) => `large ${i}`, 17);
  apply(multi(...keys.map((key) => ["SETRANGE", key, "999999", "x"])));
  assert.deepEqual(apply(multi(["DEL", ...keys], ["SADD", "s", ...MEMBERS])), [[17, 1_500], false]);
});

test("one that reads as much in small values is not", async () => {
  const apply = await allWays();
  const keys = items((i) => `s${i}`, 4_300);
  for (let from = 0; from < keys.length; from += 2_150) {
    apply(["MSET", ...keys.slice(from, from + 2_150).flatMap((key) => [key, "v".repeat(4_000)])]);
  }
  assert.deepEqual(apply(multi(["DEL", ...keys], ["SADD", "s", ...MEMBERS])), [[4_300, 1_500], true]);
});

test("a transaction that would write too much is refused without being run again", async (t) => {
  const machine = await newMachine();
  const apply = (sequence: number, words: Words) => {
    const entry = commandEntry(sequence, batchOf({ session: 1, sequence, commands: [words] }));
    const precomputation = machine.precompute(entry);
    const precomputed = precomputation && atOnce(precomputation);
    const peeks = t.mock.method(machine.view.pages, "peek").mock;
    return [plain(machine.apply(entry, undefined, precomputed).replies[0]), peeks.callCount()];
  };
  apply(1, ["RPUSH", "l", ...items(() => "e".repeat(1_000_000), 40)]);
  const refused = apply(2, multi(["COPY", "l", "a"], ["COPY", "l", "b"], ["COPY", "l", "c"]));
  assert.match(String(refused), /more than 64 MiB at once,0$/);
});

test("a malformed transaction is answered with an error", async () => {
  const apply = await allWays();
  assert.match(String(apply(["TRANSACT", "\0\u00ff"])[0]), /malformed/);
});

test("nothing is stored ahead for a session that is forgotten", async (t) => {
  const machine = await newMachine();
  t.mock.getter(Sessions.prototype, "originsForgotten", () => 100);
  const entry = (acked: number) =>
    commandEntry(1, batchOf({ session: 1, sequence: 1, acked, commands: [["SADD", "s", ...MEMBERS]] }));
  assert.equal(machine.precompute(entry(100)), undefined);
  assert.notEqual(machine.precompute(entry(101)), undefined);
});
