/** Large collections in a split: sent tree by tree, and as edits when they change. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { plain } from "../../../../../sim/cluster/client.js";
import { SeededRandom } from "../../../../../sim/world/random.js";
import { partAt } from "../../../../../src/collections/parts.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { term } from "../../../../../src/core/ids.js";
import { isCollection } from "../../../../../src/core/value-types.js";
import { readOf, type Words } from "../../partition/partition-fixture.js";
import { keysApart } from "../../scenario.js";
import { Copying, everything, pushToAll } from "./copying.js";

/** By key: what adds item `i` to it, or changes that. */
const ADDING: Readonly<Record<string, (i: number, value: number) => Words>> = {
  hash: (i, value) => ["HSET", "hash", `field ${i}`.padEnd(60), `${value}`],
  list: (i) => ["RPUSH", "list", `${i}`.padEnd(60)],
  set: (i) => ["SADD", "set", `${i}`.padEnd(60)],
  zset: (i, value) => ["ZADD", "zset", `${value}`, `${i}`.padEnd(60)],
  stream: (i) => ["XADD", "stream", "*", "field", `${i}`.padEnd(60)],
};
const ITEMS = 2_000;

async function withEachType(): Promise<Copying> {
  const copying = await Copying.start();
  for (const adding of Object.values(ADDING)) {
    const commands = Array.from({ length: ITEMS }, (_, i) => adding(i, i));
    copying.writeAll(copying.source, commands);
  }
  copying.write(copying.source, "XGROUP", "CREATE", "stream", "group", "0");
  return copying;
}

function changeAtRandom(copying: Copying, random: SeededRandom): void {
  const i = random.below(ITEMS + 500);
  const member = `${i}`.padEnd(60);
  const rare: Words[] = [
    ["LTRIM", "list", "100", "-100"],
    ["ZREMRANGEBYRANK", "zset", "50", "200"],
    ["XTRIM", "stream", "MAXLEN", "1500"],
    ["PEXPIREAT", random.pick(Object.keys(ADDING)), `${10_000_000 + i}`],
    ["COPY", "list", "other", "REPLACE"],
    ["RENAME", "other", "list"],
    ["SUNIONSTORE", "set", "set"],
  ];
  const words = random.pick<Words>([
    ...Object.values(ADDING).map((adding) => adding(i, random.below(ITEMS))),
    ["HDEL", "hash", `field ${i}`.padEnd(60)],
    ["LPOP", "list"],
    ["LSET", "list", `${i}`, "set"],
    ["LINSERT", "list", "BEFORE", member, "inserted"],
    ["SREM", "set", member],
    ["ZREM", "zset", member],
    ["XREADGROUP", "GROUP", "group", `consumer ${i % 3}`, "COUNT", "2", "STREAMS", "stream", ">"],
    random.chance(0.1) ? random.pick(rare) : ["LPUSH", "list", "first"],
  ]);
  copying.write(copying.source, ...words);
}

function assertSameCollections(copying: Copying, message: string): void {
  for (const key of copying.source.view.storedKeys(undefined)) {
    const [was, is] = [copying.source, copying.targetOf(key)].map((machine) => {
      const entry = machine.view.peek(key)!;
      assert(isCollection(entry.type));
      const { bytes, start, end } = partAt(entry.type, entry, machine.view.pages, 0, 1e9).leaf;
      // A sorted set has its scores in a second tree, too.
      const { spec, args } = readOf(
        "ZMSCORE",
        key,
        ...Array.from({ length: ITEMS }, (_, i) => `${i}`.padEnd(60)),
      );
      const scores = entry.type === "zset" ? plain(machine.read(spec, args, 0)) : undefined;
      return [entry.version, entry.expiresAtMs, bytes.latin1Slice(start, end), scores];
    });
    assert(isDeepStrictEqual(is, was), `${message}: ${key} differs`);
  }
}

test("while clients wait for the new partitions, only what has changed in large collections is sent", async () => {
  const copying = await withEachType();
  await copying.copy();
  for (const adding of Object.values(ADDING)) copying.write(copying.source, ...adding(ITEMS, 7));
  copying.putBytes.splice(0, copying.putBytes.length, []);
  copying.isTakenOver = true;
  await copying.copy();
  const sentBytes = copying.putBytes.flat().reduce((sum, bytes) => sum + bytes);
  assert(sentBytes < 3_000, `${sentBytes} bytes for five new items`);
  assertSameCollections(copying, "in the end");
});

