/** Many clients wait for many keys each: what that costs, counted in calls. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { listOf } from "../../../../src/core/lists.js";
import { StoreView } from "../../../../src/node/partition/store-view.js";
import type { Wait, WaitedFor } from "../../../../src/node/protocol/wait-control.js";
import { Digest } from "../../../../src/node/waiting/digest.js";
import { encodeWaitingNews } from "../../../../src/node/waiting/frames.js";
import { KeyLine } from "../../../../src/node/waiting/key-line.js";
import { KeyLines } from "../../../../src/node/waiting/key-lines.js";
import { Lines } from "../../../../src/node/waiting/lines.js";
import { STEPS_A_TURN } from "../../../../src/node/waiting/task-queue.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { ask, mostInOneTurn, narrowLinesTo, pass, startedCluster, until } from "../scenario.js";

const KEYS = 1_000;

const keysOf = (name: string): string[] => listOf(KEYS, (i) => `${name}:${i}`);

async function started(partitions: number) {
  const cluster = await startedCluster({ partitions, storage: "model", skewMs: 0 });
  // Until the leaders are spread.
  await pass(cluster, 5_000);
  const { leader: id } = cluster.nodes[0].node?.status().partitions.find((it) => it.keyspace === 0) ?? {};
  const leader = cluster.nodeNamed(id ?? assert.fail());
  return { cluster, leader, followers: cluster.nodes.filter((sim) => sim !== leader) };
}

function wait(sim: SimNode, waitedFor: WaitedFor, onTurn: (key: string) => void = () => undefined): Wait {
  const waits: (Wait | undefined)[] = [];
  sim.process?.deliver(() => waits.push(sim.node?.waits.wait(newContext(), waitedFor, onTurn)));
  return waits[0] ?? assert.fail("nobody can wait");
}

/** Five clients on each node. */
const crowdOn = (sims: readonly SimNode[], onTurn?: (key: string) => void): Wait[] =>
  sims.flatMap((sim) =>
    listOf(5, (i) => wait(sim, { type: "list", keys: keysOf(`${sim.id}:${i}`) }, onTurn)),
  );

const areHeard = (waits: readonly Wait[]): boolean => waits.every(({ isHeard }) => isHeard);

/** Of what is done once for each key by a client's node or by a leader. */
const spiesOn = (t: TestContext) => [
  t.mock.method(Digest.prototype, "add").mock,
  t.mock.method(Digest.prototype, "delete").mock,
  t.mock.method(KeyLine.prototype, "callDue").mock,
];

/** Runs until `isOver`, and for a second more. */
async function assertShortTurns(
  t: TestContext,
  cluster: SimCluster,
  act: () => () => boolean,
): Promise<void> {
  const spies = spiesOn(t);
  const isOver = act();
  const atOnce = spies.map((spy) => spy.callCount());
  let endMs: number | undefined;
  const later = await mostInOneTurn(cluster, spies, () => {
    if (endMs === undefined && isOver()) endMs = cluster.world.nowMs + 1_000;
    return endMs !== undefined && cluster.world.nowMs >= endMs;
  });
  const total = spies.map((spy) => spy.callCount());
  t.mock.restoreAll();
  assert(
    Math.max(...atOnce, ...later) <= 2 * STEPS_A_TURN,
    `at once ${atOnce.join()}, later ${later.join()}`,
  );
  assert(Math.max(...total) >= 10 * KEYS && Math.max(...total) <= 40 * KEYS, `in all ${total.join()}`);
}

test("while nothing happens, no node looks at a key or at who waits for it", async (t) => {
  const { cluster } = await started(4);
  const waits = crowdOn(cluster.nodes, () => assert.fail("there is nothing"));
  await until(cluster, "all stand in line", () => areHeard(waits));
  for (const gone of [waits[0], waits[7]]) gone.end();
  await pass(cluster, 1_000);
  const spies = [...spiesOn(t), t.mock.method(KeyLines.prototype, "values").mock];
  const digests = t.mock.method(Lines.prototype, "digestOf").mock;
  await pass(cluster, 5_000);
  assert.deepEqual(
    spies.map((spy) => spy.callCount()),
    [0, 0, 0, 0],
  );
  assert(digests.callCount() > 0, "the nodes compare whom they know of");
});

test("a crowd comes, gets another leader and goes in short turns, and is called for nothing else", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const { cluster, leader, followers } = await started(1);
  const called: string[] = [];
  let waits: Wait[] = [];
  await assertShortTurns(t, cluster, () => {
    waits = crowdOn(followers, (key) => called.push(key));
    return () => areHeard(waits);
  });
  await assertShortTurns(t, cluster, () => {
    const told = t.mock.method(Lines.prototype, "add").mock;
    cluster.crash(leader);
    return () => told.callCount() >= 10 * KEYS && areHeard(waits);
  });
  const keys = followers.map(({ id }) => `${id}:4:999`);
  for (const key of keys) await ask(cluster, followers[0], ["RPUSH", key, "x"]);
  await pass(cluster, 100);
  assert.deepEqual(called, keys);
  await assertShortTurns(t, cluster, () => {
    for (const it of waits) it.end();
    return () => true;
  });
});

