/** A keyspace that is being split, or once was, when a majority is lost for good. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { keyspaceOf } from "../../../src/core/ids.js";
import { isPublic } from "../../../src/node/cluster/map/split-map.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "./scenario.js";

const SILENT_MS = 6_000;

const keyspacesOf = ({ node }: SimNode) => node?.clusterMap.keyspaces ?? [];

const isSplit = (sim: SimNode) => keyspacesOf(sim)[0].partitions === 10 && keyspacesOf(sim).every(isPublic);

/** Five partitions on five nodes, a key in each of the ten that are to be, and the split into them begun. */
async function splittingCluster(elections = 0) {
  const cluster = await startedCluster({ nodes: 5, partitions: 5, storage: "model" });
  const [first] = cluster.nodes;
  const keys = keysApart(10, 10);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "before"]), "OK");
  for (let i = 0; i < elections; i += 1) {
    for (const sim of cluster.nodes) cluster.crash(sim);
    for (const sim of cluster.nodes) cluster.startSoon(sim);
    await pass(cluster, 3_000);
  }
  const before = keyspacesOf(first)[0].placement;
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 10)), undefined);
  return { cluster, first, keys, before };
}

/** The nodes die, and the others are told to go on without them. */
async function loseForGood(cluster: SimCluster, lost: readonly SimNode[]): Promise<SimNode> {
  const left = cluster.nodes.find((sim) => !lost.includes(sim));
  assert(left !== undefined);
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);
  const recovered = left.node?.recovery.recover(lost.map(({ id }) => id));
  assert.equal(await outcomeOf(cluster, "it has recovered", recovered), undefined);
  return left;
}

/** Nodes without which one of the new partitions has nothing left, and the one that it is copied from has. */
function nodesToLose({ cluster, first, before }: Awaited<ReturnType<typeof splittingCluster>>): SimNode[] {
  const next = keyspacesOf(first).find(({ partitions }) => partitions === 10)?.placement ?? [];
  const lost = next.find((nodes, i) => before[Math.floor(i / 2)].some((node) => !nodes.includes(node)));
  assert(lost !== undefined);
  return lost.map((id) => cluster.nodeNamed(id));
}

/** Every key that had a replica elsewhere is there, and can be written. */
async function expectKept(
  { cluster, keys, before }: Awaited<ReturnType<typeof splittingCluster>>,
  lost: readonly SimNode[],
  left: SimNode,
): Promise<void> {
  const isLost = (id: string) => lost.some((sim) => sim.id === id);
  const kept = keys.filter((key) => !before[partitionOfKey(key, 5)].every(isLost));
  assert(kept.length >= 8);
  for (const key of kept) assert.equal(await ask(cluster, left, ["GET", key]), "before", key);
  for (const key of keys) assert.equal(await ask(cluster, left, ["SET", key, "after"]), "OK");
}

test("a split is given up with nodes that have all of a new partition, and no key is lost with it", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const splitting = await splittingCluster();
  const { cluster, first, keys } = splitting;
  const [, { id }] = keyspacesOf(first);
  const copiedKeys = () => {
    const copied = new Set<string>();
    for (const { diskEngine } of cluster.nodes) {
      for (const group of diskEngine?.groups.values() ?? []) {
        if (keyspaceOf(group.group) !== id) continue;
        for (const key of group.captureTables().data.keys()) copied.add(key);
      }
    }
    return copied.size;
  };
  await until(cluster, "all is copied", () => copiedKeys() === keys.length);
  const lost = nodesToLose(splitting);
  assert(keyspacesOf(first).some(({ hidden }) => hidden === "filling"));
  const left = await loseForGood(cluster, lost);
  assert.deepEqual(
    keyspacesOf(left).map(({ partitions }) => partitions),
    [5],
  );
  await expectKept(splitting, lost, left);
  assert.equal(await outcomeOf(cluster, "it has begun", left.node?.splitKeyspace("default", 10)), undefined);
  await until(cluster, "it is split", () => isSplit(left));
  for (const key of keys) assert.equal(await ask(cluster, left, ["GET", key]), "after");
});

for (const isServing of [false, true]) {
  const when = isServing ? "when they serve, and the old ones are still there" : "before they serve";
  test(`new partitions that are lost ${when}, are filled from the old ones again`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const splitting = await splittingCluster();
    const { cluster, first, keys } = splitting;
    await until(cluster, "others take over", () => keyspacesOf(first)[0].partitions === 10);
    if (isServing) for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "before");
    assert(!isSplit(first));
    const lost = nodesToLose(splitting);
    await expectKept(splitting, lost, await loseForGood(cluster, lost));
  });
}

test("a split comes to its end though nothing is left of an old partition that has had many leaders", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const splitting = await splittingCluster(5);
  const { cluster, first, before } = splitting;
  await until(cluster, "others take over", () => keyspacesOf(first)[0].partitions === 10);
  const { placement } = keyspacesOf(first)[0];
  const lost = before.find((nodes, i) => placement[2 * i].some((node) => !nodes.includes(node)));
  assert(lost !== undefined);
  const left = await loseForGood(
    cluster,
    lost.map((id) => cluster.nodeNamed(id)),
  );
  await until(cluster, "it is split", () => isSplit(left));
  for (const key of splitting.keys) assert.equal(await ask(cluster, left, ["SET", key, "after"]), "OK");
});

test("a partition of a keyspace that was split once, and of which nothing is left, begins anew and serves", async () => {
  const splitting = await splittingCluster();
  const { cluster, first, keys } = splitting;
  await until(cluster, "it is split", () => isSplit(first));
  const { placement } = keyspacesOf(first)[0];
  const lost = placement[0].map((id) => cluster.nodeNamed(id));
  const left = await loseForGood(cluster, lost);
  for (const key of keys) {
    const isGone = placement[partitionOfKey(key, 10)].every((id) => placement[0].includes(id));
    assert.equal(await ask(cluster, left, ["GET", key]), isGone ? null : "before");
    assert.equal(await ask(cluster, left, ["SET", key, "after"]), "OK");
  }
});
