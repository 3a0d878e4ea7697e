/** A full connection is a pause, and no failure (docs/adr/0051). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../sim/cluster/cluster-options.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { listOf } from "../../../../src/core/lists.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { ask, electionsWithin, keysApart, pass, pipeline, startedCluster, until } from "../scenario.js";

/** Takes 3 s over a narrow line. */
const LARGE = "v".repeat(3_000_000);
const OPTIONS = {
  partitions: 3,
  storage: "model",
  valueBytesMax: 4_000_000,
  logBytesKept: 64_000_000,
} as const;

async function settledCluster(options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  const cluster = await startedCluster({ ...OPTIONS, ...options });
  await pass(cluster, 6_000);
  return cluster;
}

function narrow({ nodes, world }: SimCluster, bytesAMs = 1_000): void {
  for (const from of nodes) for (const to of nodes) world.network.setBandwidth(from.id, to.id, bytesAMs);
}

/** Returns the others. */
function congestFrom({ nodes, world }: SimCluster, sender: SimNode, timeMs: number): SimNode[] {
  const others = nodes.filter((sim) => sim !== sender);
  for (const { id } of others) world.network.congest(sender.id, id, timeMs);
  return others;
}

const isLeading = (sim: SimNode, seenBy: SimNode): boolean =>
  seenBy.node?.status().partitions.some(({ leader }) => leader === sim.id) === true;

const leaderFirst = ({ nodes }: SimCluster): SimNode[] =>
  nodes.toSorted((a, b) => Number(isLeading(b, b)) - Number(isLeading(a, a)));

function countLargeFrames({ world }: SimCluster): () => number {
  let count = 0;
  world.network.observers.push((_, frame) => {
    count += Math.floor(frame.length / LARGE.length);
  });
  return () => count;
}

for (const [name, options] of [
  ["three nodes", {}],
  ["leases", { readMode: "lease" }],
  ["nodes without a replica", { nodes: 5, replicas: 3 }],
] as const) {
  test(`with ${name}, a value that takes seconds to cross goes once, and brings no election`, async () => {
    const cluster = await settledCluster(options);
    narrow(cluster);
    const largeFrames = countLargeFrames(cluster);
    for (const node of cluster.nodes.keys()) {
      const replies = pipeline(cluster, node, [["SET", "k", LARGE]]);
      assert.equal(await electionsWithin(cluster, 8_000), 0);
      assert.deepEqual(replies, ["OK"]);
    }
    // To the leader, which one of them is itself, and to two followers.
    assert.equal(largeFrames(), 3 * cluster.nodes.length - 1);
  });
}

test("so does one in a command over partitions", async () => {
  const cluster = await settledCluster();
  // Longer than a transaction stays open otherwise.
  narrow(cluster, 600);
  const largeFrames = countLargeFrames(cluster);
  const [first, second, third] = keysApart(3, 3);
  for (const sim of cluster.nodes) {
    assert.equal(await ask(cluster, sim, ["MSET", first, LARGE, second, "v", third, "v"]), "OK");
    await pass(cluster, 500);
  }
  assert.equal(largeFrames(), 8);
});

test("a load on one partition through all nodes is answered", async () => {
  const cluster = await settledCluster();
  narrow(cluster, 4_000);
  const sets = listOf(40, (i) => ["SET", `{one}${i}`, LARGE.slice(0, 250_000)]);
  const replies = listOf(3, (node) => pipeline(cluster, node, sets));
  await until(cluster, "all are answered", () => replies.flat().length === 120);
  assert.deepEqual(new Set(replies.flat()), new Set(["OK"]));
});

test("eventual keyspaces wait for such a value at level all, also on a node without a replica", async () => {
  const { cluster, keyspace } = await eventualCluster(2, OPTIONS);
  await pass(cluster, 2_000);
  narrow(cluster, 800);
  const largeFrames = countLargeFrames(cluster);
  for (const sim of cluster.nodes) {
    assert.equal(await ask(cluster, sim, ["SET", "k", LARGE], { keyspace, writeLevel: "all" }), "OK");
  }
  assert.equal(largeFrames(), 4);
});

test("a strong write at level all waits for the one replica with a narrow line", async () => {
  const cluster = await settledCluster({ partitions: 1 });
  const [leader, follower] = leaderFirst(cluster);
  cluster.world.network.setBandwidth(leader.id, follower.id, 1_000);
  assert.equal(await ask(cluster, leader, ["SET", "k", LARGE], { writeLevel: "all" }), "OK");
});

test("a minority refuses soon, though its own connection is full", async () => {
  const cluster = await settledCluster({ partitions: 1, nodes: 5, replicas: 5 });
  const { network, nowMs } = cluster.world;
  const [leader, follower, ...majority] = leaderFirst(cluster);
  network.congest(leader.id, follower.id, 60_000);
  for (const from of majority) for (const to of [leader, follower]) network.stall(from.id, to.id);
  assert((await ask(cluster, follower, ["GET", "k"])) instanceof MinikeyError);
  assert(cluster.world.nowMs - nowMs < 5_000, `${cluster.world.nowMs - nowMs} ms`);
});

test("the sender stays active, and leads for 12 s and no longer", async () => {
  const cluster = await settledCluster();
  const [sender] = cluster.nodes;
  const [other] = congestFrom(cluster, sender, 60_000);
  assert.equal(await electionsWithin(cluster, 11_000), 0);
  assert(isLeading(sender, sender) && isLeading(sender, other));
  assert.deepEqual(
    other.node?.status().members.map(({ state }) => state),
    ["active", "active", "active"],
  );
  await until(
    cluster,
    "it leads nothing",
    () => !isLeading(sender, sender) && !isLeading(sender, other),
    3_000,
  );
});

test("a sender that hangs in the middle of a frame is replaced as soon as any other", async () => {
  const cluster = await settledCluster();
  const [sender] = cluster.nodes;
  const others = congestFrom(cluster, sender, 60_000);
  await pass(cluster, 2_000);
  for (const { id } of others) cluster.world.network.stall(sender.id, id);
  assert((await electionsWithin(cluster, 1_400)) > 0);
});

test("so is one whose line only trickles", async () => {
  const cluster = await settledCluster();
  narrow(cluster, 300);
  congestFrom(cluster, cluster.nodes[0], 60_000);
  assert((await electionsWithin(cluster, 1_400)) > 0);
});

test("afterwards a request has its usual time again", async () => {
  const cluster = await settledCluster();
  for (const sim of cluster.nodes) congestFrom(cluster, sim, 2_000);
  await pass(cluster, 3_000);
  const [first, second, third] = cluster.nodes;
  for (const { id } of [first, second]) cluster.world.network.stall(third.id, id);
  await pass(cluster, 1_500);
  const beganMs = cluster.world.nowMs;
  assert((await ask(cluster, first, ["SET", "k", "v"], { writeLevel: "all" })) instanceof MinikeyError);
  assert(cluster.world.nowMs - beganMs < 1.2 * cluster.requestTimeoutMs);
});
