/** Large collections that are changed on a draft, and then in their partition: page by page. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ByteReader } from "../../../../src/codec/byte-reader.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { childPages, rootsOf } from "../../../../src/collections/record.js";
import { runCommand } from "../../../../src/commands/run.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { Draft } from "../../../../src/commands/transactions/draft.js";
import { StagedView } from "../../../../src/commands/transactions/staged-view.js";
import type { KeyValueView } from "../../../../src/commands/types.js";
import { copyBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { Sessions } from "../../../../src/node/partition/sessions.js";
import { EncodedWrites, encodeWrites } from "../../../../src/node/partition/staged-writes.js";
import { StoreView } from "../../../../src/node/partition/store-view.js";
import { argsOf, plain } from "../../../support/commands.js";
import { newStore } from "../../node/partition/partition-fixture.js";

type Words = readonly string[];

function run(view: KeyValueView, words: Words): unknown {
  const args = argsOf(...words);
  return plain(runCommand(COMMANDS.byName(words[0])!, view, args));
}

const item = (i: number): string => `item ${i}`.padEnd(40, ".");
const items = (from: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => item(from + i));
const scored = (members: readonly string[]): string[] =>
  members.flatMap((member, i) => [`${i % 97}`, member]);

/** A partition with a list, a set and a sorted set of so many items. */
async function partitionOf(count: number) {
  const store = await newStore();
  const view = new StoreView(store, 8 * 1024 * 1024);
  const all = items(0, count);
  for (const words of [
    ["RPUSH", "l", ...all],
    ["SADD", "s", ...all],
    ["ZADD", "z", ...scored(all)],
  ])
    run(view, words);
  return { store, view };
}

/** Each transaction on a staged view of its own, and all on one draft, whose writes then go through their form in the log. */
function commit(view: StoreView, transactions: readonly (readonly Words[])[]) {
  const cost = { readPages: 0, writtenBytes: 0 };
  const draft = new Draft({
    entry(key) {
      const entry = view.get(key);
      return (
        entry && {
          ...entry,
          bytes: copyBytes(entry.bytes, entry.start, entry.end),
          start: 0,
          end: entry.end - entry.start,
        }
      );
    },
    page(_key, page) {
      cost.readPages += 1;
      return view.pages.read(page);
    },
  });
  const keys = new Set<string>();
  const replies = transactions.flatMap((commands) => {
    const staged = new StagedView(view, draft);
    const own = commands.map((words) => run(staged, words));
    staged.apply();
    for (const key of staged.touchedKeys) keys.add(key);
    return own;
  });
  const writer = new ByteWriter();
  const writes = [...keys].flatMap((key) => draft.writesOf(key));
  encodeWrites(writes, writer);
  cost.writtenBytes = writer.length;
  EncodedWrites.read(new ByteReader(writer.toBytes(), "writes")).applyTo({ view, sessions: new Sessions() });
  return { replies, cost, writes };
}

/** How many pages the keys lead to. */
function pagesInUse(view: StoreView): number {
  const open = [...view.keys({})].flatMap((key) => {
    const entry = view.get(key)!;
    return entry.type === "string" ? [] : rootsOf(entry).flatMap(childPages);
  });
  for (const page of open) open.push(...childPages(view.pages.read(page)));
  return open.length;
}

const position = fc.integer({ min: -1_700, max: 1_700 }).map(String);
const some = fc
  .tuple(fc.nat(1_600), fc.integer({ min: 1, max: 120 }))
  .map(([from, count]) => items(from, count));
const list = fc.constantFrom("l", "l", "m");
const anyKey = fc.constantFrom("l", "m", "s", "z");
const anyCommand = fc.oneof<fc.Arbitrary<Words>[]>(
  fc.tuple(fc.constantFrom("LPUSH", "RPUSH"), list, some).map((words) => words.flat()),
  fc.tuple(fc.constantFrom("LPOP", "RPOP"), list, fc.nat(200).map(String)),
  fc.tuple(fc.constant("LTRIM"), list, position, position),
  fc.tuple(fc.constant("LSET"), list, position, fc.constant("set")),
  fc.tuple(fc.constant("RPOPLPUSH"), list, list),
  fc.tuple(fc.constantFrom("SADD", "SREM"), fc.constant("s"), some).map((words) => words.flat()),
  some.map((members) => ["ZADD", "z"].concat(scored(members))),
  some.map((members) => ["ZREM", "z"].concat(members)),
  fc.tuple(fc.constant("ZREMRANGEBYRANK"), fc.constant("z"), position, position),
  fc.oneof(
    fc.tuple(fc.constant("PEXPIREAT"), anyKey, fc.constant("5000")),
    fc.tuple(fc.constant("DEL"), anyKey),
    fc.tuple(fc.constant("SET"), anyKey, fc.constant("text")),
    fc.tuple(fc.constant("RENAME"), list, list),
    fc.constant(["SUNIONSTORE", "s", "s"]),
  ),
);

