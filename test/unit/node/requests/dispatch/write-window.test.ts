/** Large writes wait where they are asked for, and not between the nodes (docs/adr/0050). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import type { ContextOrder } from "../../../../../src/node/protocol/context-order.js";
import type { PlacedCommand } from "../../../../../src/node/requests/dispatch/placed-command.js";
import { WINDOW_SIZES, WriteWindow } from "../../../../../src/node/requests/dispatch/write-window.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, partitionOfKey, pass, pipeline, startedCluster, until } from "../../scenario.js";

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
  test(`no write fails where ${name} brings more than the lines carry in a request's time`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const cluster = await clusterWithLines(6 * KIB);
    const replies = connections.map((commands) => pipeline(cluster, 0, commands));
    const beganMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, cluster.nodes[0], ["SET", "session", "v".repeat(4 * KIB)]), "OK");
    assert(cluster.world.nowMs - beganMs < 1_000, `another waited for ${cluster.world.nowMs - beganMs} ms`);
    await until(cluster, "all are answered", () => replies.flat().length === 100);
    assert.deepEqual(replies.flat(), allOk(100));
  });
}

test("nor where each of many connections has little", { skip: IN_SHORT_RUNS }, async () => {
  const cluster = await clusterWithLines(6 * KIB);
  const replies = listOf(300, (i) => pipeline(cluster, 0, [["SET", `key${i}`, VALUE.slice(0, 100 * KIB)]]));
  assert.equal(await ask(cluster, cluster.nodes[0], ["SET", "session", "v".repeat(4 * KIB)]), "OK");
  assert(replies.flat().length < 150, "a small write passes them");
  await until(cluster, "all are answered", () => replies.flat().length === 300);
  assert.deepEqual(replies.flat(), allOk(300));
});

test("connections take turns, and each keeps its order", async () => {
  const cluster = await clusterWithLines(6 * KIB);
  const long = pipeline(cluster, 0, sets(60));
  const short = pipeline(cluster, 0, [
    ["SET", "k", VALUE],
    ["APPEND", "k", "!"],
  ]);
  await until(cluster, "the short one is answered", () => short.length === 2);
  assert.deepEqual(short, ["OK", VALUE.length + 1]);
  assert(long.length < 30, `after ${long.length} of the other`);
});

test("a round starts in one turn; between far nodes with wide lines the next waits for no answer", async (t) => {
  const cluster = await clusterWithLines(Number.POSITIVE_INFINITY, 100);
  const started = t.mock.method(Requests.prototype, "write").mock;
  const replies = pipeline(cluster, 0, sets(40));
  assert.equal(started.callCount(), 8);
  await until(cluster, "one is answered", () => replies.length > 0);
  assert.equal(started.callCount(), 40);
});

test("writes that wait for a dead replica hold up no others", async () => {
  const cluster = await clusterWithLines(Number.POSITIVE_INFINITY);
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 3_000);
  for (const words of sets(40)) {
    cluster.submissions.submit(cluster.nodes[0], words, newContext({ writeLevel: "all" }), () => undefined);
  }
  const replies = pipeline(cluster, 0, [["SET", "other", VALUE]]);
  await until(cluster, "it is answered", () => replies.length === 1, 300);
  assert.deepEqual(replies, ["OK"]);
});

test("nor does the line to a peer that no majority needs", async () => {
  const cluster = await clusterWithLines(Number.POSITIVE_INFINITY);
  const [first, , last] = cluster.nodes;
  const own = first.node?.status().partitions.findIndex(({ leader }) => leader === first.id);
  const key = keysApart(3, 3).find((each) => partitionOfKey(each, 3) === own) ?? assert.fail("it leads none");
  cluster.world.network.setBandwidth(first.id, last.id, KIB / 10);
  const replies = pipeline(
    cluster,
    0,
    listOf(40, () => ["SET", key, VALUE]),
  );
  await until(cluster, "all are answered", () => replies.length === 40, 500);
  assert.deepEqual(replies, allOk(40));
});

const codeOf = (reply: unknown): unknown => (reply instanceof MinikeyError ? reply.code : reply);

test("beyond a bound on what waits, writes are refused until there is room again", async (t) => {
  const { waitingBytesMax } = WINDOW_SIZES;
  Object.assign(WINDOW_SIZES, { waitingBytesMax: 4 * VALUE.length });
  t.after(() => Object.assign(WINDOW_SIZES, { waitingBytesMax }));
  const cluster = await clusterWithLines(6 * KIB);
  const replies = pipeline(cluster, 0, sets(14));
  await until(cluster, "all are answered", () => replies.length === 14);
  assert.deepEqual(replies.map(codeOf), ["OVERLOADED", "OVERLOADED", ...allOk(12)]);
  const context = newContext();
  const later: unknown[] = [];
  const areCrowded = sets(12).map((words) => {
    cluster.submissions.submit(cluster.nodes[0], words, context, (reply) => later.push(reply));
    return context.order?.isCrowded;
  });
  await until(cluster, "these are answered", () => later.length === 12);
  assert.deepEqual([later, areCrowded.indexOf(true), context.order?.isCrowded], [allOk(12), 9, false]);
});

test("a node that stops refuses those that still wait", async (t) => {
  const cluster = await clusterWithLines(6 * KIB);
  const replies = sets(100).map((words) => pipeline(cluster, 0, [words]));
  const onStopped = t.mock.fn();
  cluster.stop(cluster.nodes[0], onStopped);
  await until(cluster, "it has stopped", () => onStopped.mock.callCount() > 0);
  assert.deepEqual([...replies[0], ...replies[99]].map(codeOf), ["OK", "STOPPING"]);
});

test("a window that closes starts what waits, holds nothing back, and leaves no timer", (t) => {
  const clock = new HandClock();
  const window = new WriteWindow({ clock, transport: { drain: () => false }, peers: () => [] });
  const goOn = t.mock.fn();
  const order = { windowBytes: 0, keptBytes: 0, goOn: () => goOn() } as ContextOrder;
  const args = { bytesUsed: WINDOW_SIZES.roundBytes };
  const write = { spec: { access: "write" }, args, route: {}, context: { order }, sink: {} } as PlacedCommand;
  const state = () => [window.mustWait(write, order), goOn.mock.callCount(), clock.pendingTimers];
  window.enter(write);
  window.enqueue(order);
  assert.deepEqual(state(), [true, 0, 1]);
  window.close();
  assert.deepEqual(state(), [false, 1, 0]);
  assert.equal(window.enter(write), write);
});
