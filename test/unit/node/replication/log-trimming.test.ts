/** A node that has missed little of much data gets no snapshot (docs/adr/0052). */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { logIndex, META_GROUP } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { SnapshotSender } from "../../../../src/node/replication/snapshot-sender.js";
import type { CompressionMode } from "../../../../src/node/requests/writes/batch-compression.js";
import {
  ask,
  keysApart,
  narrowLinesTo,
  outcomeOf,
  pass,
  pipeline,
  startedCluster,
  until,
} from "../scenario.js";

const MB = 1_000_000;
const VALUE = "v".repeat(MB / 10);

/** Overwrites the same keys each time. */
async function write(cluster: SimCluster, sim: SimNode, megabytes: number, tag = "key"): Promise<void> {
  for (let mb = 0; mb < megabytes; mb += 1) {
    const sets = listOf(10, (i) => ["SET", `{${tag}}${mb}.${i}`, VALUE]);
    const replies = pipeline(cluster, cluster.nodes.indexOf(sim), sets);
    await until(cluster, "they are written", () => replies.length === sets.length);
    assert.deepEqual(new Set(replies), new Set(["OK"]));
    await pass(cluster, 200);
  }
}

/** With 24 MB in each partition. The leader of the first comes first. */
async function filledCluster(
  t: TestContext,
  missedBytesMax = 100 * MB,
  tags = ["key"],
  compression: CompressionMode = "never",
) {
  const options = { partitions: tags.length, storage: "model", logBytesKept: MB, missedBytesMax } as const;
  const cluster = await startedCluster({ ...options, compressing: { compression } });
  for (const tag of tags) await write(cluster, cluster.nodes[0], 24, tag);
  const leader = cluster.nodes[0].node?.status().partitions[0].leader;
  const nodes = cluster.nodes.toSorted((a, b) => Number(b.id === leader) - Number(a.id === leader));
  const reads = t.mock.method(SnapshotSender.prototype, "read").mock;
  const sweeps = t.mock.method(GroupReplica.prototype, "sweep").mock;
  return {
    cluster,
    nodes,
    /** Of the nodes that run. */
    replicas: async (): Promise<GroupReplica[]> => {
      sweeps.resetCalls();
      await pass(cluster, 600);
      return [...new Set(sweeps.calls.map((call) => call.this as GroupReplica))].filter(
        ({ id }) => id !== META_GROUP,
      );
    },
    /** Of how many partitions, once the node has all. */
    snapshotsFor: async (sim: SimNode): Promise<number> => {
      cluster.startSoon(sim);
      await pass(cluster, 5_000);
      for (const tag of tags)
        assert.equal(await ask(cluster, sim, ["SET", tag, "v"], { writeLevel: "all" }), "OK");
      return new Set(reads.calls.map((call) => call.this)).size;
    },
  };
}

const longestLog = (replicas: readonly GroupReplica[]): number =>
  Math.max(...replicas.map(({ core }) => core.logMemoryAfter(logIndex(core.status().firstIndex - 1))));

for (const [role, place] of [
  ["leader", 0],
  ["follower", 1],
] as const) {
  test(`a ${role} that was dead gets the log, which the others then let go of`, async (t) => {
    const { cluster, nodes, snapshotsFor, replicas } = await filledCluster(t);
    cluster.crash(nodes[place]);
    await write(cluster, nodes[2], 8);
    assert.equal(await snapshotsFor(nodes[place]), 0);
    assert(longestLog(await replicas()) < 2 * MB);
  });
}

test("so does one that was silent", async (t) => {
  const { cluster, nodes, snapshotsFor } = await filledCluster(t);
  const [leader, silent] = nodes;
  const undo = cluster.world.network.stall(leader.id, silent.id);
  await write(cluster, leader, 8);
  undo();
  assert.equal(await snapshotsFor(silent), 0);
});

test("and a leader whose connections break after another was elected", async (t) => {
  const { cluster, nodes, snapshotsFor } = await filledCluster(t);
  const [silent, ...others] = nodes;
  const undos = others.map(({ id }) => cluster.world.network.stall(silent.id, id));
  await pass(cluster, 3_000);
  cluster.crash(silent);
  for (const undo of undos) undo();
  await pass(cluster, 1_000);
  assert.equal(await snapshotsFor(silent), 0);
});

for (const [room, missedBytesMax, snapshots] of [
  ["the log", 100 * MB, 0],
  ["snapshots of partition and metadata, when the log on disk had no room", 0, 2],
] as const) {
  test(`of nodes that stop in turn, the first gets ${room}`, async (t) => {
    const { cluster, nodes, snapshotsFor } = await filledCluster(t, missedBytesMax);
    for (const sim of nodes) {
      await outcomeOf(cluster, "it stops", new Promise<void>((resolve) => cluster.stop(sim, resolve)));
      if (sim === nodes[0]) assert.equal(await ask(cluster, nodes[2], ["SET", "missed", "v"]), "OK");
    }
    for (const sim of nodes.slice(1)) cluster.startSoon(sim);
    assert.equal(await snapshotsFor(nodes[0]), snapshots);
  });
}

test("also from a replica that has come to lead since", async (t) => {
  const { cluster, nodes, snapshotsFor } = await filledCluster(t);
  const [leader, away] = nodes;
  cluster.crash(away);
  await write(cluster, leader, 8);
  cluster.crash(leader);
  cluster.startSoon(away);
  await pass(cluster, 5_000);
  assert.equal(await snapshotsFor(leader), 0);
});

test("all partitions together send it in rounds, and nothing twice", async (t) => {
  const tags = keysApart(3, 3);
  const { cluster, nodes, snapshotsFor } = await filledCluster(t, 100 * MB, tags);
  const [away, ...others] = nodes;
  cluster.crash(away);
  for (const tag of tags) await write(cluster, others[0], 8, tag);
  const lines = narrowLinesTo(cluster, away, 10_000);
  assert.equal(await snapshotsFor(away), 0);
  assert(lines.waitMsMax < 250 && lines.sentBytes < 25 * MB, JSON.stringify(lines));
});

test("for more than half of the data it gets a snapshot, and nothing further is kept", async (t) => {
  const { cluster, nodes, snapshotsFor, replicas } = await filledCluster(t);
  cluster.crash(nodes[0]);
  await write(cluster, nodes[2], 18);
  assert(longestLog(await replicas()) < 2 * MB);
  assert.equal(await snapshotsFor(nodes[0]), 1);
  cluster.crash(nodes[0]);
  await write(cluster, nodes[2], 5);
  for (const replica of await replicas())
    assert(longestLog([replica]) > 5 * MB, "the next time it is kept again");
});

test("compressed entries count for what they stand for", async (t) => {
  const { cluster, nodes, snapshotsFor } = await filledCluster(t, 100 * MB, ["key"], "always");
  cluster.crash(nodes[1]);
  await write(cluster, nodes[0], 24);
  assert((nodes[0].node?.compressionSavedBytes ?? 0) > 20 * MB);
  assert.equal(await snapshotsFor(nodes[1]), 1);
});

test("without room for all, one partition is given up and the other is not", async (t) => {
  const tags = keysApart(2, 2);
  const { cluster, nodes, snapshotsFor, replicas } = await filledCluster(t, 11 * MB, tags);
  cluster.crash(nodes[0]);
  await write(cluster, nodes[2], 8, tags[0]);
  await write(cluster, nodes[2], 4, tags[1]);
  assert(longestLog(await replicas()) < 6 * MB);
  assert.equal(await snapshotsFor(nodes[0]), 1);
});
