/** Large values on disk: what does not need them leaves them there, and a checkpoint does not copy them all in one turn. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { ScanBudget, TOMBSTONES_MAX } from "../../src/commands/listing/scan-budget.js";
import { runCommand } from "../../src/commands/run.js";
import { COMMANDS } from "../../src/commands/table.js";
import { makeArgs } from "../../src/commands/types.js";
import { allocBytes, EMPTY_BYTES } from "../../src/core/bytes.js";
import { groupId, logIndex, term } from "../../src/core/ids.js";
import { listOf } from "../../src/core/lists.js";
import { DUE_KEYS_MAX } from "../../src/node/partition/live-keys.js";
import { StoreView } from "../../src/node/partition/store-view.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import { HEADS_MAX, LARGE_BYTES_MIN, LargeHeads } from "../../src/platform/lmdb/large-heads.js";
import type { WriterMessage } from "../../src/platform/lmdb/messages.js";
import { Reader, TreeCursor } from "../../src/platform/lmdb/reader.js";
import { TURN_COPIED_BYTES } from "../../src/platform/lmdb/writer.js";
import { LogRecorder } from "../support/log-recorder.js";
import { makeTempDir } from "../support/temp-dir.js";

const MIB = 1024 * 1024;
const KEYS = listOf(12, (i) => `key:${10 + i}`);

async function open(t: TestContext) {
  const engine = await openLmdbEngine({
    path: makeTempDir(t),
    clock: systemClock(),
    logger: new LogRecorder(),
  });
  t.after(() => engine.close());
  const store = await engine.openGroup(groupId(0));
  store.onCheckpoint(() => ({ index: logIndex(1), term: term(1), state: EMPTY_BYTES }));
  const view = new StoreView(store, MIB);
  const set = (key: string, sizeBytes: number, fill: number, expiresAtMs = 0) =>
    view.set(key, "string", allocBytes(sizeBytes).fill(fill), 0, sizeBytes, expiresAtMs);
  return { engine, store, view, set };
}

test("keys are listed without a look at their values, though they have a time to live", async (t) => {
  const { engine, view, set } = await open(t);
  for (const key of KEYS) set(key, 50_000, 1, 1_000);
  await engine.checkpoint();
  const listed = t.mock.getter(TreeCursor.prototype, "value").mock;
  const sought = t.mock.method(Reader.prototype, "get").mock;
  assert.deepEqual([...view.keys({})], KEYS);
  assert.deepEqual(
    listed.calls.map(({ result }) => result?.end),
    KEYS.map(() => 0),
  );
  assert.equal(sought.callCount(), 0);
});

/** The last checkpoint's writes stay in memory until the next. */
async function leaveToDisk({ engine, set }: Awaited<ReturnType<typeof open>>): Promise<void> {
  await engine.checkpoint();
  set("other", 1, 1);
  await engine.checkpoint();
}

function countReads(t: TestContext): () => number {
  const mocks = [t.mock.method(Reader.prototype, "get"), t.mock.method(Reader.prototype, "has")];
  return () =>
    mocks
      .flatMap(({ mock }) => mock.calls.map((call) => call.arguments[1]))
      .filter((key) => KEYS.includes(key)).length;
}

for (const expiresAtMs of [0, 1_000]) {
  test(`saved values that expire at ${expiresAtMs} are not read to be found, deleted, replaced or purged`, async (t) => {
    const opened = await open(t);
    const { view, set } = opened;
    const run = (...words: string[]) =>
      runCommand(COMMANDS.byName(words[0]) ?? assert.fail(), view, makeArgs(words));
    for (const key of KEYS) set(key, 50_000, 1, expiresAtMs);
    await leaveToDisk(opened);
    const reads = countReads(t);
    assert.deepEqual(
      [run("EXISTS", ...KEYS), run("SETNX", KEYS[0], "v"), run("DEL", KEYS[1], KEYS[2])],
      [12, 0, 2],
    );
    assert.equal(view.count(), 11);
    run("SET", KEYS[3], "v", "PX", "5000");
    view.nowMs = 1_000;
    const due = view.dueKeys(view.nowMs, 100);
    assert.deepEqual(due, expiresAtMs === 0 ? [] : [KEYS[0], ...KEYS.slice(4)]);
    assert.ok(due.every((key) => view.purge(key)));
    assert.equal(reads(), 0);
  });
}

test("after a start, a large value is read once for its head", async (t) => {
  const { engine, store, set } = await open(t);
  for (const key of KEYS) set(key, 50_000, 1, 1_000);
  await engine.checkpoint();
  await store.close();
  const view = new StoreView(await engine.openGroup(groupId(0)), MIB);
  const reads = countReads(t);
  assert.ok([...KEYS, ...KEYS].every((key) => view.has(key)));
  assert.equal(reads(), KEYS.length);
});

