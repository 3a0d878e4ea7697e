/** A store that is not in the page cache is read without page faults, for each of which Linux reads much (docs/adr/0053). */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { groupId } from "../../src/core/ids.js";
import { listOf } from "../../src/core/lists.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import { DataFile } from "../../src/platform/lmdb/preload/data-file.js";
import { PreloadThreads } from "../../src/platform/lmdb/preload/preload-threads.js";
import { Reader } from "../../src/platform/lmdb/reader.js";
import { ChunkReader } from "../../src/storage/snapshot-chunk.js";
import { appliedState, storedValue } from "../support/engine-model.js";
import { LogRecorder } from "../support/log-recorder.js";
import { dropFromPageCache } from "../support/page-cache.js";
import { makeTempDir } from "../support/temp-dir.js";

const group = groupId(1);
const KEYS = listOf(40_000, (i) => String(100_000 + i));
const SOME = KEYS.filter((_, i) => i % 400 === 200).toReversed();
const VALUE = storedValue("v".repeat(1_000));
/** Without exact reads, most of the 100 keys have one. */
const FAULTS_MAX = 10;

async function costOf(work: () => unknown): Promise<{ faults: number; megabytes: number }> {
  const before = process.resourceUsage();
  await work();
  const { majorPageFault, fsRead } = process.resourceUsage();
  return { faults: majorPageFault - before.majorPageFault, megabytes: (fsRead - before.fsRead) / 2_048 };
}

async function readsFromDisk(): Promise<boolean> {
  const file = join(makeTempDir({ after }), "file");
  writeFileSync(file, Buffer.alloc(2 ** 20, 1), { flush: true });
  return (
    process.platform === "linux" &&
    dropFromPageCache(file) &&
    (await costOf(() => readFileSync(file))).megabytes >= 1
  );
}

const skip = (await readsFromDisk()) ? false : "temporary files cannot be dropped from the page cache";

async function open(path: string, roomBytes: number) {
  const engine = await openLmdbEngine({
    path,
    clock: systemClock(),
    logger: new LogRecorder(),
    cache: { fileBytesMin: 0, roomBytes },
  });
  const store = await engine.openGroup(group);
  store.onCheckpoint(() => appliedState(store.durableIndex() + 1));
  return { engine, store };
}

/** `streams`: leaves that follow each other lie in so many parts of the file. */
async function openCold(t: TestContext, roomBytes = 0, streams = 1) {
  const path = makeTempDir(t);
  const filled = await open(path, roomBytes);
  for (const key of KEYS) filled.store.put("data", key, VALUE);
  await filled.engine.checkpoint();
  const held = [];
  for (let stream = 1; stream < streams; stream += 1) {
    for (let i = 3 * stream; i < KEYS.length; i += 3 * streams)
      filled.store.put("data", KEYS[i], storedValue("w".repeat(1_000)));
    // Else the next would go where these have been.
    held.push(await filled.store.snapshot());
  }
  for (const snapshot of held) snapshot.release();
  await filled.engine.close();
  assert(dropFromPageCache(join(path, "data.mdb")));
  const { engine, store } = await open(path, roomBytes);
  t.after(() => engine.close());
  const preload = (keys: readonly string[], isHeadEnough = false) =>
    new Promise<"at once" | "later">((resolve) => {
      const asked = keys.map((key) => ({ group, key, isHeadEnough }));
      if (engine.preloader?.preload(asked, {}, () => resolve("later")).isDone === true) resolve("at once");
    });
  return { engine, store, preload };
}

for (const lookUp of ["get", "has"] as const) {
  test(`beyond memory, \`${lookUp}\` reads the pages of its key`, { skip }, async (t) => {
    const { store } = await openCold(t);
    const cost = await costOf(() => SOME.forEach((key) => assert(store[lookUp]("data", key))));
    assert(cost.faults < FAULTS_MAX && cost.megabytes < 8, JSON.stringify(cost));
  });
}

test("so does a checkpoint", { skip }, async (t) => {
  const { engine, store } = await openCold(t);
  await engine.checkpoint();
  for (const key of SOME) store.put("data", key, VALUE);
  const cost = await costOf(() => engine.checkpoint());
  assert(cost.faults < FAULTS_MAX && cost.megabytes < 8, JSON.stringify(cost));
});

test("and one that empties leaves, for which LMDB looks at their neighbours", { skip }, async (t) => {
  const { engine, store } = await openCold(t);
  await engine.checkpoint();
  for (const key of SOME) for (let i = 0; i < 3; i += 1) store.delete("data", String(Number(key) + i));
  const cost = await costOf(() => engine.checkpoint());
  assert(cost.faults < FAULTS_MAX && cost.megabytes < 8, JSON.stringify(cost));
});

