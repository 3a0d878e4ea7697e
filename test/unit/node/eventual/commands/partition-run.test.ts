/** Reads and writes that one connection sends to a node without a replica: they keep their order, and do not take a round each. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { ForwardedCommand } from "../../../../../src/node/eventual/commands/forwarded.js";
import { PartitionCommands } from "../../../../../src/node/eventual/commands/partition-commands.js";
import { EventualReplica } from "../../../../../src/node/eventual/replicas/replica.js";
import type { Done } from "../../../../../src/node/requests/gather.js";
import { runFirstRelease } from "../../first-release.js";
import { ask, keysApart, mostInOneTurn, outcomeOf, partitionOfKey, pass, until } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

/** The outsider has no replica of the keys with the tag `{k}`. */
async function start(t: TestContext, replicas = 1) {
  const { cluster, keyspace } = await eventualCluster(replicas);
  const holders = cluster.newestMap?.keyspaces[1].placement[partitionOfKey("k", 3)] ?? [];
  const outsider = cluster.nodes.find(({ id }) => !holders.includes(id)) ?? assert.fail();
  await pass(cluster, 1_000);
  const requests = t.mock.method(ForwardedCommand.prototype, "start").mock;
  const runs = t.mock.method(PartitionCommands.prototype, "askTogether").mock;
  const send = (commands: readonly string[], sim = outsider): (() => Promise<unknown[]>) => {
    const context = newContext({ keyspace });
    const answers: unknown[] = commands.map(() => undefined);
    commands.forEach((command, i) => {
      cluster.submissions.submit(sim, command.split(" "), context, (answer) => {
        answers[i] = answer instanceof MinikeyError ? answer.code : answer;
      });
    });
    return async () => {
      await until(cluster, "all are answered", () => !answers.includes(undefined));
      return answers;
    };
  };
  const holder = cluster.nodeNamed(holders[0]);
  return { cluster, keyspace, holder, outsider, requests, runs, send };
}

const pairs = (keys: readonly string[], count: number): string[] =>
  listOf(count, (i) => [`SET ${keys[i % keys.length]} ${i}`, `GET ${keys[i % keys.length]}`]).flat();
const answersToPairs = (count: number): string[] => listOf(count, (i) => ["OK", `${i}`]).flat();

test("SET and GET in turns share their requests, in partitions here and elsewhere", async (t) => {
  const { send, requests } = await start(t);
  assert.deepEqual(await send(pairs(["k", ...keysApart(3, 3)], 1_000))(), answersToPairs(1_000));
  assert(requests.callCount() <= 10, `${requests.callCount()} requests`);
});

test("a command of several keys keeps its place between them", async (t) => {
  const { send } = await start(t);
  const answers = await send([
    "SET k 1",
    "GET k",
    "INCR k",
    "MGET k other",
    "INCR k",
    "GET k",
    "DEL k other",
    "GET k",
  ])();
  assert.deepEqual(answers, ["OK", "1", 2, ["2", null], 3, "3", 1, null]);
});

test("reads that are answered here do not take turns with those that are passed on", async (t) => {
  const { cluster, holder, send } = await start(t);
  const reads = listOf(200, () => keysApart(3, 3).map((key) => `GET ${key}`)).flat();
  const tookMs = async (commands: readonly string[]): Promise<number> => {
    const startMs = cluster.world.nowMs;
    assert.deepEqual(new Set(await send(commands, holder)()), new Set([null]));
    return cluster.world.nowMs - startMs;
  };
  const [fewMs, allMs] = [await tookMs(reads.slice(0, 3)), await tookMs(reads)];
  assert(allMs < 10 * fewMs, `${allMs} ms, and ${fewMs} ms for three`);
});

test("MSET, MGET, EXISTS and DEL over partitions share their requests, too", async (t) => {
  const { send, requests } = await start(t);
  const [a, b, c] = keysApart(3, 3);
  const keys = `${a} ${b} ${c}`;
  const commands = listOf(100, (i) => [
    `MSET ${a} ${i} ${c} c`,
    `MGET ${keys}`,
    `EXISTS ${keys} ${a}`,
    `DEL ${keys}`,
  ]);
  const expected = listOf(100, (i) => ["OK", [`${i}`, null, "c"], 3, 2]);
  assert.deepEqual(await send(commands.flat())(), expected.flat());
  assert(requests.callCount() <= 10, `${requests.callCount()} requests`);
});

test("an MGET counts with all its values towards what one answer may have", async (t) => {
  const { cluster, keyspace, holder, send, runs } = await start(t);
  await ask(cluster, holder, ["SET", "{k}big", "x".repeat(300_000)], { keyspace });
  await send(["INCR k", ...listOf(10, () => "MGET k {k}big")])();
  assert(runs.callCount() >= 4, `${runs.callCount()} answers`);
});

