/** A partition that has more to apply than a turn has time for: its clients wait, and all else goes on. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { differences } from "../../../../sim/checks/replicas.js";
import type { SimCluster } from "../../../../sim/cluster/cluster.js";
import type { Message } from "../../../../src/codec/raft-types.js";
import { EditableTree } from "../../../../src/collections/editable-tree.js";
import { allocBytes } from "../../../../src/core/bytes.js";
import { BackgroundWork } from "../../../../src/node/pacing/background-work.js";
import { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { ApplyQueue } from "../../../../src/node/replication/apply-queue.js";
import { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { Groups } from "../../../../src/node/replication/groups.js";
import { DeflateCompressor } from "../../../../src/platform/deflate.js";
import { replies as answersTo } from "../connections.js";
import { commandEntry } from "../partition/partition-fixture.js";
import {
  ask,
  keysApart,
  mostInOneTurn,
  partitionOfKey,
  pass,
  pipeline,
  startedCluster,
  until,
} from "../scenario.js";

const [A, B, C] = keysApart(3, 3);
/** One of those whose nodes have time for one step a turn (sim/cluster/cluster.ts). */
const BUSY_SEED = 6;

const members = (count: number, prefix = ""): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

async function busyCluster(stepMs: number, nodes = 3): Promise<SimCluster> {
  const cluster = await startedCluster({ seed: BUSY_SEED, nodes, replicas: 3 });
  await pass(cluster, 5_000);
  for (const { process } of cluster.nodes) process!.turnGapMs = stepMs;
  return cluster;
}

/** The replicas of `A` hear from their leader, but get neither entries nor snapshots. */
function withholdData(t: TestContext) {
  const step = Reflect.get(GroupReplica.prototype, "step");
  return t.mock.method(GroupReplica.prototype, "step", function (this: GroupReplica, message: Message) {
    const hasData = message.type === "snapshot" || (message.type === "append" && message.entries.length > 0);
    if (!hasData || this.id !== partitionOfKey(A, 3)) step.call(this, message);
  });
}

test("heavy commands, and many of middling weight, are applied a little in each turn", async (t) => {
  const cluster = await busyCluster(1);
  const inserts = t.mock.method(EditableTree.prototype, "insertAt").mock;
  const counts = [1, 3_000, 3_000, ...Array.from({ length: 30 }, () => 100)];
  const replies = pipeline(
    cluster,
    0,
    counts.map((count, i) => ["SADD", A, ...members(count, `${i}:`)]),
  );
  const [most] = await mostInOneTurn(cluster, [inserts], () => replies.length === counts.length);
  assert.deepEqual(replies, counts);
  assert.equal(most, 1_000);
  await until(cluster, "all replicas are alike", () => differences(cluster).length === 0);
  assert.equal(inserts.callCount(), 3 * 9_001);
});

test("the more commands have to go through, the fewer share an entry", async (t) => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1 });
  await ask(cluster, cluster.nodes[0], ["RPUSH", A, ...members(2_048)]);
  await ask(cluster, cluster.nodes[0], ["SADD", B, ...members(600)]);
  const applied = t.mock.method(PartitionMachine.prototype, "apply").mock;
  for (const [words, most] of [
    [["LREM", A, "0", "x"], 15],
    [["LREM", A, "1", "x"], 40],
    [["SUNIONSTORE", B, B], 3],
    [["SUNIONSTORE", C, C], 40],
  ] as const) {
    applied.resetCalls();
    const replies = pipeline(
      cluster,
      0,
      Array.from({ length: 40 }, () => words),
    );
    await until(cluster, "all are answered", () => replies.length === 40);
    assert.equal(Math.max(...applied.calls.map(({ result }) => result?.replies.length ?? 0)), most);
  }
});

test("beside a command of six seconds other partitions answer, and its own makes clients wait without an error", async (t) => {
  const cluster = await busyCluster(20);
  const applied = t.mock.method(PartitionMachine.prototype, "apply").mock;
  const heavy = pipeline(cluster, 0, [["SADD", A, ...members(20_000)]]);
  await pass(cluster, 500);
  const reads = [0, 1, 2].map((node) => pipeline(cluster, node, [["SISMEMBER", A, "0"]]));
  const writes = [0, 1, 2].map((node) => pipeline(cluster, node, [["SADD", A, `of ${node}`]]));
  await pass(cluster, 4_000);
  assert.equal(await ask(cluster, cluster.nodes[1], ["INCR", B]), 1);
  assert.equal(await ask(cluster, cluster.nodes[1], ["SCARD", A], { readLevel: "stale" }), 0);
  const all = [heavy, ...reads, ...writes];
  assert.deepEqual(all.flat(), []);
  await until(cluster, "all are answered", () => all.flat().length === all.length);
  assert.deepEqual(all.flat(), [20_000, 1, 1, 1, 1, 1, 1]);
  await pass(cluster, 1_000);
  const large = applied.calls.filter(({ arguments: [{ data }] }) => data.length > 20_000);
  assert.equal(large.length, 3, "it is not sent again");
});

