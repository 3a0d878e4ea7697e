/** Long transactions, and what else would fill a turn, as a connection sends them to whole simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { TURN_WORK } from "../../../../../src/commands/transactions/bundle.js";
import { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import { TransactionStage } from "../../../../../src/node/requests/transactions/transaction-stage.js";
import { Execution } from "../../../../../src/server/resp/local/execution.js";
import { listen, replies, send, sendTogether } from "../../connections.js";
import {
  keysApart,
  mostInOneTurn,
  outcomeOf,
  partitionOfKey,
  pass,
  startedCluster,
  until,
} from "../../scenario.js";

type Words = readonly string[];

const [A, B, C] = keysApart(3, 3);

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

test("its commands are checked a thousand in a turn, and stay in order with those around them", async (t) => {
  const cluster = await startedCluster();
  const checks = t.mock.method(Execution.prototype, "add").mock;
  const count = 5_000;
  let isOver = false;
  const commands = [["SET", A, "10"], ["MULTI"], ...times(count, () => ["INCR", A]), ["EXEC"], ["INCR", A]];
  const sending = send(cluster, cluster.nodes[0], commands).finally(() => (isOver = true));
  assert.deepEqual(await mostInOneTurn(cluster, [checks], () => isOver), [TURN_WORK / 2]);
  assert.deepEqual((await sending).slice(-2), [times(count, (i) => 11 + i), 11 + count]);
});

test("those of many clients share that thousand", async (t) => {
  const cluster = await startedCluster();
  const [sim] = cluster.nodes;
  // So all that one turn does is at one time.
  (sim.process ?? assert.fail()).turnGapMs = 10;
  const checks = t.mock.method(Execution.prototype, "add").mock;
  const commandsOf = (client: number) => [["MULTI"], ...times(4_000, () => ["INCR", `n${client}`]), ["EXEC"]];
  const sending = sendTogether(cluster, sim, times(5, commandsOf));
  await until(cluster, "all have begun", () => checks.callCount() >= 5_000);
  const before = checks.callCount();
  await pass(cluster, 25);
  const count = checks.callCount() - before;
  assert.ok(count > 0 && count <= (3 * TURN_WORK) / 2, `${count} commands in three turns`);
  await outcomeOf(cluster, "all are answered", sending);
  for (const answers of await sending)
    assert.deepEqual(
      answers.at(-1),
      times(4_000, (i) => i + 1),
    );
});

test("scripts in it find keys of other nodes, and its events are published once, though slices run again", async () => {
  await loadLua();
  const cluster = await startedCluster({ nodes: 3, replicas: 1, distanceMs: 5 });
  const [sim] = cluster.nodes;
  await outcomeOf(cluster, "the setting is answered", sim.node?.notifications.set("$E"));
  const heard = await listen(cluster, sim, "__keyevent@*");
  const keys = times(200, (i) => `key ${i}`);
  const script = (key: string) => ["EVAL", "return redis.call('INCR', ARGV[1])", "0", key];
  const answers = await replies(cluster, sim, [["MULTI"], ...[...keys, ...keys].map(script), ["EXEC"]]);
  assert.deepEqual(answers.at(-1), [...keys.map(() => 1), ...keys.map(() => 2)]);
  assert.deepEqual(
    heard,
    [...keys, ...keys].map((key) => `__keyevent@0__:incrby ${key}`),
  );
});

test("many strings of one partition go to its log, and no value is fetched for them", async (t) => {
  const cluster = await startedCluster();
  const slices = t.mock.method(TransactionStage.prototype, "nextTurn").mock;
  const isSliced = async (command: (i: number) => Words) => {
    slices.resetCalls();
    const answers = await replies(cluster, cluster.nodes[0], [["MULTI"], ...times(2_000, command), ["EXEC"]]);
    assert.deepEqual(
      answers.at(-1),
      times(2_000, () => 0),
    );
    return slices.callCount() > 0;
  };
  assert.equal(await isSliced((i) => ["DEL", `{${A}}${i}`]), false);
  assert.equal(await isSliced((i) => ["DEL", `{${A}}${i % 200}`]), true);
  assert.equal(await isSliced((i) => ["DEL", `{${i === 1_999 ? B : A}}${i}`]), true);
  assert.equal(await isSliced((i) => (i % 2 === 0 ? ["DEL", `{${A}}${i}`] : ["ZREM", A, "member"])), true);
});

test("its scripts are looked up at one moment", async (t) => {
  await loadLua();
  const cluster = await startedCluster();
  const checks = t.mock.method(Execution.prototype, "add").mock;
  let isOver = false;
  const others = times(2_048, (i) => ["SETNX", `key ${i}`, "x"]);
  const commands = [["MULTI"], ...times(1_000, () => ["EVAL", "return 1", "0"]), ...others, ["EXEC"]];
  const sending = send(cluster, cluster.nodes[0], commands).finally(() => (isOver = true));
  // All scripts are one step, and the turn's other seven have 86 commands each.
  assert.deepEqual(await mostInOneTurn(cluster, [checks], () => isOver), [1_000 + 7 * 86]);
  assert.deepEqual(
    (await sending).at(-1),
    times(3_048, () => 1),
  );
});

test("it does nothing when a watched key has changed", async () => {
  const cluster = await startedCluster();
  const long = [["MULTI"], ...times(2_000, () => ["INCR", B]), ["EXEC"]];
  const answers = await replies(cluster, cluster.nodes[0], [
    ...[["SET", A, "1"], ["WATCH", A], ["SET", A, "2"], ...long, ["GET", B]],
  ]);
  assert.deepEqual(answers.slice(-2), [null, null]);
  const again = await replies(cluster, cluster.nodes[0], [["WATCH", A, C], ...long, ["GET", B]]);
  assert.equal(String(again.at(-1)), "2000");
});

test("a PUBLISH behind a watched key that is not there leaves after the earlier writes of its connection", async () => {
  const cluster = await startedCluster({ nodes: 3, replicas: 1 });
  const [near, far] = [A, C].map((key) =>
    cluster.nodeNamed(cluster.newestMap!.keyspaces[0].placement[partitionOfKey(key, 3)][0]),
  );
  assert.notEqual(near, far);
  cluster.world.network.setDistance(near.id, far.id, 200);
  let heardMs = 0;
  await listen(cluster, near, "done", () => (heardMs = cluster.world.nowMs));
  const startMs = cluster.world.nowMs;
  await replies(cluster, near, [["WATCH", A], ["SET", C, "1"], ["MULTI"], ["PUBLISH", "done", ""], ["EXEC"]]);
  assert.ok(heardMs - startMs >= 400, `heard after ${heardMs - startMs} ms`);
});

test("groups that are slow to apply take turns with everything else", async (t) => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: 12 });
  await pass(cluster, 100);
  const advances = t.mock.method(GroupReplica.prototype, "advance").mock;
  const { clock } = cluster.nodes[0].process!;
  const nowMs = clock.monotonicMs.bind(clock);
  t.mock.method(clock, "monotonicMs", () => nowMs() + 6 * advances.callCount());
  let isOver = false;
  const words = ["MSET", ...keysApart(12, 12).flatMap((key) => [key, "x"])];
  const sending = send(cluster, cluster.nodes[0], [words]).finally(() => (isOver = true));
  assert.deepEqual(await mostInOneTurn(cluster, [advances], () => isOver), [2]);
  assert.deepEqual(await sending, ["OK"]);
});
