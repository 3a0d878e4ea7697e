/** What clients and load balancers are told when a majority is gone, and while keyspaces are made. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { type Cluster, withCluster } from "../../support/cluster.js";
import { waitFor } from "../../support/wait.js";

/** Asks every node whether it is ready, again and again, until told to stop; resolves with the answers that were no. */
function watchReady(cluster: Cluster): () => Promise<string[]> {
  let isOver = false;
  const refusals: string[] = [];
  const watch = async (id: string): Promise<void> => {
    while (!isOver) {
      const response = await fetch(`${cluster.http(id)}/ready`);
      const body = await response.text();
      if (!response.ok) refusals.push(`${id}: ${body}`);
    }
  };
  const watching = Promise.all(["n1", "n2", "n3"].map(watch));
  return async () => {
    isOver = true;
    await watching;
    return refusals;
  };
}

test("clients use an eventual keyspace on a node that has lost its majority", async () => {
  await withCluster({}, async (cluster) => {
    const admin = await cluster.resp("n1");
    const stopWatching = watchReady(cluster);
    await admin.call("KEYSPACE", "CREATE", "sessions", "CONSISTENCY", "eventual");
    await admin.call("KEYSPACE", "CREATE", "orders");
    await waitFor("the new keyspace takes writes", async () => {
      const redis = new Redis(cluster.nodes[0].respPort, { db: 2 });
      return (await redis.set("k", "v").finally(() => redis.disconnect())) === "OK";
    });
    await admin.call("KEYSPACE", "DROP", "orders");
    assert.deepEqual(await stopWatching(), [], "every node stays ready while keyspaces are made and dropped");

    await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);
    await waitFor("n1 is not ready", async () => !(await cluster.isReady("n1")));
    assert.match(String(await admin.call("INFO", "persistence")), /^loading:0\r$/m);

    const port = cluster.nodes[0].respPort;
    const redis = new Redis(port, { db: 1, maxRetriesPerRequest: 1 });
    assert.equal(await redis.set("k", "ioredis"), "OK");
    await redis.quit();
    const client = createClient({ url: `redis://127.0.0.1:${port}/1` });
    client.on("error", assert.fail);
    await client.connect();
    assert.equal(await client.get("k"), "ioredis");
    assert.equal(await client.set("k", "node-redis"), "OK");
    await client.close();
  });
});
