/** What the library sends shares commits with transactions, and each of its numbers is still applied once (docs/adr/0057). */
import assert from "node:assert/strict";
import { before, type TestContext, test } from "node:test";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { listOf } from "../../../../../src/core/lists.js";
import { STAGED_REPLIES } from "../../../../../src/node/replication/log-versions.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionSource } from "../../../../../src/node/requests/transactions/transaction-source.js";
import { listen, replies, send } from "../../connections.js";
import { runLogVersion } from "../../first-release.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

before(loadLua);

type Words = readonly string[];

const [A, B, C] = keysApart(3, 3);
const MSET = ["MSET", A, "a", B, "b"];
const NO_VERSIONS = ["CLIENT", "NO-VERSIONS", "ON"];
const once = (number: number, ...words: Words) => ["ONCE", "1_s", `${number}`, ...words];
const put = (condition: string, version = 0) => ["KV.PUT", C, "json", condition, `${version}`, "0", "[1]"];

async function started(replicas = 3): Promise<SimCluster> {
  const cluster = await startedCluster({ partitions: 3, distanceMs: 5, replicas });
  await pass(cluster, 500);
  return cluster;
}

/** Their replies, between two `MSET`s, and the names of those that did not share the commit. */
async function between(
  t: TestContext,
  cluster: SimCluster,
  commands: readonly Words[],
  first: Words = ["PING"],
) {
  const { mock } = t.mock.method(CommandStarter.prototype, "start");
  const answers = await replies(cluster, cluster.nodes[0], [first, MSET, MSET, ...commands, MSET]);
  const alone = mock.calls.map(({ arguments: [{ spec }] }) => spec.name).filter((name) => name !== "MSET");
  mock.restore();
  await pass(cluster, 100);
  return { answers: answers.slice(3, -1), alone };
}

test("numbered writes share the commit, and every node knows their repeats", async (t) => {
  const cluster = await started();
  const writes = [
    once(1, "INCR", C),
    once(2, "SET", C, "x", "NX"),
    once(3, "LPUSH", C, "x"),
    once(4, "INCR", C),
  ];
  const { answers, alone } = await between(t, cluster, writes);
  assert.deepEqual([answers.toSpliced(2, 1), alone], [[1, null, 2], []]);
  assert.match(String(answers[2]), /wrong kind of value/);
  assert.equal(await ask(cluster, cluster.nodes[0], ["DEL", C]), 1);
  for (const node of cluster.nodes) assert.deepEqual(await replies(cluster, node, writes), answers);
  assert.deepEqual((await between(t, cluster, writes)).answers, answers);
  assert.equal(await ask(cluster, cluster.nodes[0], ["EXISTS", C]), 0);
});

test("a write and its repeat in one round count once", async (t) => {
  const cluster = await started();
  const shared = await between(t, cluster, [once(1, "INCR", C), once(1, "INCR", C), ["GET", C]]);
  assert.deepEqual(shared, { answers: [1, 1, "1"], alone: [] });
});

test("a repeat that the replica here does not know yet is voted down, and neither applied nor notified", async (t) => {
  const cluster = await started();
  const [node] = cluster.nodes;
  await replies(cluster, node, [["CONFIG", "SET", "notify-keyspace-events", "E$"]]);
  await replies(cluster, node, [once(1, "SET", C, "first"), ["SET", C, "second"]]);
  await pass(cluster, 100);
  const heard = await listen(cluster, node, "__keyevent@0__:set");
  t.mock.method(TransactionSource.prototype, "machineWith").mock.mockImplementationOnce(() => undefined);
  const shared = await between(t, cluster, [once(1, "SET", C, "first"), ["GET", C]]);
  assert.deepEqual(shared, { answers: ["OK", "second"], alone: [] });
  assert.deepEqual(new Set(heard), new Set([A, B].map((key) => `__keyevent@0__:set ${key}`)));
});