test("no head outlives its value: not a delete, a small value, a flush or a snapshot", async (t) => {
  const opened = await open(t);
  const { store, view, set } = opened;
  const changes = [
    () => view.delete("k"),
    () => set("k", 1, 1, 5),
    () => view.clear(),
    () => store.beginInstall().commit({ index: logIndex(1), term: term(1), state: EMPTY_BYTES }),
  ];
  view.nowMs = 10;
  for (const change of changes) {
    set("k", 50_000, 1, 1_000);
    await leaveToDisk(opened);
    await Promise.resolve(change());
    await leaveToDisk(opened);
    assert.equal(view.has("k"), false, String(change));
  }
});

test("a table keeps so many heads, and another for each that goes", () => {
  const heads = new LargeHeads();
  const value = { bytes: allocBytes(LARGE_BYTES_MIN), start: 0, end: LARGE_BYTES_MIN };
  heads.learn("small", { ...value, start: 1 });
  for (let i = 0; i <= HEADS_MAX; i += 1) heads.learn(`${i}`, value);
  heads.onWrite("0", 0);
  heads.learn("next", value);
  assert.deepEqual(
    ["small", "0", "1", `${HEADS_MAX}`, "next"].filter((key) => heads.has(key)),
    ["1", "next"],
  );
});

test("a checkpoint hands the newest large values to its thread, a few in a turn, while writes go on", async (t) => {
  const { engine, store, set } = await open(t);
  for (const key of [...KEYS, "small"]) set(key, MIB, 2);
  set("small", 10, 3);
  const posted = t.mock.method(Worker.prototype, "postMessage").mock;
  const takeBlocks = () => {
    const messages = posted.calls.map((call) => call.arguments[0] as WriterMessage);
    posted.resetCalls();
    return messages.flatMap((message) => (message.kind === "blocks" ? message.blocks : []));
  };
  const saving = engine.checkpoint().then(() => "saved");
  const largeByTurn: number[] = [];
  while ((await Promise.race([saving, nextTurn()])) !== "saved") {
    largeByTurn.push(takeBlocks().filter(({ length }) => length > MIB).length);
    set(KEYS[11], 10, 4);
  }
  assert.equal(
    largeByTurn.reduce((a, b) => a + b),
    KEYS.length,
  );
  assert.ok(largeByTurn.every((count) => count * MIB <= 2 * TURN_COPIED_BYTES));
  await store.close();
  const saved = await engine.openGroup(groupId(0));
  assert.equal(saved.count("data"), KEYS.length + 1);
  const lastBytes = Array.from(saved.range("data"), ([key, { bytes, end }]) => [key, bytes[end - 1]]);
  assert.deepEqual(lastBytes, [...KEYS.map((key) => [key, 2]), ["small", 3]]);
});

test("a large value that is written again and again takes its memory once, and readers keep what they saw", async (t) => {
  const { engine, store, view, set } = await open(t);
  const lastByte = (entry = view.get("k")) => entry?.bytes[entry.end - 1];
  set("k", 1, 1);
  await engine.checkpoint();
  set("k", MIB / 2, 1);
  const first = view.get("k");
  for (let i = 2; i <= 20; i += 1) {
    if (i % 5 === 0) view.delete("k");
    set("k", i % 2 === 0 ? MIB : MIB / 2, i);
    assert.deepEqual([lastByte(), [...view.keys({})], store.count("data")], [i, ["k"], 1]);
  }
  assert.equal(lastByte(first), 1);
  assert.ok(engine.unsavedBytes() < 1.1 * MIB);
  set("later", 1, 1);
  assert.deepEqual([...view.keys({})], ["k", "later"]);
  await engine.checkpoint();
  await store.close();
  assert.equal(lastByte(new StoreView(await engine.openGroup(groupId(0)), MIB).get("k")), 20);
});

for (const dueCount of [1, DUE_KEYS_MAX, DUE_KEYS_MAX + 2, 2 * TOMBSTONES_MAX + 1]) {
  test(`a listing leaves out ${dueCount} keys whose time has come, so many a page`, async (t) => {
    const { engine, view, set } = await open(t);
    for (let i = 0; i < dueCount; i += 1) set(`due:${i}`, 1, 1, 100);
    for (const key of KEYS) set(key, 1, 1, 101);
    await engine.checkpoint();
    view.nowMs = 99;
    assert.equal([...view.keys({})].length, dueCount + KEYS.length);
    view.nowMs = 100;
    const pages: string[][] = [];
    for (let after: string | undefined = ""; after !== undefined; ) {
      const budget: ScanBudget = new ScanBudget();
      pages.push([...view.keys({ after, budget })]);
      after = budget.spentAt;
    }
    assert.deepEqual([pages.flat(), pages.length], [KEYS, Math.ceil(dueCount / TOMBSTONES_MAX)]);
    set(KEYS[0], 1, 1, 50);
    set("due:0", 1, 1);
    assert.deepEqual([...view.keys({})], ["due:0", ...KEYS.slice(1)]);
  });
}
