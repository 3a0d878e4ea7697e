/** A new replica is filled with rests, so that clients notice little; one that makes up for a lost one is not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../sim/world/world.js";
import { FillPace } from "../../../src/node/eventual/links/fill-pace.js";
import { SnapshotPace } from "../../../src/node/replication/snapshot-pace.js";
import { SnapshotSender } from "../../../src/node/replication/snapshot-sender.js";
import { EventualPartition, type PartitionNode } from "./eventual/eventual-partition.js";
import { ask, pass, startedCluster, until } from "./scenario.js";

test("snapshots rest while a node that was alone becomes three, and not for a disk that was lost", async (t) => {
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const chunks = t.mock.method(SnapshotSender.prototype, "read").mock;
  const cluster = await startedCluster({ nodes: 3, newcomers: 2, partitions: 1, logBytesKept: 0 });
  const [first, second, third] = cluster.nodes;
  const votes = () =>
    first.node?.status().partitions[0].replicas.filter(({ role }) => role !== "learner").length;
  const begin = async () => {
    await pass(cluster, 6_000);
    for (const mock of [turns, chunks]) mock.resetCalls();
  };
  for (let i = 0; i < 10; i += 1) assert.equal(await ask(cluster, first, ["SET", `k${i}`, "v"]), "OK");
  for (const [i, node] of [second, third].entries()) {
    await begin();
    cluster.startSoon(node);
    await until(cluster, `${node.id} votes`, () => votes() === i + 2);
    assert.ok(chunks.callCount() > 0);
    assert.equal(turns.callCount(), chunks.callCount(), `${node.id} was filled in a hurry`);
  }

  cluster.crash(third);
  cluster.wipe(third);
  await begin();
  cluster.startSoon(third);
  await until(cluster, "its vote is gone", () => votes() === 2);
  await until(cluster, "it votes again", () => votes() === 3);
  assert.ok(chunks.callCount() > 0);
  assert.equal(turns.callCount(), 0);
});

test("snapshots do not rest while a voter is away", async (t) => {
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const cluster = await startedCluster({
    nodes: 4,
    replicas: 3,
    partitions: 1,
    logBytesKept: 0,
    replaceAfterMs: 3_000,
  });
  const holders = () => cluster.newestMap?.keyspaces[0].placement[0] ?? [];
  const spare = cluster.nodes.find(({ id }) => !holders().includes(id))!;
  assert.equal(await ask(cluster, spare, ["SET", "k", "v"]), "OK");
  await pass(cluster, 1_000);
  const chunks = t.mock.method(SnapshotSender.prototype, "read").mock;
  cluster.crash(cluster.nodes.find(({ id }) => holders().includes(id))!);
  const isVoting = () =>
    spare.node
      ?.status()
      .partitions[0].replicas.some(({ node, role }) => node === spare.id && role !== "learner") === true;
  await until(cluster, "another has taken its place", () => chunks.callCount() > 0 && isVoting());
  assert.equal(turns.callCount(), 0);
});

test("a page of an eventual replica is followed by four times its work, whatever the way takes", () => {
  let [nowMs, isUrgent] = [0, false];
  const rests: number[] = [];
  const pace = new FillPace({
    nowMs: () => nowMs,
    isUrgent: () => isUrgent,
    after(delayMs, run) {
      rests.push(delayMs);
      nowMs += delayMs;
      run();
    },
  });
  let asked = 0;
  const round = (tookMs: number): void => {
    nowMs += tookMs;
    pace.rest(() => {
      asked += 1;
    });
  };
  for (const tookMs of [50, 60, 50, 400, 2_000]) round(tookMs);
  isUrgent = true;
  round(60);
  assert.deepEqual([asked, rests], [6, [40, 600]]);
});

type Fault = (partition: EventualPartition, third: PartitionNode) => Promise<void> | void;

const FAULTS: readonly (readonly [when: string, isResting: boolean, fault: Fault])[] = [
  ["all others are well", true, () => undefined],
  ["another is away", false, (partition, third) => partition.crash(third)],
  [
    "another is gone for good",
    false,
    (partition, third) => {
      partition.crash(third);
      partition.remove(third);
    },
  ],
];

for (const [when, isResting, fault] of FAULTS) {
  test(`an eventual replica is filled ${isResting ? "with" : "without"} rests when ${when}`, async (t) => {
    const rests = t.mock.method(FillPace.prototype, "rest").mock;
    const partition = await new EventualPartition(new World(1), { nodes: 4, replicas: 3 }).start();
    const [a, b, c, d] = partition.nodes;
    const keys = 100;
    await partition.pass(100);
    for (let i = 0; i < keys; i += 1) a.write(["SET", `k${i}`, "v".repeat(10_000)], () => undefined);
    await partition.until(() => b.content.size === keys && partition.isEqual, 5_000, "equal");
    // Until no hint is left, by which the new one would get the keys.
    await partition.pass(15_000);
    await fault(partition, c);
    partition.place(a, b, d);
    await partition.until(() => d.isHolding && d.content.size === keys, 20_000, "filled");
    assert.ok(isResting ? rests.callCount() > 10 : rests.callCount() === 0, `${rests.callCount()} rests`);
  });
}
