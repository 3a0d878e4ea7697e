import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../../src/core/bytes.js";
import { COMPLETE_KEYS } from "../../../src/platform/lmdb/binding.js";
import { DeadTrees } from "../../../src/platform/lmdb/dead-trees.js";
import { treeKey } from "../../../src/platform/lmdb/layout.js";
import { openEnvironment } from "../../../src/platform/lmdb/open-environment.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { makeTempDir } from "../../support/temp-dir.js";

test("dead keys go a transaction at a time, and behind a job twice as many as it wrote, for a bounded time", async (t) => {
  const { store } = await openEnvironment(makeTempDir(t), COMPLETE_KEYS, silentLogger);
  t.after(() => store.close());
  store.transactionSync(() => {
    for (let i = 0; i < 30_000; i += 1) store.put(treeKey(2, `${i}`), EMPTY_BYTES);
  });
  let nowMs = 0;
  const dead = new DeadTrees({
    store,
    clock: { monotonicMs: () => nowMs },
    keysIn: (range) => [...store.getKeys(range)],
  });
  const entries = () => store.transactionSync(() => store.getStats().entryCount);
  const collect = (trees: readonly number[], keyMs = 0) => {
    const before = entries();
    return [dead.collect(trees, { step: () => (nowMs += keyMs) }), before - entries()];
  };
  dead.noteJob(4_000);
  assert.deepEqual(collect([1, 2, 3]), [1, 8_192]);
  dead.noteJob(50_000);
  assert.deepEqual(collect([2, 3], 1), [0, 4_096]);
  assert.deepEqual(collect([2, 3]), [0, 4_096]);
  dead.noteJob(50_000);
  assert.deepEqual(collect([2, 3]), [2, 13_616]);
  dead.noteJob(1);
  assert.deepEqual(collect([4, 5, 6]), [1, 0]);
});
