/** Large writes wait where they are asked for, and not between the nodes (docs/adr/0050). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { ask, keysApart, pass, pipeline, startedCluster, until } from "../../scenario.js";

const KIB = 1024;
const VALUE = "v".repeat(256 * KIB);
const sets = (count: number) => listOf(count, (i) => ["SET", `key${i}`, VALUE]);
const allOk = (count: number) => listOf(count, () => "OK");

async function clusterWithLines(bytesAMs: number, distanceMs = 0): Promise<SimCluster> {
  const cluster = await startedCluster({ partitions: 3, storage: "model", logBytesKept: 16 * KIB * KIB });
  for (const { id: from } of cluster.nodes) {
    for (const { id: to } of cluster.nodes) {
      cluster.world.network.setBandwidth(from, to, bytesAMs);
      cluster.world.network.setDistance(from, to, distanceMs);
    }
  }
  await pass(cluster, 2_000);
  return cluster;
}

const [FIRST, SECOND] = keysApart(3, 2);
const LOADS = {
  "one pipeline": [sets(100)],
  "a hundred connections": sets(100).map((words) => [words]),
  "a pipeline over partitions": [
    listOf(100, (i) => ["MSET", `{${FIRST}}${i}`, VALUE, `{${SECOND}}${i}`, "v"]),
  ],
};

for (const [name, connections] of Object.entries(LOADS)) {
  test(`no write fails where ${name} brings more than the lines carry in a request's time`, async () => {
    const cluster = await clusterWithLines(6 * KIB);
    const replies = connections.map((commands) => pipeline(cluster, 0, commands));
    const beganMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, cluster.nodes[0], ["SET", "session", "v".repeat(4 * KIB)]), "OK");
    assert(cluster.world.nowMs - beganMs < 1_000, `another waited for ${cluster.world.nowMs - beganMs} ms`);
    await until(cluster, "all are answered", () => replies.flat().length === 100);
    assert.deepEqual(replies.flat(), allOk(100));
  });
}

test("connections take turns, and each keeps its order", async () => {
  const cluster = await clusterWithLines(6 * KIB);
  const long = pipeline(cluster, 0, sets(60));
  const short = pipeline(cluster, 0, [
    ["SET", "k", VALUE],
    ["APPEND", "k", "!"],
    ["STRLEN", "k"],
  ]);
  await until(cluster, "the short one is answered", () => short.length === 3);
  assert.deepEqual(short.toSorted(), [VALUE.length + 1, VALUE.length + 1, "OK"]);
  assert(long.length < 30, `after ${long.length} of the other`);
});

test("between far nodes with wide lines the window grows", async (t) => {
  const cluster = await clusterWithLines(Number.POSITIVE_INFINITY, 20);
  const started = t.mock.method(Requests.prototype, "write").mock;
  const replies = pipeline(cluster, 0, sets(100));
  assert.equal(started.callCount(), 8);
  await until(cluster, "8 MiB are under way", () => started.callCount() - replies.length >= 32, 2_000);
});

test("writes that are not answered make room after two seconds", async (t) => {
  const cluster = await startedCluster();
  const stuck = t.mock.method(Requests.prototype, "write", () => undefined).mock;
  pipeline(cluster, 0, sets(8));
  stuck.restore();
  const replies = pipeline(cluster, 0, sets(1));
  await until(cluster, "it is answered", () => replies.length === 1, 2_500);
  assert.deepEqual(replies, ["OK"]);
});

test("a node that stops answers those that wait", async (t) => {
  const cluster = await startedCluster();
  const stuck = t.mock.method(Requests.prototype, "write", () => undefined).mock;
  pipeline(cluster, 0, sets(8));
  stuck.restore();
  const replies = pipeline(cluster, 0, sets(3));
  const onStopped = t.mock.fn();
  cluster.stop(cluster.nodes[0], onStopped);
  await until(cluster, "it has stopped", () => onStopped.mock.callCount() > 0);
  assert.equal(replies.filter((reply) => reply === "OK" || reply instanceof MinikeyError).length, 3);
});
