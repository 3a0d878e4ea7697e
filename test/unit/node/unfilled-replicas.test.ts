/** Eventual partitions whose replicas are lost, or come back empty: no disk is given up that is the only one with a write. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { setDraining } from "../../../sim/faults/move-faults.js";
import type { RecoveryPlan } from "../../../src/node/protocol/database.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { ask, outcomeOf, pass, startedCluster, until } from "./scenario.js";

async function createEventual(cluster: SimCluster, name: string, replicas: number): Promise<void> {
  const options = { name, consistency: "eventual", storage: "disk", replicas, partitions: 1 } as const;
  await outcomeOf(cluster, "there is an eventual keyspace", cluster.nodes[0].node?.createKeyspace(options));
}

/** Of two replicas, `whole` is down, and `emptied` is back without its data. */
async function withOneEmptied() {
  const cluster = await startedCluster({ nodes: 5, replicas: 5, partitions: 1, storage: "model" });
  await createEventual(cluster, "pairs", 2);
  const { id: keyspace, placement } = cluster.nodes[0].node?.clusterMap.keyspaces[1] ?? assert.fail();
  const [whole, emptied] = placement[0].map((id) => cluster.nodeNamed(id));
  const other = cluster.nodes.find((sim) => sim !== whole && sim !== emptied) ?? assert.fail();
  await pass(cluster, 1_000);
  assert.equal(await ask(cluster, other, ["SET", "k", "v"], { keyspace, writeLevel: "all" }), "OK");
  cluster.crash(whole);
  cluster.crash(emptied);
  cluster.wipe(emptied);
  cluster.startSoon(emptied);
  const incarnationOf = ({ id }: { id: string }) =>
    other.node?.clusterMap.members.find((member) => member.id === id)?.incarnation;
  await until(cluster, "it is back", () => incarnationOf(emptied) === 2);
  await pass(cluster, 8_000);
  const read = async () => await ask(cluster, other, ["GET", "k"], { keyspace, readLevel: "all" });
  return { cluster, whole, other, incarnationOf, read };
}

test("its node is rebuilt only once the other replica is filled", { skip: IN_SHORT_RUNS }, async () => {
  const { cluster, whole, incarnationOf, read } = await withOneEmptied();
  cluster.startSoon(whole, { rebuild: true });
  await pass(cluster, 10_000);
  assert.equal(incarnationOf(whole), 1);
  cluster.crash(whole);
  cluster.startSoon(whole);
  await until(cluster, "all are ready", () => cluster.isReady);
  await pass(cluster, 3_000);
  cluster.crash(whole);
  cluster.startSoon(whole, { rebuild: true });
  await until(cluster, "it is rebuilt", () => incarnationOf(whole) === 2 && cluster.isReady);
  await pass(cluster, 3_000);
  assert.equal(await read(), "v");
});

test("its node is not removed, even by force", async () => {
  const { cluster, whole, other } = await withOneEmptied();
  const refusal = await outcomeOf(cluster, "it is refused", other.node?.members.remove(whole.id, true));
  assert.match(String(refusal), /partition 0 of the keyspace 'pairs' cannot go on without/);
});

test("whoever gives it up all the same is told that the partition is gone, and can go on", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, whole, other, read } = await withOneEmptied();
  const plan = await outcomeOf(cluster, "there is a plan", other.node?.recovery.plan());
  assert(!(plan instanceof Error), String(plan));
  assert.equal((plan as RecoveryPlan).keyspaces.find(({ name }) => name === "pairs")?.gone, 1);
  assert.equal(
    await outcomeOf(cluster, "it has recovered", other.node?.recovery.recover([whole.id])),
    undefined,
  );
  await pass(cluster, 10_000);
  assert.equal(await read(), null);
});

test("a partition that began anew after all of its replicas were lost is handed on when its node is drained", async () => {
  const cluster = await startedCluster({ nodes: 4, replicas: 1, partitions: 1, storage: "model" });
  await createEventual(cluster, "single", 1);
  const keyspaceOn = ({ node }: SimNode) => node?.clusterMap.keyspaces[1] ?? assert.fail();
  const holderBy = (sim: SimNode) => cluster.nodeNamed(keyspaceOn(sim).placement[0][0]);
  const lost = holderBy(cluster.nodes[0]);
  const other = cluster.nodes.find((sim) => sim !== lost) ?? assert.fail();
  const context = { keyspace: keyspaceOn(other).id };
  cluster.crash(lost);
  await pass(cluster, 8_000);
  assert.equal(
    await outcomeOf(cluster, "it has recovered", other.node?.recovery.recover([lost.id])),
    undefined,
  );
  await pass(cluster, 3_000);
  assert.equal(await ask(cluster, other, ["SET", "k", "v"], context), "OK");
  const heir = holderBy(other);
  setDraining(cluster, heir.id, true);
  await until(cluster, "another is to hold it", () => holderBy(other) !== heir);
  await pass(cluster, 5_000);
  assert.equal(await ask(cluster, other, ["GET", "k"], context), "v");
});
