/** A new replica is filled with rests, so that clients notice little; one that makes up for a lost one is not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../sim/world/world.js";
import { SnapshotPace } from "../../../src/node/replication/snapshot-pace.js";
import { EventualPartition } from "./eventual/eventual-partition.js";
import { ask, pass, startedCluster, until } from "./scenario.js";

test("snapshots rest while a node that was alone becomes three, and not for a disk that was lost", async (t) => {
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const cluster = await startedCluster({ nodes: 3, newcomers: 2, partitions: 1, logBytesKept: 0 });
  const [first, second, third] = cluster.nodes;
  const votes = () =>
    first.node?.status().partitions[0].replicas.filter(({ role }) => role !== "learner").length;
  for (let i = 0; i < 10; i += 1) assert.equal(await ask(cluster, first, ["SET", `k${i}`, "v"]), "OK");
  for (const [i, node] of [second, third].entries()) {
    await pass(cluster, 3_000);
    turns.resetCalls();
    cluster.startSoon(node);
    await until(cluster, `${node.id} votes`, () => votes() === i + 2);
    assert.ok(
      turns.calls.some(({ arguments: [, restTimes] }) => restTimes > 0),
      `${node.id} was filled in a hurry`,
    );
  }

  await pass(cluster, 3_000);
  turns.resetCalls();
  cluster.crash(third);
  cluster.wipe(third);
  await pass(cluster, 6_000);
  cluster.startSoon(third);
  await until(cluster, "its vote is gone", () => votes() === 2);
  await until(cluster, "it votes again", () => votes() === 3);
  assert.equal(turns.callCount(), 0);
});

/** How long the fourth node takes to have all keys of the third, in the simulation's time. */
async function eventualFillMs(isThirdLost: boolean): Promise<number> {
  const world = new World(1);
  const partition = await new EventualPartition(world, { nodes: 4, replicas: 3 }).start();
  const [a, b, c, d] = partition.nodes;
  const keys = 200;
  await partition.pass(100);
  for (let i = 0; i < keys; i += 1) a.write(["SET", `k${i}`, "v".repeat(10_000)], () => undefined);
  await partition.until(() => b.content.size === keys && partition.isEqual, 5_000, "equal");
  if (isThirdLost) partition.crash(c);
  partition.place(a, b, d);
  const size = () => (d.isHolding ? d.content.size : 0);
  await partition.until(() => size() > 0, 20_000, "begun");
  const startMs = world.nowMs;
  await partition.until(() => size() === keys, 20_000, "filled");
  return world.nowMs - startMs;
}

test("an eventual replica is filled with rests, unless another one is away", async () => {
  const [calmMs, hurriedMs] = [await eventualFillMs(false), await eventualFillMs(true)];
  assert.ok(calmMs > 4 * hurriedMs, `${calmMs} ms, and ${hurriedMs} ms in a hurry`);
});
