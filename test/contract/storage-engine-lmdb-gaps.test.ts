/** Ranges of the disk engine over deleted keys that no checkpoint has saved yet. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ScanBudget, TOMBSTONES_MAX } from "../../src/commands/listing/scan-budget.js";
import { HybridClock } from "../../src/core/hybrid-clock.js";
import { groupId, replicaOf } from "../../src/core/ids.js";
import { EventualState } from "../../src/node/eventual/replicas/state.js";
import { EventualView } from "../../src/node/eventual/replicas/view.js";
import { StoreView } from "../../src/node/partition/store-view.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import type { LmdbGroupStore } from "../../src/platform/lmdb/group-store.js";
import type { RangeOptions } from "../../src/ports/storage-engine.js";
import { appliedState, ModelTable, storedValue } from "../support/engine-model.js";
import { LogRecorder } from "../support/log-recorder.js";
import { Seeded, testSeed } from "../support/seeded.js";
import { makeTempDir } from "../support/temp-dir.js";

const keyOf = (i: number): string => `${i}`.padStart(4, "0");

/** With so many saved keys, beside a model of it. */
async function newTable(t: TestContext, count: number) {
  const options = { path: makeTempDir(t), clock: systemClock(), logger: new LogRecorder() };
  const engine = await openLmdbEngine(options);
  t.after(() => engine.close());
  const store = (await engine.openGroup(groupId(1))) as LmdbGroupStore;
  let index = 0;
  store.onCheckpoint(() => appliedState((index += 1)));
  const model = new ModelTable();
  const put = (from: number, to = from + 1): void => {
    for (let i = from; i < to; i += 1) {
      store.put("data", keyOf(i), storedValue("v"));
      model.entries.set(keyOf(i), "v");
    }
  };
  const remove = (from: number, to: number): void => {
    for (let i = from; i < to; i += 1) {
      store.delete("data", keyOf(i));
      model.entries.delete(keyOf(i));
    }
  };
  /** Checks what the range gives. Returns how many keys it has looked at, in all levels. */
  const visitsOf = (range: RangeOptions = {}, why?: string): number => {
    const [table] = store.tables;
    const before = table.visits;
    assert.deepEqual(
      Array.from(store.range("data", range), ([key]) => key),
      model.range(range).map(([key]) => key),
      why,
    );
    return table.visits - before;
  };
  put(0, count);
  await engine.checkpoint();
  return { engine, store, put, remove, visitsOf };
}

test("a table whose keys are all deleted is gone through once", async (t) => {
  const { remove, visitsOf } = await newTable(t, 2_000);
  remove(0, 2_000);
  assert.equal(visitsOf(), 4_000);
  assert.equal(visitsOf(), 0);
  assert.equal(visitsOf({ prefix: "1" }), 0);
});

test("a value that moves to a key among the deleted ones is found there", async (t) => {
  const { store, remove, visitsOf } = await newTable(t, 2_000);
  remove(0, 2_000);
  visitsOf();
  store.reserveBrief("data", "zzzzz", 0);
  store.splice("data", "zzzzz", { from: 0, to: 0, sizeBytes: 0, newKey: "1000a" });
  assert.deepEqual(
    Array.from(store.range("data"), ([key]) => key),
    ["1000a"],
  );
});

const VIEWS = {
  strong: (store: LmdbGroupStore) => new StoreView(store, 1),
  eventual: (store: LmdbGroupStore) =>
    new EventualView(new EventualState(store, replicaOf(1, 1), true, 1), new HybridClock(), 1),
};

for (const [consistency, viewOf] of Object.entries(VIEWS)) {
  test(`a listing of ${consistency} keys passes so many deleted ones a page, and the next listing none`, async (t) => {
    const { store, remove } = await newTable(t, 2.5 * TOMBSTONES_MAX);
    remove(0, 2.5 * TOMBSTONES_MAX);
    const view = viewOf(store);
    const endOfPage = (after?: string): string | undefined => {
      const budget = new ScanBudget();
      assert.deepEqual([...view.keys({ after, budget })], []);
      return budget.spentAt;
    };
    const [first, second] = [keyOf(TOMBSTONES_MAX - 1), keyOf(2 * TOMBSTONES_MAX - 1)];
    assert.deepEqual([endOfPage(), endOfPage(first), endOfPage(second)], [first, second, undefined]);
    assert.equal(endOfPage(), undefined);
  });
}

