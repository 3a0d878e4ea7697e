/** What follows from the sizes that nodes tell each other: moves that wait for room, their progress, and bytes that even out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { SimEngine } from "../../../sim/disk/durable.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "./scenario.js";

const VALUE_BYTES = 1_000;

/** Keys in the partition of `tag`. */
async function fill(cluster: SimCluster, tag: string, count: number, keyspace = {}): Promise<void> {
  const pairs = Array.from({ length: count }, (_, i) => [`{${tag}}${i}`, "v".repeat(VALUE_BYTES)]);
  for (const pair of pairs)
    assert.equal(await ask(cluster, cluster.nodes[0], ["SET", ...pair], keyspace), "OK");
}

function leaveFree({ diskEngine }: SimNode, freeBytes: number): void {
  assert(diskEngine instanceof SimEngine);
  diskEngine.freeBytes = freeBytes;
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`a replica that is ${consistency} waits, and says so, until the disk of its node has room`, async () => {
    const log: string[] = [];
    const cluster = await startedCluster({ nodes: 2, partitions: 1, log: (line) => log.push(line) });
    const node = cluster.nodes[0].node ?? assert.fail();
    const wanted = { name: "k", storage: "disk", replicas: 1, partitions: 1, consistency } as const;
    await outcomeOf(cluster, "it is made", node.createKeyspace(wanted));
    const { id: keyspace, placement } = node.clusterMap.keyspaces[1];
    const other = cluster.nodes.find(({ id }) => id !== placement[0][0]) ?? assert.fail();
    await fill(cluster, "a", 20, { keyspace });
    // Enough for an empty one.
    leaveFree(other, 16 * 1024 * 1024 + 10 * VALUE_BYTES);
    await pass(cluster, 1_500);
    assert.equal(node.moves(), undefined);

    await outcomeOf(cluster, "it is altered", node.alterKeyspace("k", { replicas: 2 }));
    await pass(cluster, 3_000);
    const {
      copies: [{ bytes, ...copy }, ...more],
      secondsLeft,
    } = node.moves() ?? assert.fail();
    assert.deepEqual(copy, { keyspace, partition: 0, to: other.id, state: "no-room", copiedBytes: 0 });
    assert(bytes > 20 * VALUE_BYTES && bytes < 22 * VALUE_BYTES, `${bytes}`);
    assert.deepEqual([more, secondsLeft], [[], undefined]);
    assert.deepEqual(node.clusterMap.keyspaces[1].placement, placement);
    assert.equal(log.filter((line) => line.includes("has no room for it")).length, 1);

    leaveFree(other, 1e9);
    await until(cluster, "it is made", () => cluster.isInPlace && node.moves() === undefined);
    assert.equal(await ask(cluster, other, ["EXISTS", "{a}0"], { keyspace }), 1);
  });
}

test("while a node is filled, what is left to copy falls, and the time that it takes is told", async () => {
  const cluster = await startedCluster({
    nodes: 2,
    replicas: 1,
    partitions: 4,
    distanceMs: 60,
    logBytesKept: 0,
  });
  const node = cluster.nodes[0].node ?? assert.fail();
  for (const tag of keysApart(4, 4)) await fill(cluster, tag, 20);
  await pass(cluster, 15_000);
  await outcomeOf(cluster, "it is altered", node.alterKeyspace("default", { replicas: 2 }));
  const seen: { atMs: number; leftBytes: number; secondsLeft: number | undefined; isHalfway: boolean }[] = [];
  for (let moves = node.moves(); moves !== undefined; moves = node.moves()) {
    assert(seen.length < 1_000, "it never ends");
    const { copies, secondsLeft } = moves;
    const leftBytes = copies.reduce((sum, { bytes, copiedBytes }) => sum + bytes - copiedBytes, 0);
    const isHalfway = copies.some(({ bytes, copiedBytes }) => copiedBytes > 0 && copiedBytes < bytes);
    seen.push({ atMs: cluster.world.nowMs, leftBytes, secondsLeft, isHalfway });
    await pass(cluster, 250);
  }
  assert(
    seen[0].leftBytes > 80 * VALUE_BYTES && seen.some(({ isHalfway }) => isHalfway),
    JSON.stringify(seen),
  );
  const { atMs, secondsLeft = 0 } =
    seen.find(({ leftBytes }) => leftBytes < 35 * VALUE_BYTES) ?? assert.fail();
  const tookSeconds = (cluster.world.nowMs - atMs) / 1_000;
  assert(
    secondsLeft > tookSeconds / 3 && secondsLeft < 3 * tookSeconds,
    `${secondsLeft} s for ${tookSeconds}`,
  );
});

test("the node of a partition that is much larger than the others gives the rest away, and gets them back", async () => {
  const weighing = { unitBytesMin: 2 * VALUE_BYTES, afterMs: 5_000 };
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: 6, weighing });
  const [first] = cluster.nodes;
  const keyspace = () => first.node?.clusterMap.keyspaces[0] ?? assert.fail();
  const before = keyspace().placement;
  const tags = keysApart(6, 6);
  for (const tag of tags) await fill(cluster, tag, 1);
  await fill(cluster, tags[0], 30);
  await pass(cluster, 3_000);
  assert.equal(keyspace().weights, undefined, "it may not last");

  await until(cluster, "it is weighed", () => keyspace().weights !== undefined);
  await until(cluster, "all are in place", () => cluster.isInPlace);
  const { weights = {}, placement } = keyspace();
  const [heavy, ...others] = Object.keys(weights).map(Number);
  assert.deepEqual(others, []);
  const besideIn = (all: typeof before) => all.filter(([node]) => node === all[heavy][0]).length - 1;
  assert.deepEqual([besideIn(before) > 0, besideIn(placement)], [true, 0]);

  await fill(cluster, tags[0], 45);
  await pass(cluster, 10_000);
  assert.deepEqual(keyspace().weights, weights, "half as much again changes nothing");
  assert.equal(await ask(cluster, first, ["FLUSHDB"]), "OK");
  await until(cluster, "it is light again", () => keyspace().weights?.[heavy] === undefined);
  await until(cluster, "all are in place", () => cluster.isInPlace);
  assert.deepEqual(keyspace().placement, before);
});
