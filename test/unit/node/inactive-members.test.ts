/** What is made, and what is shown, while two of five members are inactive. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "./scenario.js";

async function withTwoAway(partitions: number) {
  const cluster = await startedCluster({ nodes: 5, replicas: 3, partitions, storage: "model" });
  const there = cluster.nodes.slice(0, 3);
  for (const away of cluster.nodes.slice(3)) cluster.crash(away);
  await pass(cluster, 8_000);
  return { cluster, there, node: there[0].node ?? assert.fail() };
}

test("a new keyspace, and the partitions of a split, lie on the others", async () => {
  const { cluster, there, node } = await withTwoAway(1);
  const wanted = { name: "k", consistency: "strong", storage: "disk", replicas: 3, partitions: 6 } as const;
  await outcomeOf(cluster, "it is made", node.createKeyspace(wanted));
  const keyspace = node.keyspaceByName("k")?.id ?? assert.fail();
  await pass(cluster, 1_000);
  for (const key of keysApart(6, 6)) {
    assert.equal(await ask(cluster, there[0], ["SET", key, "v"], { keyspace }), "OK");
  }
  assert.equal(await outcomeOf(cluster, "the split begins", node.splitKeyspace("k", 12)), undefined);
  await until(cluster, "it is over", () => node.keyspaceByName("k")?.partitions === 12, 30_000);
});

test("no node shows a leader of a partition that has lost its majority, with a replica of it or without", async () => {
  const { there } = await withTwoAway(12);
  for (const { node } of there) {
    const stopped = (node ?? assert.fail())
      .status()
      .partitions.filter(({ replicas }) => replicas.filter((one) => /^n[45]$/.test(one.node)).length === 2);
    assert(stopped.length > 0);
    assert.deepEqual(new Set(stopped.map(({ leader }) => leader)), new Set([undefined]));
  }
});
