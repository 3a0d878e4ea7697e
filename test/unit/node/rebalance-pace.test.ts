/** `rebalance-pace`: the operator says whether moves and splits rest. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { CopyPace } from "../../../src/node/cluster/splits/copy-pace.js";
import { FillPace } from "../../../src/node/eventual/links/fill-pace.js";
import { REBALANCE_PACES, type RebalancePace } from "../../../src/node/protocol/database.js";
import { SnapshotPace } from "../../../src/node/replication/snapshot-pace.js";
import { SnapshotSender } from "../../../src/node/replication/snapshot-sender.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { ask, outcomeOf, pass, startedCluster, until } from "./scenario.js";

const NAME = "filled";

async function setPace(cluster: SimCluster, { node }: SimNode, pace: RebalancePace): Promise<void> {
  assert.equal(await outcomeOf(cluster, "the pace is set", node?.members.setRebalancePace(pace)), undefined);
}

/** One node with a keyspace of one partition, and another that can join. */
async function filledNode(consistency: "strong" | "eventual", keys: number): Promise<SimCluster> {
  const cluster = await startedCluster({ nodes: 2, newcomers: 1, partitions: 1, storage: "files" });
  const [first] = cluster.nodes;
  const options = { name: NAME, consistency, storage: "disk", partitions: 1, replicas: 2 } as const;
  await outcomeOf(cluster, "there is a keyspace", first.node?.createKeyspace(options));
  const keyspace = first.node!.clusterMap.keyspaces[1].id;
  for (let i = 0; i < keys; i += 500) {
    const pairs = Array.from({ length: 500 }, (_, k) => [`key:${i + k}`, "v".repeat(300)]);
    assert.equal(await ask(cluster, first, ["MSET", ...pairs.flat()], { keyspace }), "OK");
  }
  return cluster;
}

async function untilJoined(cluster: SimCluster): Promise<void> {
  const hasJoined = () => cluster.nodes[1].node !== undefined && cluster.isReady && cluster.isInPlace;
  await until(cluster, "the second node has its copies", hasJoined);
}

test("the pace holds on the node that was asked at once, then on all, and after their restart", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1 });
  const paces = () => cluster.nodes.map(({ node }) => node?.members.rebalancePace).join();
  assert.equal(paces(), "gentle,gentle,gentle");
  for (const sim of cluster.nodes) {
    for (const pace of REBALANCE_PACES) {
      await setPace(cluster, sim, pace);
      assert.equal(sim.node?.members.rebalancePace, pace);
    }
  }
  for (const sim of cluster.nodes) cluster.crash(sim);
  for (const sim of cluster.nodes) cluster.startSoon(sim);
  await until(cluster, "all are fast", () => paces() === "fast,fast,fast");
});

test("a snapshot that is under way ends its rests, and does not begin anew", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await filledNode("strong", 20_000);
  const [first, second] = cluster.nodes;
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const chunks = t.mock.method(SnapshotSender.prototype, "read").mock;
  const offsets = () => chunks.calls.map(({ arguments: [{ offsetBytes }] }) => offsetBytes);
  cluster.startSoon(second);
  await until(cluster, "it is under way", () => offsets().some((offsetBytes) => offsetBytes > 100_000));
  assert.ok(turns.callCount() > 0);
  await setPace(cluster, first, "fast");
  assert.equal(first.node?.moves()?.pace, "fast");
  for (const mock of [turns, chunks]) mock.resetCalls();
  await untilJoined(cluster);
  assert.equal(turns.callCount(), 0);
  const steps = offsets()
    .slice(1)
    .map((offsetBytes, i) => offsetBytes - offsets()[i]);
  assert.ok(offsets()[0] > 100_000 && Math.min(...steps) >= 0, `chunks at ${offsets().join()}`);
  assert.ok(Math.max(...steps) > 1_000_000, "chunks are full");
});

test("a snapshot that is gentle again does not rest for the time in which it was fast", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await filledNode("strong", 40_000);
  const [first, second] = cluster.nodes;
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const chunks = t.mock.method(SnapshotSender.prototype, "read").mock;
  const isBeyond = (bytes: number) => chunks.calls.some(({ arguments: [read] }) => read.offsetBytes > bytes);
  cluster.startSoon(second);
  await until(cluster, "it is under way", () => isBeyond(100_000));
  await setPace(cluster, first, "fast");
  await until(cluster, "it is fast", () => isBeyond(3_000_000));
  turns.resetCalls();
  await setPace(cluster, first, "gentle");
  await untilJoined(cluster);
  const hasRested = turns.calls.map(({ arguments: [, , beforeMs] }) => beforeMs !== undefined);
  assert.deepEqual(hasRested.slice(0, 2), [false, true]);
});

for (const pace of REBALANCE_PACES) {
  const how = `${pace === "fast" ? "without" : "with"} rests at the pace '${pace}'`;

  test(`an eventual replica is filled ${how}`, async (t) => {
    const cluster = await filledNode("eventual", 5_000);
    await setPace(cluster, cluster.nodes[0], pace);
    // Until no hint is left, by which the new one would get the keys.
    await pass(cluster, 15_000);
    const restsMs: number[] = [];
    const rest = Reflect.get(FillPace.prototype, "rest");
    t.mock.method(FillPace.prototype, "rest", function (this: FillPace, askNext: () => void) {
      const fromMs = cluster.world.nowMs;
      rest.call(this, () => {
        restsMs.push(cluster.world.nowMs - fromMs);
        askNext();
      });
    });
    cluster.startSoon(cluster.nodes[1]);
    await untilJoined(cluster);
    assert.ok(restsMs.length > 5);
    assert.equal(Math.max(...restsMs) === 0, pace === "fast");
  });

  for (const consistency of ["strong", "eventual"] as const) {
    test(`${consistency} partitions are split ${how}`, async (t) => {
      const cluster = await filledNode(consistency, 2_000);
      const [first] = cluster.nodes;
      await setPace(cluster, first, pace);
      const steps = t.mock.method(CopyPace.prototype, "inTurn").mock;
      assert.equal(await outcomeOf(cluster, "it begins", first.node?.splitKeyspace(NAME, 2)), undefined);
      await until(cluster, "keys are copied", () => steps.callCount() >= 2);
      for (const call of steps.calls) assert.equal(call.arguments[0], pace === "fast");
    });
  }
}
