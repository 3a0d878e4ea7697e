/** Writes of an eventual keyspace that a node without a replica passes on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLevels, newContext } from "../../../../../sim/cluster/client.js";
import { ask, partitionOfKey, pass } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

/** `origin` has no replica of the key `k`. */
async function withoutReplica() {
  const { cluster, keyspace } = await eventualCluster(3, { nodes: 4 });
  await pass(cluster, 3_000);
  const { placement } = cluster.nodes[0].node?.clusterMap.keyspaces[1] ?? assert.fail();
  const holders = placement[partitionOfKey("k", 3)];
  const origin = cluster.nodes.find(({ id }) => !holders.includes(id)) ?? assert.fail();
  return { cluster, keyspace, holders, origin };
}

test("one that waits for all replicas holds up none that needs one", async () => {
  const { cluster, keyspace, holders, origin } = await withoutReplica();
  for (const holder of holders.slice(0, 2)) cluster.world.network.stall(holders[2], holder);
  let isAnswered = false;
  cluster.submissions.submit(origin, ["SET", "k", "1"], newContext({ keyspace, writeLevel: "all" }), () => {
    isAnswered = true;
  });
  assert.equal(await ask(cluster, origin, ["SET", "{k}other", "1"], { keyspace, writeLevel: "one" }), "OK");
  assert.equal(isAnswered, false);
});

test("a read goes to the replica that has taken the last write, at whichever level", async () => {
  const { cluster, keyspace, holders, origin } = await withoutReplica();
  const { network } = cluster.world;
  const [behind, ...others] = holders;
  for (const other of others) network.cut(behind, other);
  const heal = network.cut(behind, origin.id);
  await pass(cluster, 2_000);
  assert.equal(await ask(cluster, origin, ["SET", "k", "1"], { keyspace, writeLevel: "quorum" }), "OK");
  heal();
  await pass(cluster, 2_500);
  assert.equal(await ask(cluster, origin, ["GET", "k"], { keyspace, readLevel: "one" }), "1");
});

/** The first holder has taken a write at `quorum`, and was away for one at `one`. It is back, and hears nothing of the others. */
async function afterAnotherTaker() {
  const { cluster, keyspace, holders, origin } = await withoutReplica();
  const { network } = cluster.world;
  const [first, ...others] = holders;
  const send = async (command: string, levels: ClientLevels = {}) =>
    await ask(cluster, origin, command.split(" "), { keyspace, ...levels });
  assert.equal(await send("SET k old", { writeLevel: "quorum" }), "OK");
  await pass(cluster, 500);
  for (const other of others) network.stall(other, first);
  const heal = network.cut(first, origin.id);
  await pass(cluster, 2_000);
  assert.equal(await send("SET k new"), "OK");
  heal();
  await pass(cluster, 2_000);
  return send;
}

test("writes of all levels go on to the replica that one of them has found", async () => {
  const send = await afterAnotherTaker();
  assert.equal(await send("GETSET k newer", { writeLevel: "quorum" }), "new");
});

test("a query goes there too", async () => {
  const send = await afterAnotherTaker();
  assert.equal(await send("QUERY k"), "new");
});
