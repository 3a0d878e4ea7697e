/** Sessions get another time to live with each request. On disk, what is asked of expiries must not cost more with each. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { EMPTY_BYTES } from "../../src/core/bytes.js";
import { groupId, logIndex, term } from "../../src/core/ids.js";
import { listOf } from "../../src/core/lists.js";
import { averageTimeToLive } from "../../src/node/partition/expiry-estimate.js";
import { StoreView } from "../../src/node/partition/store-view.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import type { LmdbGroupStore } from "../../src/platform/lmdb/group-store.js";
import { Reader } from "../../src/platform/lmdb/reader.js";
import { tableNumber } from "../../src/storage/tables.js";
import { LogRecorder } from "../support/log-recorder.js";
import { makeTempDir } from "../support/temp-dir.js";

const HOUR_MS = 3_600_000;
const SESSIONS = listOf(10, (i) => `session:${i}`);

async function open(t: TestContext) {
  const engine = await openLmdbEngine({
    path: makeTempDir(t),
    clock: systemClock(),
    logger: new LogRecorder(),
  });
  t.after(() => engine.close());
  const store = (await engine.openGroup(groupId(0))) as LmdbGroupStore;
  store.onCheckpoint(() => ({ index: logIndex(1), term: term(1), state: EMPTY_BYTES }));
  const view = new StoreView(store, 100);
  const renew = (nowMs: number): void => {
    for (const key of SESSIONS) view.set(key, "string", EMPTY_BYTES, 0, 0, nowMs + HOUR_MS);
  };
  return { engine, store, view, renew };
}

for (const role of ["leader", "follower"]) {
  test(`INFO on a ${role} looks at the sessions that there are, not at all their renewals`, async (t) => {
    const { store, view, renew } = await open(t);
    for (let nowMs = 1; nowMs <= 1_000; nowMs += 1) {
      renew(nowMs);
      if (role === "leader") assert.deepEqual(view.dueKeys(nowMs, 100), []);
    }
    assert.equal(averageTimeToLive(store, 1_000), HOUR_MS);
    assert.equal(store.tables[tableNumber("expiry")].visits, SESSIONS.length);
  });
}

test("saved due times that were left are counted without a lookup, also during a checkpoint", async (t) => {
  const { engine, store, view, renew } = await open(t);
  renew(1);
  await engine.checkpoint();
  const { mock } = t.mock.method(Reader.prototype, "has");
  renew(2);
  const saving = engine.checkpoint();
  await Promise.resolve();
  assert.notEqual(store.tables[tableNumber("expiry")].frozen, undefined);
  assert.deepEqual([view.dueKeys(HOUR_MS + 1, 100), store.count("expiry")], [[], SESSIONS.length]);
  await saving;
  for (const key of SESSIONS) view.delete(key);
  assert.deepEqual([store.isEmpty("expiry"), mock.callCount()], [true, 0]);
});

test("a due time that is saved, left and taken again is there once, also during a checkpoint", async (t) => {
  const { engine, store, view, renew } = await open(t);
  const renewAll = (times: readonly number[]): void => {
    for (const nowMs of times) {
      renew(nowMs);
      assert.deepEqual(view.dueKeys(nowMs + HOUR_MS - 1, 100), []);
      assert.deepEqual(view.dueKeys(2 * HOUR_MS, 100), SESSIONS);
      assert.equal(store.count("expiry"), SESSIONS.length);
    }
  };
  for (const last of [1, 2, 2, 3]) {
    renewAll([3, 1, 2, 1, last]);
    const saved = engine.checkpoint();
    await new Promise(setImmediate);
    renewAll([1, 2, 3, 1]);
    await saved;
  }
});
