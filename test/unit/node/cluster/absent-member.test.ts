/** Keyspaces that are made through a node that has never heard one of the members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyspaceId } from "../../../../src/core/ids.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "../scenario.js";

const PARTITIONS = 3;
const SINGLE = {
  name: "single",
  consistency: "strong",
  storage: "disk",
  replicas: 1,
  partitions: PARTITIONS,
} as const;

/** The third node is down, and the second has been restarted since. With `isOtherRestarted` the first one, too. */
async function degradedCluster(isOtherRestarted = false) {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const [other, restarted, away] = cluster.nodes;
  cluster.crash(away);
  await pass(cluster, 6_000);
  const sims = isOtherRestarted ? [other, restarted] : [restarted];
  for (const sim of sims) cluster.crash(sim);
  for (const sim of sims) cluster.startSoon(sim);
  await until(cluster, "it is ready", () => restarted.node?.status().ready === true);
  const create = async () => {
    const made = await outcomeOf(cluster, "it is made", restarted.node?.createKeyspace(SINGLE));
    assert.ifError(made instanceof Error ? made : undefined);
    return made as { readonly id: KeyspaceId };
  };
  return { cluster, restarted, away, create };
}

for (const isOtherRestarted of [false, true]) {
  const who = isOtherRestarted
    ? "two nodes that have just started place"
    : "a node that has just started places";
  test(`${who} no partition on the one that is away, which gets its share when it is back`, async () => {
    const { cluster, restarted, away, create } = await degradedCluster(isOtherRestarted);
    const { id } = await create();
    const isOnAway = () =>
      restarted.node
        ?.status()
        .partitions.some(({ keyspace, replicas }) => keyspace === id && replicas[0].node === away.id) ===
      true;
    assert.equal(isOnAway(), false);
    for (const key of keysApart(PARTITIONS, PARTITIONS)) {
      assert.equal(await ask(cluster, restarted, ["INCR", key], { keyspace: id }), 1);
    }
    cluster.startSoon(away);
    await until(cluster, "it has a partition", isOnAway);
  });
}

test("a node that comes back, and hangs before it has said anything, holds up no change of keyspaces", async () => {
  const { cluster, restarted, away, create } = await degradedCluster();
  cluster.world.network.stall(away.id, restarted.id);
  cluster.startSoon(away);
  const stateOfAway = () => restarted.node?.status().members.find(({ id }) => id === away.id)?.state;
  await until(cluster, "it is connected", () => stateOfAway() === "active");
  await create();
  const altered = restarted.node?.alterKeyspace(SINGLE.name, { replicas: 2 });
  assert.equal(await outcomeOf(cluster, "it is altered", altered), undefined);
});
