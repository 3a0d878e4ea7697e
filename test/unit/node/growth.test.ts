/** A cluster that grows from one node. Of two copies that vote none may be lost, of three one may: so two are the exception. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import type { RecoveryPlan } from "../../../src/node/protocol/database.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "./scenario.js";

const PARTITIONS = 4;
const SILENT_MS = 6_000;

/** Of each partition, how many copies vote, as the node knows it. */
const votesIn = ({ node }: SimNode): number[] =>
  (node?.status().partitions ?? []).map(
    ({ replicas }) => replicas.filter(({ role }) => role !== "learner").length,
  );

/** One node with a key in each partition, which the others join. */
async function lone(distanceMs = 0): Promise<{ cluster: SimCluster; keys: readonly string[] }> {
  const cluster = await startedCluster({
    ...{ nodes: 3, newcomers: 2, partitions: PARTITIONS, storage: "model", distanceMs },
  });
  const keys = keysApart(PARTITIONS, PARTITIONS);
  for (const key of keys) assert.equal(await ask(cluster, cluster.nodes[0], ["SET", key, "before"]), "OK");
  return { cluster, keys };
}

test("once a third node has joined, all copies of a partition get their votes together", {
  skip: IN_SHORT_RUNS,
}, async () => {
  // So far from each other, a copy takes two seconds.
  const { cluster } = await lone(100);
  const [first, second, third] = cluster.nodes;
  const pairs = () => votesIn(first).filter((votes) => votes === 2).length;
  const members = () => first.node?.clusterMap.members.length;
  cluster.startSoon(second);
  await pass(cluster, 300);
  cluster.startSoon(third);
  await until(cluster, "the third has joined", () => members() === 3);
  let pairsMax = pairs();
  await until(cluster, "all partitions have three", () => {
    assert(pairs() <= pairsMax, `${votesIn(first).join(", ")} votes`);
    pairsMax = pairs();
    return votesIn(first).length === PARTITIONS && votesIn(first).every((votes) => votes === 3);
  });
});

/** The disk of one of the first two is lost when one partition has two votes, and the others have one, on the first node. */
async function loseWhileGrowing(which: 0 | 1) {
  const { cluster, keys } = await lone();
  const [first, second, third] = cluster.nodes;
  cluster.startSoon(second);
  await until(cluster, "a partition has two votes", () => votesIn(first).includes(2));
  assert.equal(votesIn(first).filter((votes) => votes === 1).length, PARTITIONS - 1);
  cluster.startSoon(third);
  await until(cluster, "the third has joined", () => third.node?.clusterMap.members.length === 3);
  const lost = cluster.nodes[which];
  const left = cluster.nodes[1 - which];
  cluster.crash(lost);
  cluster.wipe(lost);
  await pass(cluster, SILENT_MS);
  const plan = (await outcomeOf(cluster, "it has a plan", left.node?.recovery.plan())) as RecoveryPlan;
  assert.equal(
    await outcomeOf(cluster, "it has recovered", left.node?.recovery.recover([lost.id])),
    undefined,
  );
  const values: unknown[] = [];
  for (const key of keys) values.push(await ask(cluster, third, ["GET", key]));
  for (const key of keys) assert.equal(await ask(cluster, third, ["SET", key, "after"]), "OK");
  const [{ stopped, gone }] = plan.keyspaces;
  return { stopped, gone, kept: values.filter((value) => value === "before").length };
}

test("when the disk of the second node is lost in the middle, recovery loses nothing", async () => {
  assert.deepEqual(await loseWhileGrowing(1), { stopped: 1, gone: 0, kept: 4 });
});

test("when that of the first is, it says which partitions had no other copy yet, and keeps the others", async () => {
  assert.deepEqual(await loseWhileGrowing(0), { stopped: 4, gone: 3, kept: 1 });
});
