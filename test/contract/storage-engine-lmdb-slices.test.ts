/** The disk engine in the middle of a checkpoint that is spread over time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { groupId } from "../../src/core/ids.js";
import { systemClock } from "../../src/platform/clock.js";
import { COMPLETE_KEYS, loadLmdb, openStore } from "../../src/platform/lmdb/binding.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import { savedRootsOf } from "../../src/platform/lmdb/savepoint.js";
import { Writer } from "../../src/platform/lmdb/writer.js";
import { silentLogger } from "../../src/platform/logger.js";
import { appliedState, storedValue, valueText } from "../support/engine-model.js";
import { readAll } from "../support/snapshot-chunks.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

/** Spread, they take longer than a test waits. */
const KEYS = 60_000;
const SPREAD_MS = 60_000;

async function open(t: TestContext) {
  const path = makeTempDir(t);
  const engine = await openLmdbEngine({ path, clock: systemClock(), logger: silentLogger });
  const raw = openStore(await loadLmdb(), path, COMPLETE_KEYS);
  t.after(() => Promise.all([engine.close(), raw.close()]));
  const { slices } = engine;
  assert.ok(slices !== undefined);
  slices.allow(true);
  const store = await engine.openGroup(groupId(1));
  let index = 0;
  store.onCheckpoint(() => appliedState(index));
  const put = (count: number, text: string): void => {
    index += 1;
    for (let i = 0; i < count; i += 1) store.put("data", `${100_000 + i}`, storedValue(text));
  };
  const isMarked = (): boolean => {
    raw.resetReadTxn();
    return savedRootsOf(raw) !== undefined;
  };
  const commits = (): number => (raw.getStats() as unknown as { lastTxnId: number }).lastTxnId;
  return { path, engine, slices, store, put, isMarked, commits };
}

const HURRIES: Readonly<Record<string, (opened: Awaited<ReturnType<typeof open>>) => unknown>> = {
  "it is told to": ({ slices }) => slices.hurry(),
  "another is wanted": ({ engine }) => engine.checkpoint(),
  "a gentle snapshot waits": async ({ store }) => (await store.snapshot({ isGentle: true })).release(),
  "a group is removed": ({ engine }) => engine.removeGroup(groupId(2)),
  "the engine is closed": ({ engine }) => engine.close(),
};

for (const [when, hurry] of Object.entries(HURRIES)) {
  test(`a spread checkpoint hurries when ${when}, and reads are right meanwhile`, async (t) => {
    const opened = await open(t);
    const { slices, store, put, commits } = opened;
    put(10, "old");
    await opened.engine.checkpoint();
    put(KEYS, "new");
    const saved = slices.spread(SPREAD_MS);
    await waitFor("some slices are on disk", () => commits() > 8);
    assert.deepEqual([store.count("data"), [...store.range("data")].length], [KEYS, KEYS]);
    assert.deepEqual([opened.isMarked(), store.durableIndex()], [true, 1]);
    await Promise.all([
      hurry(opened),
      saved,
      waitFor("all is saved", () => !opened.isMarked(), { timeoutMs: SPREAD_MS / 2 }),
    ]);
    assert.equal(store.durableIndex(), 2);
  });
}

test("tells how much of a group is committed, from nothing on, until it is whole", async (t) => {
  const { slices, put } = await open(t);
  for (const text of ["old", "new"]) {
    put(KEYS, text);
    const saved = slices.spread(SPREAD_MS);
    await nextTurn();
    await waitFor("some is committed", () => slices.committedBytes(1_000) > 0);
    assert.ok(slices.committedBytes(1_000) < 500);
    slices.hurry();
    await saved;
    assert.equal(slices.committedBytes(1_000), 0);
  }
});

test("while slices are not allowed, a checkpoint is one commit", async (t) => {
  const { slices, put, commits } = await open(t);
  slices.allow(false);
  const before = commits();
  put(2_000, "new");
  await slices.spread(SPREAD_MS);
  assert.equal(commits(), before + 1);
});

test("a snapshot holds no part of a checkpoint that has begun behind its own", async (t) => {
  const { engine, slices, store, put, isMarked } = await open(t);
  const checkpoint = engine.checkpoint.bind(engine);
  let next: Promise<void> | undefined;
  // As when the process stands still before the snapshot goes on.
  t.mock.method(engine, "checkpoint", async () => {
    await checkpoint();
    put(KEYS, "new");
    next = slices.spread(SPREAD_MS);
    await waitFor("a slice is on disk", isMarked);
  });
  put(10, "old");
  const snapshot = await store.snapshot();
  slices.hurry();
  await next;
  const copy = await engine.openGroup(groupId(2));
  const install = copy.beginInstall();
  for (const chunk of await readAll(snapshot, 100_000)) await install.write(chunk);
  await install.commit(snapshot.applied);
  snapshot.release();
  assert.deepEqual([copy.count("data"), valueText(copy.get("data", "100000"))], [10, "old"]);
});

test("the thread carries out no job that waits behind one that fails", async (t) => {
  const { path, commits } = await open(t);
  const writer = new Writer({ path, mapBytes: undefined, onFailure: () => undefined });
  const job = { groups: [], removedGroups: [], discarded: [7], adopted: [] };
  const before = commits();
  const malformed = writer.commit({ ...job, job: 1, groups: [{ group: 1, record: new Uint8Array(1) }] });
  const all = [malformed, writer.commit({ ...job, job: 2 })];
  await Promise.all(all.map((one) => assert.rejects(one, { code: "DISK_FAILED" })));
  await writer.close();
  assert.equal(commits(), before);
});