test("the crowd of a node that has died is forgotten in short turns", async (t) => {
  const { cluster, followers } = await started(1);
  const waits = [...crowdOn([followers[0]]), ...crowdOn([followers[0]])];
  await until(cluster, "all stand in line", () => areHeard(waits));
  await assertShortTurns(t, cluster, () => {
    const removed = t.mock.method(Lines.prototype, "remove").mock;
    cluster.crash(followers[0]);
    return () => removed.callCount() === 10 * KEYS;
  });
});

test("a new leader that takes long to hear of a crowd calls nobody, and confirms nobody, before it has", async (t) => {
  const { cluster, leader, followers } = await started(1);
  const called: string[] = [];
  const crowd = crowdOn(followers);
  const waitFor = (i: number, key: string) =>
    wait(followers[i], { type: "list", keys: [key] }, () => called.push(`${i} ${key}`));
  // Whichever of the two leads next: the client of the other one has waited longer for one of the keys.
  const first = [waitFor(0, "q0"), waitFor(1, "q1")];
  await until(cluster, "all stand in line", () => areHeard([...crowd, ...first]));
  const later = [waitFor(0, "q1"), waitFor(1, "q0")];
  await until(cluster, "two more stand in line", () => areHeard(later));
  t.mock.method(Lines.prototype, "callNext", () => undefined);
  for (const key of ["q0", "q1"]) await ask(cluster, leader, ["RPUSH", key, "x"]);
  await pass(cluster, 100);
  assert.equal(called.length, 0);
  for (const sim of followers) narrowLinesTo(cluster, sim, 300);
  cluster.crash(leader);
  t.mock.restoreAll();
  await until(cluster, "their leader is missed", () => first.every(({ isHeard }) => !isHeard));
  await until(cluster, "two are called", () => {
    assert(!first.some(({ isHeard }) => isHeard), "it is told that there is nothing");
    return called.length >= 2;
  });
  assert.deepEqual(called.toSorted(), ["0 q0", "1 q1"]);
});

test("a leader that sends a crowd away bit by bit is told of each once more", async (t) => {
  const { cluster, leader, followers } = await started(1);
  const told = t.mock.method(Lines.prototype, "add").mock;
  const waits = [wait(followers[0], { type: "list", keys: keysOf("q") })];
  await until(cluster, "it stands in line", () => areHeard(waits));
  const sentAway = told.calls.map(
    ({ arguments: [, { number }] }) => ({ kind: "elsewhere", number }) as const,
  );
  told.resetCalls();
  while (sentAway.length > 0) {
    const body = encodeWaitingNews(sentAway.splice(0, 100));
    followers[0].process?.deliver(() => followers[0].node?.waits.onFrame(leader.id, body));
    await pass(cluster, 200);
  }
  await until(cluster, "it stands in line again", () => areHeard(waits));
  assert.equal(told.callCount(), KEYS);
});

test("clients of many keys that are called together have their turns one after the other", async (t) => {
  const { cluster, leader } = await started(1);
  const onTurn = t.mock.fn();
  const waits = listOf(10, (i) =>
    wait(leader, { type: "list", keys: keysOf(`${i}`).with(0, `{q}${i}`) }, onTurn),
  );
  await until(cluster, "all stand in line", () => areHeard(waits));
  for (const i of waits.keys())
    cluster.submissions.submit(leader, ["RPUSH", `{q}${i}`, "x"], newContext(), () => undefined);
  assert.deepEqual(await mostInOneTurn(cluster, [onTurn.mock], () => onTurn.mock.callCount() === 10), [1]);
});

test("a reader of many streams has two turns as it comes, one with a new leader, and one for an entry", async () => {
  const { cluster, leader, followers } = await started(1);
  let turns = 0;
  wait(followers[0], { type: "stream", keys: keysOf("s") }, () => void (turns += 1));
  await pass(cluster, 3_000);
  assert.equal(turns, 2);
  cluster.crash(leader);
  await pass(cluster, 5_000);
  assert.equal(turns, 3);
  await ask(cluster, followers[1], ["XADD", "s:500", "*", "a", "b"]);
  await pass(cluster, 50);
  assert.equal(turns, 4);
});

test("a reader has its turn for an entry though some answers of its leader were lost", async (t) => {
  const { cluster, leader, followers } = await started(1);
  let turns = 0;
  const reader = wait(followers[0], { type: "stream", keys: keysOf("s") }, () => void (turns += 1));
  await until(cluster, "it has its first turn", () => turns > 0);
  const { waits } = followers[0].node ?? assert.fail();
  const lost = t.mock.method(waits, "onFrame", () => undefined).mock;
  await pass(cluster, 3_000);
  lost.restore();
  reader.again();
  const before = turns;
  await ask(cluster, leader, ["XADD", "s:0", "*", "a", "b"]);
  await until(cluster, "it has another turn", () => turns > before, 1_500);
});

test("a node that has stopped reads no key for those who came last", async (t) => {
  const cluster = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  const [sim] = cluster.nodes;
  const node = sim.node ?? assert.fail();
  wait(sim, { type: "list", keys: keysOf("q") });
  let isStopped = false;
  sim.process?.deliver(() => void node.stop().then(() => (isStopped = true), assert.ifError));
  await until(cluster, "it has stopped", () => isStopped);
  const reads = t.mock.method(StoreView.prototype, "get").mock;
  await pass(cluster, 1_000);
  assert.equal(reads.callCount(), 0);
});