test("and one that deletes a long row of keys, whose first leaf takes from the next again and again", {
  skip,
}, async (t) => {
  const { engine, store } = await openCold(t, 0, 40);
  await engine.checkpoint();
  for (const key of KEYS.slice(5_000, 7_000)) store.delete("data", key);
  const cost = await costOf(() => engine.checkpoint());
  assert(cost.faults < FAULTS_MAX, JSON.stringify(cost));
});

test("a thread reads a snapshot ahead, as of its own commit", { skip }, async (t) => {
  const { engine, store } = await openCold(t);
  const snapshot = await store.snapshot();
  for (const key of KEYS) store.delete("data", key);
  await engine.checkpoint();
  const readsHere = t.mock.method(DataFile.prototype, "read").mock;
  const jobs = t.mock.method(PreloadThreads.prototype, "run").mock;
  const keys: string[] = [];
  for (let chunk = await snapshot.next(2 ** 20); chunk !== undefined; chunk = await snapshot.next(2 ** 20)) {
    for (const reader = new ChunkReader(chunk); reader.advance(); ) keys.push(reader.key);
  }
  snapshot.release();
  assert.deepEqual(keys, KEYS);
  assert.equal(readsHere.callCount(), 0);
  assert(jobs.callCount() > 150 && jobs.callCount() < 400, `${jobs.callCount()} jobs`);
});

test("the pages of collections are preloaded from their own table, and only for groups on disk", {
  skip,
}, async (t) => {
  const { engine, store } = await openCold(t);
  const page = { group, table: "meta", key: KEYS[0] } as const;
  store.put("meta", page.key, VALUE);
  assert.deepEqual(
    [engine.preloader?.lacks(page), engine.preloader?.lacks({ group, key: page.key })],
    [false, true],
  );
  assert.deepEqual([engine.preloader?.holds(group), engine.preloader?.holds(groupId(2))], [true, false]);
});

test("a range reads ahead along the tree", { skip }, async (t) => {
  const { store } = await openCold(t);
  const countFrom = (start: string) =>
    [...store.range("data", { start, end: String(Number(start) + 30) })].length;
  const cost = await costOf(() => SOME.forEach((start) => assert.equal(countFrom(start), 30)));
  assert(cost.faults < FAULTS_MAX, JSON.stringify(cost));
});

test("keys that were preloaded are found without the disk, and those at hand need no thread", {
  skip,
}, async (t) => {
  const { store, preload } = await openCold(t, Number.POSITIVE_INFINITY);
  assert.equal(await preload(SOME), "later");
  const cost = await costOf(() => SOME.forEach((key) => assert(store.has("data", key))));
  assert(cost.faults < FAULTS_MAX, JSON.stringify(cost));
  store.put("data", "written", VALUE);
  assert.equal(await preload(["written"]), "at once");
});

test("beyond memory, the event loop does not walk to them again", { skip }, async (t) => {
  const { store, preload } = await openCold(t);
  t.mock.method(performance, "now", () => 0);
  await preload(SOME);
  const readsHere = t.mock.method(DataFile.prototype, "read").mock;
  for (const key of SOME) assert(store.has("data", key));
  assert.equal(readsHere.callCount(), 0);
});

test("a thread ends after a minute without work", { skip }, async (t) => {
  const { preload } = await openCold(t);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const posts = t.mock.method(Worker.prototype, "postMessage").mock;
  await preload([KEYS[0]]);
  t.mock.timers.tick(60_000);
  t.mock.timers.reset();
  const exit = once(posts.calls[0].this as Worker, "exit", { signal: AbortSignal.timeout(30_000) });
  assert.deepEqual(await exit, [0]);
});

test("writes to a cold store leave no lookups to the next count", { skip }, async (t) => {
  const { store, preload } = await openCold(t);
  await preload(SOME);
  for (const key of [...SOME, "new"]) store.put("data", key, VALUE);
  const lookups = t.mock.method(Reader.prototype, "has").mock;
  assert.equal(store.count("data"), KEYS.length + 1);
  assert.equal(lookups.callCount(), 0);
});

test("a large value whose head is known is not read to be replaced", { skip }, async (t) => {
  const { engine, store, preload } = await openCold(t);
  // The second checkpoint takes the first out of the read cache.
  for (const key of ["large", "other"]) {
    store.put("data", key, storedValue("v".repeat(100_000)));
    await engine.checkpoint();
  }
  assert.deepEqual([await preload(["large"], true), await preload(["large"])], ["at once", "later"]);
  const lookups = t.mock.method(Reader.prototype, "has").mock;
  store.put("data", "large", VALUE);
  assert.deepEqual([store.count("data"), lookups.callCount()], [KEYS.length + 2, 0]);
});