test("collections of each type arrive as they are, however they change, and whichever step fails", async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new SeededRandom(seed);
    const copying = await withEachType();
    let steps = 0;
    copying.beforeStep = (name) => {
      steps += 1;
      for (let left = random.pick([1, 10, 100]); left > 0; left -= 1) changeAtRandom(copying, random);
      if (random.chance(0.03)) copying.term = term(copying.term + 1);
      if (steps > 30) copying.isTakenOver = true;
      if (name === "SPLIT.EDIT" && random.chance(0.1)) throw new MinikeyError("NOT_READY", "no leader");
    };
    while (copying.targets.some(({ split }) => split.target !== undefined)) {
      await copying.copy();
      copying.beforeStep("the next look");
    }
    assertSameCollections(copying, `seed ${seed}`);
  }
});

test("a collection that a leader has left half edited is replaced by the next one", async () => {
  const copying = await withEachType();
  await copying.copy();
  for (let i = 0; i < 900; i += 1) copying.write(copying.source, ...ADDING.hash(2 * i, -1));
  copying.beforeStep = (name) => {
    if (name === "SPLIT.EDIT") copying.term = term(2);
  };
  await copying.copy();
  assert.throws(() => assertSameCollections(copying, "after one part"));
  copying.isTakenOver = true;
  await copying.copy();
  assertSameCollections(copying, "in the end");
});

test("each page of a large sorted set is written about once in the new partition, also under two leaders", async () => {
  const copying = await Copying.start();
  const members = Array.from({ length: 10 * ITEMS }, (_, i) => [`${i}`, `${i}`.padEnd(60)]);
  copying.writeAll(copying.source, [["ZADD", "zset", ...members.flat()]]);
  copying.beforeStep = () => {
    if (copying.putBytes[0].length === 8) copying.term = term(2);
  };
  await copying.copy();
  await copying.copy();
  assertSameCollections(copying, "in the end");
  const { made } = copying.targetOf("zset").view.pages;
  assert(made < 4_000, `${made} pages for 2.8 MB`);
});

test("a step that fails in one new partition does not bring a deleted key back to another", async () => {
  const copying = await Copying.start();
  await copying.copy();
  const [failing, slow] = keysApart(3, 2);
  const [long, deleted] = [`{${slow}}long`, `{${slow}}deleted`];
  pushToAll(copying, [failing, long, long, long, long, long, deleted]);
  let failure: MinikeyError | undefined = new MinikeyError("NOT_READY", "no leader");
  // Each log takes its steps in the order in which they were sent.
  let queue = Promise.resolve();
  copying.travel = async (group) => {
    const machine = copying.machines.get(group);
    if (machine === copying.targetOf(failing) && failure !== undefined) {
      const error = failure;
      failure = undefined;
      copying.write(copying.source, "DEL", deleted);
      throw error;
    }
    if (machine !== copying.targetOf(slow)) return;
    queue = queue.then(async () => await new Promise(setImmediate));
    await queue;
  };
  await copying.copy();
  for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
  copying.isTakenOver = true;
  await copying.copy();
  assert.deepEqual(
    everything(copying.targets).map(({ key }) => key),
    [failing, long],
  );
});

test("a new partition that has to open in the middle of a sorted set finds each member that it lists", async () => {
  for (const parts of [1, 4]) {
    const copying = await Copying.start();
    const members = Array.from({ length: 5 * ITEMS }, (_, i) => [`${i}`, `${i}`.padEnd(60)]);
    copying.writeAll(copying.source, [["ZADD", "zset", ...members.flat()]]);
    copying.beforeStep = () => {
      if (copying.putBytes[0].length === parts - 1 && copying.source.split.source) copying.term = term(2);
    };
    await copying.copy();
    const target = copying.targetOf("zset");
    copying.write(target, "SPLIT.OPEN");
    const read = (...words: string[]) => {
      const { spec, args } = readOf(...words);
      return plain(target.read(spec, args, 0));
    };
    const listed = read("ZRANGE", "zset", "0", "-1") as string[];
    assert(listed.length > 0);
    const scores = read("ZMSCORE", "zset", ...listed) as unknown[];
    assert.equal(scores.filter((score) => score === null).length, 0, `without scores after ${parts} parts`);
    assert.deepEqual(copying.write(target, "ZADD", "zset", "-1", listed[0]).replies, [0]);
  }
});