test("a replica here that goes on lagging holds no round up: the votes bring the first replies", async (t) => {
  const cluster = await started();
  const [node] = cluster.nodes;
  const writes = [once(1, "SET", C, "1"), once(2, "SET", C, "2", "GET"), once(3, "LPUSH", C, "x")];
  const first = await replies(cluster, node, writes);
  t.mock.method(TransactionSource.prototype, "machineWith", () => undefined);
  const startMs = cluster.world.nowMs;
  const shared = await between(t, cluster, [once(4, "INCR", C), ...writes, ["GET", C]]);
  assert.deepEqual(shared, { answers: [3, ...first, "3"], alone: [] });
  const script = ["EVAL", "return redis.call('GET', KEYS[1])", "1", C];
  await replies(cluster, node, [script]);
  const tries = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  const inOnePartition = await replies(cluster, node, [script, script, once(4, "INCR", C), script]);
  assert.deepEqual([inOnePartition, tries.callCount()], [["3", "3", 3, "3"], 1]);
  assert.ok(cluster.world.nowMs - startMs < 1_000);
});

test("a pop that would put much of a list into the log stays by itself", async (t) => {
  const cluster = await started();
  await replies(cluster, cluster.nodes[0], [["RPUSH", C, ...listOf(500, () => "x".repeat(200))]]);
  await pass(cluster, 100);
  assert.deepEqual((await between(t, cluster, [once(1, "LPOP", C, "2")])).alone, []);
  assert.deepEqual((await between(t, cluster, [once(2, "LPOP", C, "400")])).alone, ["ONCE"]);
  await replies(cluster, cluster.nodes[0], [
    ["DEL", C],
    ["RPUSH", C, "x".repeat(100_000)],
  ]);
  await pass(cluster, 100);
  assert.deepEqual((await between(t, cluster, [once(3, "LPOP", C)])).alone, ["ONCE"]);
});

test("a write that goes through two nodes at once counts once", async () => {
  const cluster = await started();
  const commands = [MSET, MSET, ...listOf(20, (i) => once(i + 1, "INCR", C)), MSET];
  const sent = cluster.nodes.slice(0, 2).map((node) => send(cluster, node, commands));
  const [first, second] = (await outcomeOf(cluster, "all are answered", Promise.all(sent))) as unknown[][];
  assert.deepEqual([first.slice(2, -1), second], [listOf(20, (i) => i + 1), first]);
  assert.equal(await ask(cluster, cluster.nodes[2], ["GET", C]), "20");
});

test("they stay by themselves without a replica here, and while a node knows no staged replies", async (t) => {
  const apart = await started(1);
  const elsewhere = [A, B, C].map((key, i) => once(i + 1, "APPEND", `{${key}}text`, "x"));
  assert.ok((await between(t, apart, elsewhere)).alone.length >= 2);
  const cluster = await started();
  runLogVersion(cluster, cluster.nodes[2], STAGED_REPLIES - 1);
  await until(
    cluster,
    "it is known to be old",
    () => cluster.nodes[0].node?.status().formats.older.length === 1,
  );
  assert.deepEqual(await between(t, cluster, [once(1, "INCR", C)]), { answers: [1], alone: ["ONCE"] });
});

test("KV.GET and KV.PUT share it only for a client that reads no versions", async (t) => {
  const cluster = await started();
  const commands = [put("any"), ["KV.GET", C]];
  assert.deepEqual(await between(t, cluster, commands), {
    answers: [
      [1, 1],
      ["json", 1, 0, "[1]"],
    ],
    alone: ["KV.PUT", "KV.GET"],
  });
  assert.deepEqual(await between(t, cluster, [once(1, ...commands[0]), commands[1]], NO_VERSIONS), {
    answers: [
      [0, -1],
      ["json", -1, 0, "[1]"],
    ],
    alone: [],
  });
});

test("a version is told to who asks before NO-VERSIONS, and is compared in its partition", async (t) => {
  const cluster = await started();
  const before = await between(t, cluster, [["SET", C, "v"], ["KV.GET", C], NO_VERSIONS]);
  assert.deepEqual(before.answers[1], ["string", 1, 0, "v"]);
  const compared = await between(t, cluster, [["SET", C, "w"], put("match", 2)], NO_VERSIONS);
  assert.deepEqual(compared.answers, ["OK", [0, 3]]);
});

test("KV.GET of a large collection stays by itself", async (t) => {
  const cluster = await started();
  await replies(cluster, cluster.nodes[0], [["RPUSH", C, ...listOf(500, () => "x".repeat(200))]]);
  await pass(cluster, 100);
  assert.deepEqual((await between(t, cluster, [["KV.GET", C]], NO_VERSIONS)).alone, ["KV.GET"]);
});