test("a partition comes to the same by a draft's writes as by the commands, and keeps no page too many", async () => {
  const transactions = fc.array(fc.array(anyCommand, { maxLength: 3 }), { maxLength: 3 });
  const property = fc.asyncProperty(
    fc.array(transactions, { minLength: 1, maxLength: 3 }),
    async (rounds) => {
      const [direct, drafted] = [await partitionOf(1_600), await partitionOf(1_600)];
      for (const round of rounds) {
        const expected = round.flat().map((words) => run(direct.view, words));
        assert.deepEqual(commit(drafted.view, round).replies, expected);
      }
      for (const words of [
        ...["l", "m"].map((key) => ["LRANGE", key, "0", "-1"]),
        ...["l", "m", "s", "z"].map((key) => ["PTTL", key]),
        ["SMISMEMBER", "s", ...items(0, 1_720)],
        ["ZRANGE", "z", "0", "-1", "WITHSCORES"],
        ["ZMSCORE", "z", ...items(0, 1_720)],
      ]) {
        assert.deepEqual(run(drafted.view, words), run(direct.view, words), words[0]);
      }
      for (let i = 0; i < 8; i += 1) drafted.view.pages.sweep(10_000);
      assert.equal(drafted.store.count("meta"), pagesInUse(drafted.view));
    },
  );
  await fc.assert(property, { numRuns: 15 });
});

test("a few commands read and write a few pages, however large the collections are", async () => {
  const { view } = await partitionOf(20_000);
  const { cost } = commit(view, [
    [
      ["RPOPLPUSH", "l", "m"],
      ["ZADD", "z", "5", "new"],
      ["SREM", "s", item(7)],
    ],
    [
      ["LTRIM", "l", "10000", "-1"],
      ["PEXPIREAT", "z", "5000"],
    ],
  ]);
  assert.ok(cost.readPages < 20 && cost.writtenBytes < 20_000, JSON.stringify(cost));
});

test("a large collection that is new comes in its pages, and those of what was there go, read or not", async () => {
  const { store, view } = await partitionOf(2_000);
  run(view, ["PEXPIREAT", "l", "5"]);
  view.nowMs = 10;
  const { writes } = commit(view, [[["RPUSH", "l", ...items(0, 500)]], [["ZUNIONSTORE", "s", "1", "z"]]]);
  assert.deepEqual(
    writes.map(({ action, key }) => `${action} ${key}`),
    ["delete l", "patch l", "delete s", "patch s"],
  );
  assert.deepEqual([run(view, ["LLEN", "l"]), run(view, ["ZCARD", "s"])], [500, 2_000]);
  for (let i = 0; i < 8; i += 1) view.pages.sweep(10_000);
  assert.equal(store.count("meta"), pagesInUse(view));
});

test("a sorted set that loses most of its members reads only those that stay, and finds these", async () => {
  const [count, staying] = [20_000, 1_500];
  const { store, view } = await partitionOf(count);
  const before = run(view, ["ZRANGE", "z", "0", "-1"]) as string[];
  const scores = run(view, ["ZMSCORE", "z", ...before]) as unknown[];
  const { cost } = commit(view, [[["ZREMRANGEBYRANK", "z", "500", `${500 - staying - 1}`]]]);
  assert.ok(cost.readPages < staying / 10, `${cost.readPages} pages`);
  assert.deepEqual(
    run(view, ["ZMSCORE", "z", ...before]),
    scores.map((score, i) => (i >= 500 && i < 500 + count - staying ? null : score)),
  );
  for (let i = 0; i < 8; i += 1) view.pages.sweep(10_000);
  assert.equal(store.count("meta"), pagesInUse(view));
});

test("a sorted set with long members writes none of those that stay", async () => {
  const { view } = await partitionOf(1);
  const members = items(0, 4_000).map((member) => member.padEnd(1_200, "."));
  run(view, ["ZADD", "long", ...scored(members)]);
  const { replies, cost } = commit(view, [[["ZREMRANGEBYRANK", "long", "0", "1099"]]]);
  assert.deepEqual(replies, [1_100]);
  assert.ok(cost.writtenBytes < 200_000, `${cost.writtenBytes} bytes`);
});

test("a large sorted set that is stored from a range read backwards is in order, and finds its members", async () => {
  const { view } = await partitionOf(3_000);
  assert.equal(run(view, ["ZRANGESTORE", "copy", "z", "0", "-1", "REV"]), 3_000);
  for (const [name, ...rest] of [
    ["ZRANGE", "0", "-1", "WITHSCORES"],
    ["ZMSCORE", ...items(0, 3_001)],
  ]) {
    assert.deepEqual(run(view, [name, "copy", ...rest]), run(view, [name, "z", ...rest]));
  }
});

test("a collection moves to another key as a whole, and no more than may be written at once", async () => {
  const { view } = await partitionOf(1);
  for (let i = 0; i < 70; i += 1) run(view, ["RPUSH", "l", "x".repeat(1024 * 1024)]);
  const staged = new StagedView(
    view,
    new Draft({ entry: (key) => view.get(key), page: (_, page) => view.pages.read(page) }),
  );
  const reply = staged.run((own) => runCommand(COMMANDS.byName("RENAME")!, own, argsOf("RENAME", "l", "m")));
  assert.ok(reply instanceof MinikeyError);
  assert.match(reply.message, /more than 64 MiB at once/);
});

test("a small hash that is made on a draft keeps the order of its fields, as in Redis", async () => {
  const { view } = await partitionOf(1);
  const fields = ["name", "data", "opts", "timestamp", "delay", "priority"];
  commit(view, [fields.map((field) => ["HSET", "job", field, "x"])]);
  assert.deepEqual(run(view, ["HKEYS", "job"]), fields);
});