/** Of five nodes: the index of one without a replica of `A`, and those with one. */
async function withoutReplica() {
  const cluster = await busyCluster(20, 5);
  const placed = cluster.nodes[0].node?.clusterMap.keyspaces[0].placement[partitionOfKey(A, 3)] ?? [];
  const asked = cluster.nodes.findIndex(({ id }) => !placed.includes(id));
  return { cluster, asked, holders: placed.map((id) => cluster.nodeNamed(id)) };
}

test("so it does at a node without a replica that has sent the command", async () => {
  const { cluster, asked } = await withoutReplica();
  const startMs = cluster.world.nowMs;
  const heavy = pipeline(cluster, asked, [["SADD", A, ...members(20_000)]]);
  await pass(cluster, 500);
  const other = pipeline(cluster, asked, [["SADD", A, "other"]]);
  await until(cluster, "both are answered", () => heavy.length + other.length === 2);
  assert.deepEqual([...heavy, ...other], [20_000, 1]);
  assert(cluster.world.nowMs - startMs > 5_000);
});

test("and at one that has not, since the leader tells it", async () => {
  const { cluster, asked, holders } = await withoutReplica();
  pipeline(cluster, cluster.nodes.indexOf(holders[0]), [["SADD", A, ...members(20_000)]]);
  await pass(cluster, 500);
  const startMs = cluster.world.nowMs;
  const [write, read] = [
    ["SADD", A, "other"],
    ["SISMEMBER", A, "19999"],
  ].map((words) => pipeline(cluster, asked, [words]));
  await until(cluster, "both are answered", () => write.length + read.length === 2);
  assert.deepEqual([...write, ...read], [1, 1]);
  assert(cluster.world.nowMs - startMs > 5_000);
});

test("also inside a transaction", async () => {
  const { cluster, asked } = await withoutReplica();
  const startMs = cluster.world.nowMs;
  const commands = [["MULTI"], ["SADD", A, ...members(20_000)], ["EXPIRE", A, "60"], ["EXEC"]];
  assert.deepEqual((await answersTo(cluster, cluster.nodes[asked], commands)).at(-1), [20_000, 1]);
  assert(cluster.world.nowMs - startMs > 5_000);
});

test("but not once that partition has lost its majority", async () => {
  const { cluster, asked, holders } = await withoutReplica();
  const heavy = pipeline(cluster, asked, [["SADD", A, ...members(20_000)]]);
  await pass(cluster, 500);
  for (const sim of holders.slice(1)) cluster.crash(sim);
  await until(cluster, "it is answered", () => heavy.length === 1, 10_000);
  assert.match(String(heavy[0]), /may or may not be applied/);
});

test("a client waits for a busy partition for 30 s at most", async () => {
  const cluster = await busyCluster(20);
  const startMs = cluster.world.nowMs;
  const replies = pipeline(cluster, 0, [["RPUSH", A, ...members(120_000)]]);
  await until(cluster, "it is answered", () => replies.length === 1, 30_100);
  assert.match(String(replies[0]), /may or may not be applied/);
  assert.ok(cluster.world.nowMs - startMs > 25_000);
});

test("a transaction that needs a busy partition shares its commit with no other", async () => {
  const cluster = await busyCluster(20);
  pipeline(cluster, 0, [["SADD", A, ...members(40_000)]]);
  await pass(cluster, 3_000);
  pipeline(cluster, 0, [["MSET", `{${A}}1`, "x", `{${B}}1`, "x"]]);
  assert.equal(await ask(cluster, cluster.nodes[0], ["MSET", B, "x", C, "x"]), "OK");
});