test("large values that MGETs find here do not pile up while their other keys are asked for", async (t) => {
  const { cluster, keyspace, holder, send } = await start(t);
  const holderOf = (key: string) => cluster.newestMap?.keyspaces[1].placement[partitionOfKey(key, 3)][0];
  const here = keysApart(3, 3).find((key) => holderOf(key) !== holder.id) ?? assert.fail();
  const sim = cluster.nodeNamed(holderOf(here) ?? assert.fail());
  const value = "x".repeat(300_000);
  await ask(cluster, sim, ["SET", here, value], { keyspace });
  const reads = t.mock.method(EventualReplica.prototype, "readWritten").mock;
  const answered = send(["INCR k", ...listOf(100, () => `MGET k ${here}`)], sim);
  const [most] = await mostInOneTurn(cluster, [reads], () => reads.callCount() >= 200);
  assert.deepEqual(await answered(), [1, ...listOf(100, () => ["1", value])]);
  assert(most <= 8, `${most} in one turn`);
});

test("large values come in several answers, and show no later write", async (t) => {
  const { cluster, keyspace, holder, send, runs } = await start(t);
  const value = "x".repeat(300_000);
  await ask(cluster, holder, ["SET", "{k}big", value], { keyspace });
  const answers = await send(["INCR k", ...listOf(10, () => "GET {k}big"), "DEL {k}big", "INCR k"])();
  assert.deepEqual(
    answers.map((answer) => (answer === value ? "the value" : answer)),
    [1, ...listOf(10, () => "the value"), 1, 2],
  );
  assert(runs.callCount() >= 4, `${runs.callCount()} answers`);
});

test("what a replica does not take together goes one by one", async (t) => {
  const { send } = await start(t);
  t.mock.method(
    PartitionCommands.prototype,
    "runTogetherHere",
    (_commands: unknown, _group: unknown, done: Done) => done([]),
  );
  assert.deepEqual(await send(pairs(["k", ...keysApart(3, 3)], 10))(), answersToPairs(10));
});

test("when the replica's answer is lost, another answers the reads that no write of their key follows", async (t) => {
  const { cluster, holder, send, runs } = await start(t, 2);
  const answered = send(["SET k 1", "GET {k}a", "SET {k}a 1", "GET {k}b"]);
  await until(cluster, "the run has left", () => runs.callCount() > 0);
  cluster.crash(holder);
  assert.deepEqual(await answered(), ["OK", "NO_QUORUM", "OUTCOME_UNKNOWN", null]);
});

test("an MGET whose answer is lost is refused when a write of any of its keys follows it", async (t) => {
  const { cluster, holder, send, runs } = await start(t, 2);
  const answered = send(["SET k 1", "MGET {k}c {k}a", "MSET {k}d 1 {k}a 1", "MGET {k}b {k}c"]);
  await until(cluster, "the run has left", () => runs.callCount() > 0);
  cluster.crash(holder);
  assert.deepEqual(await answered(), ["OK", "NO_QUORUM", "OUTCOME_UNKNOWN", [null, null]]);
});

test("they keep their order while the keyspace is split", async (t) => {
  const { cluster, outsider, send } = await start(t);
  let isSplit = false;
  const split = outsider.node?.splitKeyspace("sessions", 6).then(() => (isSplit = true));
  const isOver = () => isSplit && outsider.node?.keyspaceByName("sessions")?.partitions === 6;
  while (!isOver()) assert.deepEqual(await send(pairs(["k", ...keysApart(6, 6)], 50))(), answersToPairs(50));
  await outcomeOf(cluster, "it is split", split);
});

test("no run is sent while a node runs the first release", async (t) => {
  const { cluster, holder, outsider, send, runs } = await start(t);
  runFirstRelease(cluster, holder);
  await until(cluster, "it is known to be old", () => outsider.node?.status().formats?.older.length === 1);
  assert.deepEqual(await send(pairs(["k"], 5))(), answersToPairs(5));
  assert.equal(runs.callCount(), 0);
});

test("writes that a replica has no room for do not each wait a request's time, and reads go on", async (t) => {
  const { cluster, send } = await start(t);
  await send(["SET k old"])();
  t.mock.getter(EventualReplica.prototype, "hasRoom", () => false);
  const startMs = cluster.world.nowMs;
  const answers = await send(["GET k", ...pairs(["k"], 8)])();
  assert.deepEqual(answers, ["old", ...listOf(8, () => ["OVERLOADED", "old"]).flat()]);
  const tookMs = cluster.world.nowMs - startMs;
  assert(tookMs < 2 * cluster.requestTimeoutMs, `${tookMs} ms`);
});
