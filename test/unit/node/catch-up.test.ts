/** A node that was away gets what it lacks, and nobody else waits for that (docs/adr/0050). */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ClientLevels, newContext } from "../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { PartitionTrees } from "../../../src/node/eventual/links/partition-trees.js";
import { MergePace } from "../../../src/node/eventual/replicas/merge-pace.js";
import { EventualReplica } from "../../../src/node/eventual/replicas/replica.js";
import { EventualState } from "../../../src/node/eventual/replicas/state.js";
import { eventualCluster } from "./eventual/eventual-cluster.js";
import { ask, mostInOneTurn, narrowLinesTo, pass, startedCluster, until } from "./scenario.js";

const KIB = 1024;
const MIB = 1024 * KIB;
const PIPELINE = 100;
const LARGE = "v".repeat(8 * KIB);

/** Through the first node, while the last is dead. */
async function writeWithoutLast(cluster: SimCluster, keys: number, value: string, levels: ClientLevels = {}) {
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 2_000);
  const context = newContext(levels);
  let written = 0;
  const onReply = (reply: unknown): void => {
    assert.equal(reply, "OK");
    written += 1;
  };
  for (let i = 1; i <= keys; i += 1) {
    cluster.submissions.submit(cluster.nodes[0], ["SET", `key${i}`, value], context, onReply);
    if (i % PIPELINE === 0) await until(cluster, "they are written", () => written === i);
  }
  await pass(cluster, 1_000);
}

function startBehindLines(cluster: SimCluster, bytesAMs: number) {
  cluster.startSoon(cluster.nodes[2]);
  return narrowLinesTo(cluster, cluster.nodes[2], bytesAMs);
}

/** From now on the eventual replicas of the last node; and how many keys they have. */
function watchKeys(t: TestContext): () => number {
  const { mock } = t.mock.method(EventualState.prototype, "apply");
  const states = new Set<EventualState>();
  return () => {
    for (const call of mock.calls)
      if ((call.this as EventualState).live > 0) states.add(call.this as EventualState);
    mock.resetCalls();
    return [...states].reduce((sum, { live }) => sum + live, 0);
  };
}

/** Each record that anybody looks up takes 20 µs, by the clocks of these nodes. */
function slowLookups(t: TestContext, nodes: readonly SimNode[]) {
  const { mock } = t.mock.method(EventualState.prototype, "stored");
  for (const { process } of nodes) {
    assert(process !== undefined);
    const monotonicMs = process.clock.monotonicMs.bind(process.clock);
    process.clock.monotonicMs = () => monotonicMs() + mock.callCount() / 50;
  }
  return mock;
}

for (const way of ["hints", "trees"]) {
  test(`eventual records are read and merged at most 1,500 a turn, by ${way}`, async (t) => {
    const { cluster, keyspace } = await eventualCluster(3, {}, 12);
    await writeWithoutLast(cluster, 12_000, "v", { keyspace });
    const [first, , last] = cluster.nodes;
    if (way === "trees") cluster.crash(first);
    const countKeys = watchKeys(t);
    cluster.startSoon(last);
    await until(cluster, "it runs", () => last.process?.isAlive === true);
    const lookups = slowLookups(t, cluster.nodes.slice(way === "trees" ? 1 : 0));
    const reads = t.mock.method(EventualState.prototype, "keysOfLeaf").mock;
    const [most] = await mostInOneTurn(cluster, [lookups], () => countKeys() === 12_000);
    assert(most <= 1_500, `${most} records in one turn`);
    assert(
      reads.calls.every(({ stack }) => stack.stack?.includes("background-work")),
      "leaves are read in steps",
    );
  });
}

test("hints leave a round at a time, and no trees are compared while they come", async (t) => {
  const { cluster, keyspace } = await eventualCluster(3);
  await writeWithoutLast(cluster, 1_200, LARGE, { keyspace });
  const countKeys = watchKeys(t);
  const comparisons = t.mock.method(PartitionTrees.prototype, "onMessage").mock;
  const lines = startBehindLines(cluster, KIB);
  await until(cluster, "it has all keys", () => countKeys() === 1_200);
  assert(lines.waitMsMax < 1_300, `a frame waited for ${lines.waitMsMax} ms`);
  assert.equal(comparisons.callCount(), 0);
});

test("no more than 32,768 writes and a range a partition are handed off to one node at a time", async (t) => {
  const { cluster, keyspace } = await eventualCluster(3, { storage: "model" });
  await writeWithoutLast(cluster, 36_000, "v", { keyspace });
  t.mock.method(MergePace.prototype, "admit", () => undefined);
  const ranges = t.mock.method(EventualReplica.prototype, "take").mock;
  cluster.startSoon(cluster.nodes[2]);
  await pass(cluster, 2_000);
  const writes = 256 * ranges.callCount();
  assert(writes >= 32_768 && writes <= 32_768 + 3 * 256, `${writes} writes`);
});

test("where a line carries less than is written, each partition has its turn", async (t) => {
  const { cluster, keyspace } = await eventualCluster(2, { nodes: 2, replicas: 2, storage: "model" }, 64);
  const [first, second] = cluster.nodes;
  await pass(cluster, 1_000);
  cluster.world.network.setBandwidth(first.id, second.id, 4 * KIB);
  const ranges = t.mock.method(EventualReplica.prototype, "take").mock;
  const context = newContext({ keyspace });
  for (let i = 1; i <= 6_500; i += 1) {
    cluster.submissions.submit(first, ["SET", `key${i}`, LARGE.slice(4 * KIB)], context, () => undefined);
    if (i % 26 === 0) await pass(cluster, 20);
    if (i === 3_000) ranges.resetCalls();
  }
  assert.equal(new Set(ranges.calls.map((call) => call.this)).size, 64);
});

/** By a real engine: the chunks of the model are tiny. */
async function sendSnapshots(partitions: number, keys: number, bytesAMs: number) {
  const cluster = await startedCluster({ partitions, logBytesKept: 0, storage: "files" });
  await writeWithoutLast(cluster, keys, LARGE);
  const lines = startBehindLines(cluster, bytesAMs);
  const last = cluster.nodes[2];
  await until(cluster, "it is ready", () => last.node?.status().ready === true, 60_000);
  assert.equal(await ask(cluster, last, ["DBSIZE"]), keys);
  return lines;
}

test("the snapshots of many partitions take turns, and no chunk is sent twice", async () => {
  const { sentBytes, waitMsMax } = await sendSnapshots(12, 1_500, 5 * KIB);
  assert(waitMsMax < 450, `a frame waited for ${waitMsMax} ms`);
  assert(sentBytes < 13 * MIB, `${sentBytes} bytes`);
});

test("where a chunk takes longer than an election time-out, only the first few are sent twice", async () => {
  const { sentBytes } = await sendSnapshots(1, 1_000, KIB);
  assert(sentBytes < 11 * MIB, `${sentBytes} bytes`);
});
