/** The metrics of a node in a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimNode } from "../../../../sim/cluster/cluster.js";
import { isPublic } from "../../../../src/node/cluster/map/split-map.js";
import { Measures } from "../../../../src/server/metrics/measures.js";
import { NODE_METRICS } from "../../../../src/server/metrics/node-metrics.js";
import { scrape } from "../../../../src/server/metrics/scrape.js";
import { HandClock } from "../../../support/hand-clock.js";
import { eventualCluster } from "../../node/eventual/eventual-cluster.js";
import { ask, outcomeOf, pass } from "../../node/scenario.js";

/** The values of a counter or a gauge by their keyspace; by "" for one that has none. */
async function read({ node }: SimNode, name: string): Promise<Record<string, number>> {
  const metric = NODE_METRICS.find((one) => one.name === name);
  assert.ok(node !== undefined && metric !== undefined && metric.type !== "histogram");
  const samples = metric.read(await scrape(node, new Measures(new HandClock())));
  return Object.fromEntries(Array.from(samples, ([labels, value]) => [labels["keyspace"] ?? "", value]));
}

test("in an eventual keyspace tombstones are no keys, and keys that expire are counted", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, , third] = cluster.nodes;
  // Tombstones stay while a replica is away.
  cluster.crash(third);
  for (const line of ["SET kept 1", "SET deleted 1", "DEL deleted", "SET brief 1 PX 100"]) {
    await ask(cluster, first, line.split(" "), { keyspace });
  }
  await pass(cluster, 5_000);
  assert.deepEqual(await read(first, "eventual_tombstones"), { sessions: 2 });
  assert.equal((await read(first, "keys"))["sessions"], 1);
  assert.deepEqual(await read(first, "expired_keys_total"), { "": 1 });
});

for (const name of ["default", "sessions"]) {
  test(`all through the split of ${name} it has one name, and its keys count once`, async () => {
    const { cluster } = await eventualCluster(1, { nodes: 1, partitions: 3 });
    const [only] = cluster.nodes;
    const { node } = only;
    const keyspace = node?.keyspaceByName(name)?.id;
    assert.ok(node !== undefined && keyspace !== undefined);
    for (let i = 0; i < 10; i += 1) await ask(cluster, only, ["SET", `k${i}`, "v"], { keyspace });
    assert.equal(await outcomeOf(cluster, "it has begun", node.splitKeyspace(name, 6)), undefined);
    const counts = new Set<number>();
    for (let steps = 0; !node.clusterMap.keyspaces.every(isPublic); steps += 1) {
      assert.ok(steps < 10_000, "it never ends");
      await pass(cluster, 5);
      assert.deepEqual(Object.keys(await read(only, "raft_term")), ["default"]);
      counts.add((await read(only, "keys"))[name] ?? 0);
    }
    assert.equal(Math.max(...counts), 10);
    assert.equal((await read(only, "keys"))[name], 10);
  });
}