test("deleted keys between others are gone through once, wherever a range begins", async (t) => {
  const { remove, visitsOf } = await newTable(t, 2_000);
  remove(5, 1_000);
  remove(1_005, 1_995);
  visitsOf();
  // The first tombstone of each gap is met in two levels.
  assert.equal(visitsOf(), 15 + 2 * 2);
  assert.equal(visitsOf({ start: keyOf(500), end: keyOf(1_500) }), 5 + 2);
  assert.equal(visitsOf({ start: keyOf(4), exclusive: true, end: keyOf(1_000) }), 0);
});

test("a list behind other keys that grows at its end and is taken from at its front is passed once", async (t) => {
  const { put, remove, visitsOf } = await newTable(t, 100);
  let visits = 0;
  for (let from = 1_000; from < 3_000; from += 10) {
    put(from, from + 10);
    visits += visitsOf({ start: keyOf(1_000) });
    remove(from, from + 10);
    visits += visitsOf({ start: keyOf(1_000) });
  }
  assert.equal(visits, 2 * 2_000);
});

test("a key that comes and goes before or among deleted ones has none of them passed again", async (t) => {
  for (const lock of [0, 1_000]) {
    const { put, remove, visitsOf } = await newTable(t, 2_000);
    remove(0, 2_000);
    visitsOf();
    for (let round = 0; round < 20; round += 1) {
      put(lock);
      remove(lock, lock + 1);
      assert.ok(visitsOf() <= 4, `round ${round} with key ${lock}`);
    }
  }
});

test("the front of a list is remembered beside many gaps that hold more", async (t) => {
  const { remove, visitsOf } = await newTable(t, 3_000);
  for (let from = 1_001; from < 3_000; from += 200) remove(from, from + 199);
  visitsOf();
  for (let front = 0; front < 100; front += 1) {
    remove(front, front + 1);
    assert.equal(visitsOf({ end: keyOf(front + 1) }), 2);
  }
});

test("of many gaps, the fullest are remembered", async (t) => {
  const { remove, visitsOf } = await newTable(t, 3_000);
  remove(1_001, 2_000);
  for (let from = 1; from < 3_000; from += 20) remove(from, from + 19);
  visitsOf();
  assert.equal(visitsOf({ start: keyOf(1_001), end: keyOf(2_000) }), 0);
  assert.ok(visitsOf() > 3_000, "all were remembered, and each write is compared with them");
});

test("a gap outlasts a checkpoint, and is forgotten with the next unless a range has used it", async (t) => {
  for (const isUsed of [true, false]) {
    const { engine, put, remove, visitsOf } = await newTable(t, 1_000);
    remove(0, 1_000);
    visitsOf();
    put(5_000);
    await engine.checkpoint();
    if (isUsed) visitsOf();
    put(5_000);
    await engine.checkpoint();
    // Deleted unseen, they leave tombstones.
    remove(0, 1_000);
    assert.equal(visitsOf({ end: keyOf(1_000) }), isUsed ? 0 : 1_000);
  }
});

test("a snapshot that is installed shows its keys where there was a gap", async (t) => {
  const { store, put, remove, visitsOf } = await newTable(t, 100);
  const snapshot = await store.snapshot();
  remove(0, 100);
  visitsOf();
  const install = store.beginInstall();
  for (let chunk = await snapshot.next(4_096); chunk !== undefined; chunk = await snapshot.next(4_096))
    await install.write(chunk);
  snapshot.release();
  await install.commit(snapshot.applied);
  assert.equal([...store.range("data")].length, 100);
  put(0, 100);
  visitsOf();
});

test("ranges give what a model gives, among stretches that are deleted and written again", async (t) => {
  const seed = testSeed();
  const random = new Seeded(seed);
  const { engine, store, put, remove, visitsOf } = await newTable(t, 400);
  let saving = Promise.resolve();
  for (let step = 0; step < 3_000; step += 1) {
    const from = random.below(400);
    const to = from + 1 + random.below(random.pick([2, 30, 120]));
    if (random.chance(0.3)) remove(from, to);
    else if (random.chance(0.4)) put(from, random.chance(0.5) ? to : from + 1);
    else if (random.chance(0.02)) {
      await saving;
      saving = engine.checkpoint();
      if (random.chance(0.5)) await saving;
    } else if (random.chance(0.2)) {
      // As most callers do, it stops early.
      const onDeleted = (): boolean => random.chance(0.97);
      for (const [key] of store.range("data", { start: keyOf(from), onDeleted })) if (key >= keyOf(to)) break;
    } else {
      const start = { start: keyOf(from), exclusive: random.chance(0.5) };
      const range = random.pick([
        {},
        start,
        { ...start, end: keyOf(to) },
        { prefix: keyOf(from).slice(0, 3) },
      ]);
      visitsOf(range, `step ${step} of MINIKEYDB_TEST_SEED=${seed}`);
    }
  }
  await saving;
});
