/** Writes of an eventual keyspace that a node without a replica passes on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { ask, partitionOfKey, pass } from "../scenario.js";
import { eventualCluster } from "./eventual-cluster.js";

test("one that waits for all replicas holds up none that needs one", async () => {
  const { cluster, keyspace } = await eventualCluster(3, { nodes: 4 });
  await pass(cluster, 3_000);
  const { placement } = cluster.nodes[0].node?.clusterMap.keyspaces[1] ?? assert.fail();
  const holders = placement[partitionOfKey("k", 3)];
  const origin = cluster.nodes.find(({ id }) => !holders.includes(id)) ?? assert.fail();
  for (const holder of holders.slice(0, 2)) cluster.world.network.stall(holders[2], holder);
  let isAnswered = false;
  cluster.submissions.submit(origin, ["SET", "k", "1"], newContext({ keyspace, writeLevel: "all" }), () => {
    isAnswered = true;
  });
  assert.equal(await ask(cluster, origin, ["SET", "{k}other", "1"], { keyspace, writeLevel: "one" }), "OK");
  assert.equal(isAnswered, false);
});
