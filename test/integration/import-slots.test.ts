/** `minikey import` from a Redis Cluster whose slots move meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisSource } from "../../src/cli/import/redis/redis-source.js";
import { RedisCluster, slotOf } from "../support/redis-cluster.js";
import { skipWithoutRedis } from "../support/redis-server.js";

const TIMEOUT_MS = 30_000;
const MASTERS = 3;
/** Of each master more than are read ahead. */
const KEYS = 15_000;

const masterOf = (key: string): number => Math.floor((slotOf(key) * MASTERS) / 16_384);

test("keys are not missed when their slot moves behind the copy", { skip: skipWithoutRedis() }, async (t) => {
  const cluster = await RedisCluster.start(MASTERS);
  t.after(() => cluster.stop());
  const tag = ["a", "b", "c", "d", "e", "f"].find((name) => masterOf(name) === 2)!;
  const slot = slotOf(tag);
  const moving = Array.from({ length: 10 }, (_, i) => `{${tag}}${i}`);
  const keys = [...Array.from({ length: KEYS }, (_, i) => `k${i}`), ...moving];
  await Promise.all(keys.map((key) => cluster.ask(masterOf(key), "SET", key, "v")));

  const source = await RedisSource.open(`redis://${cluster.address}`, "", TIMEOUT_MS);
  t.after(() => source.close());
  const walk = async (from: RedisSource, onKey?: (key: string) => Promise<void>): Promise<string[]> => {
    const found = new Set<string>();
    for await (const { entries, leftOut } of from.pages()) {
      assert.deepEqual(leftOut, []);
      for (const { key } of entries) {
        found.add(key.utf8Slice());
        await onKey?.(key.utf8Slice());
      }
    }
    return keys.filter((key) => !found.has(key));
  };

  let hasMoved = false;
  const missed = await walk(source, async (key) => {
    // The first master has been read to its end, the last one is still to come.
    if (hasMoved || masterOf(key) !== 1) return;
    hasMoved = true;
    await cluster.open(slot, 2, 0);
    await cluster.migrate(slot, 2, 0);
    await cluster.finish(slot, 2, 0);
  });
  assert.deepEqual(missed, moving);
  assert.equal(await source.wasWhole(), false, "the slot that moved was not noticed");
  assert.deepEqual(await walk(source), []);
  assert.equal(await source.wasWhole(), true);

  // A move that does not end.
  await cluster.open(slot, 0, 1);
  const hasty = await RedisSource.open(`redis://${cluster.address}`, "", 3_000);
  t.after(() => hasty.close());
  assert.deepEqual(await walk(hasty), []);
  assert.equal(await hasty.wasWhole(), false);
  await assert.rejects(walk(hasty), /keys may be missing here: import again when redis-cli --cluster check/);
});