test("a node that starts is not ready before it has applied its log, and one that runs stays ready", async () => {
  const cluster = await busyCluster(20);
  const [first, , last] = cluster.nodes;
  pipeline(cluster, 0, [["SADD", A, ...members(20_000)]]);
  await pass(cluster, 1_000);
  assert.equal(first.node?.status().ready, true);
  cluster.crash(last);
  cluster.startSoon(last);
  await until(cluster, "it runs", () => last.node !== undefined);
  last.process!.turnGapMs = 20;
  await until(cluster, "it is ready", () => last.node?.status().ready === true);
  assert.equal(await ask(cluster, last, ["SCARD", A], { readLevel: "stale" }), 20_000);
});

test("nor before it has the few entries that it has missed, when these are slow to come", async (t) => {
  const cluster = await busyCluster(0);
  const [first, , last] = cluster.nodes;
  cluster.crash(last);
  await pass(cluster, 2_000);
  assert.equal(await ask(cluster, first, ["SADD", A, ...members(2_000)]), 2_000);
  await pass(cluster, 1_000);
  const slow = withholdData(t);
  cluster.startSoon(last);
  await pass(cluster, 4_000);
  assert.equal(last.node?.status().ready, false);
  slow.mock.restore();
  await until(cluster, "it is ready", () => last.node?.status().ready === true);
  assert.equal(await ask(cluster, last, ["SCARD", A], { readLevel: "stale" }), 2_000);
});

test("nor before a new leader has committed an entry, which tells what earlier ones have", async (t) => {
  const cluster = await busyCluster(0);
  for (const node of cluster.nodes) cluster.crash(node);
  const slow = withholdData(t);
  for (const node of cluster.nodes) cluster.startSoon(node);
  const isReady = ({ node }: SimCluster["nodes"][number]) => node?.status().ready === true;
  await pass(cluster, 4_000);
  assert.deepEqual(cluster.nodes.map(isReady), [false, false, false]);
  slow.mock.restore();
  await until(cluster, "all are ready", () => cluster.nodes.every(isReady));
});

test("backlogs get a quarter of the time that the foreground owes them, from 5 to 100 ms a turn", () => {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const givenMs: number[] = [];
  const after = (_: number, run: () => void) => {
    timers.push(run);
    return () => undefined;
  };
  const clock = { monotonicMs: () => nowMs, after };
  const background = new BackgroundWork(clock);
  const flushed = { flush: () => undefined };
  const events = { scheduleTurn: () => undefined, onProgress: () => undefined };
  const parts = [{ clock, background, log: flushed, transport: flushed }, {}, events];
  const groups = new Groups(...(parts as unknown as ConstructorParameters<typeof Groups>));
  const applyUntil = (endMs: number): void => {
    givenMs.push(endMs - nowMs);
    nowMs = endMs;
  };
  const idle = () => undefined;
  groups.add({
    id: 1,
    hasBacklog: true,
    canApply: true,
    sendAhead: idle,
    advance: idle,
    applyUntil,
  } as unknown as GroupReplica);
  groups.advance();
  for (const othersMs of [1, 40, 2, 500, 0]) {
    nowMs += othersMs;
    background.spend(() => {
      nowMs += 30;
    });
    timers.pop()?.();
    groups.advance();
    groups.advance();
  }
  assert.deepEqual(givenMs, [5, 10, 8, 100, 75]);
});

test("no more than 64 MiB of entries wait behind the one that is next", () => {
  const applied: number[] = [];
  const queue = new ApplyQueue({
    expander: new DeflateCompressor(),
    monotonicMs: () => 1,
    precompute: () => undefined,
    apply: ({ index }) => applied.push(index),
  });
  const data = allocBytes(16 * 1024 * 1024);
  queue.add(Array.from({ length: 8 }, (_, i) => commandEntry(i + 1, data)));
  queue.work(0);
  assert.deepEqual(applied, [1, 2, 3]);
  queue.work(0);
  assert.deepEqual(applied, [1, 2, 3, 4]);
});

test("nor do more wait for the disk, and none when all are to be applied", () => {
  let applied = 0;
  const queue = new ApplyQueue({
    expander: new DeflateCompressor(),
    preloads: { mustWait: () => true },
    monotonicMs: () => 1,
    precompute: () => undefined,
    apply: () => (applied += 1),
  });
  const data = allocBytes(16 * 1024 * 1024);
  queue.add(Array.from({ length: 8 }, (_, i) => commandEntry(i + 1, data)));
  queue.work(100);
  assert.equal(applied, 3);
  queue.work(Number.POSITIVE_INFINITY);
  assert.equal(applied, 8);
});
