import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { listOf } from "../../../src/core/lists.js";
import { COMPLETE_KEYS, loadLmdb, openStore } from "../../../src/platform/lmdb/binding.js";
import { savedRootsOf } from "../../../src/platform/lmdb/savepoint.js";
import { type Cluster, withCluster } from "../../support/cluster.js";
import { waitFor } from "../../support/wait.js";

/** Together, a little more than makes a checkpoint due. */
const KEYS = listOf(18_000, (i) => `key:${i}`);
const PIECE = "p".repeat(2_000);

async function killBetweenSlices(cluster: Cluster): Promise<void> {
  const store = openStore(await loadLmdb(), join(cluster.node("n1").dataDir, "disk"), COMPLETE_KEYS);
  try {
    await waitFor("a slice is on disk", async () => {
      cluster.resume("n1");
      await sleep(20);
      cluster.pause("n1");
      store.resetReadTxn();
      return savedRootsOf(store) !== undefined;
    });
    await cluster.kill("n1");
  } finally {
    await store.close();
  }
}

test("after kill -9 between two slices of a checkpoint, every answered write is there once", async (t) => {
  await withCluster({ nodes: 1, replicas: 1, partitions: 1 }, async (cluster) => {
    const node = cluster.node("n1");
    const client = new Redis({ host: "127.0.0.1", port: node.respPort, retryStrategy: () => null });
    t.after(() => client.disconnect());
    const answered: string[] = [];
    const write = async (): Promise<void> => {
      for (let first = 0; first < KEYS.length; first += 200) {
        const keys = KEYS.slice(first, first + 200);
        await Promise.all(keys.map((key) => client.append(key, PIECE)));
        answered.push(...keys);
      }
    };
    const writing = write().catch((error: unknown) => assert.match(String(error), /Connection is closed/));
    await waitFor("a checkpoint is nearly due", () => answered.length >= 14_000);
    await Promise.all([writing, killBetweenSlices(cluster)]);

    cluster.startNode("n1");
    await cluster.waitReady();
    assert.match(node.lifeLog, /undoing an unfinished checkpoint/);
    await client.connect();
    const lengths = await Promise.all(answered.map((key) => client.strlen(key)));
    assert.deepEqual(new Set(lengths), new Set([PIECE.length]));
    assert.equal(await client.dbsize(), (await client.keys("*")).length);
  });
});
