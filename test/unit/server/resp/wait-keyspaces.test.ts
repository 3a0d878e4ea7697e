/** WAIT on whole simulated nodes, whose keyspaces come and go. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { outcomeOf, pass, startedCluster } from "../../node/scenario.js";

test("WAIT counts for a number that has got its keyspace by a write, and not for one that was dropped", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  await pass(cluster, 500);
  const ask = async (line: string) =>
    await outcomeOf(cluster, line, connection.send(line.split(" "), 60_000));
  for (const line of ["SELECT 4", "SET k v", "CONSISTENCY WRITE all", "SELECT 0", "SET k v"]) {
    assert.equal(await ask(line), "OK");
  }
  assert.equal(await ask("WAIT 2 0"), 1);
  const { name } = cluster.nodes[0].node?.clusterMap.keyspaces[1] ?? assert.fail();
  await outcomeOf(cluster, "it is dropped", cluster.nodes[0].node?.dropKeyspace(name));
  await pass(cluster, 500);
  assert.equal(await ask("WAIT 2 0"), 2);
});
