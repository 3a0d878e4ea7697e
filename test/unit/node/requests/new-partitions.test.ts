/** The first requests to a keyspace whose partitions are slow to elect their first leaders. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { selectNumber } from "../../../../src/node/protocol/select-number.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { keysApart, pass, startedCluster, until } from "../scenario.js";

const NUMBER = 3;
const PARTITIONS = 12;
const KEYS = keysApart(PARTITIONS, PARTITIONS);
const SETS = KEYS.map((key) => ["SET", key, "v"]);

/** Each command on a connection of its own. Returns where the answers will be. */
function send(cluster: SimCluster, sim: SimNode, commands: readonly (readonly string[])[]): unknown[] {
  const answers: unknown[] = [];
  for (const words of commands) {
    const context = newContext();
    assert(sim.node !== undefined && selectNumber(sim.node, context, NUMBER));
    cluster.submissions.submit(sim, words, context, (answer) => answers.push(answer));
  }
  return answers;
}

/** The different answers, errors by their codes. */
async function awaitAll(cluster: SimCluster, answers: readonly unknown[], limitMs?: number) {
  await until(cluster, "all are answered", () => answers.length === KEYS.length, limitMs);
  return [...new Set(answers.map((answer) => (answer instanceof MinikeyError ? answer.code : answer)))];
}

async function untilMade(cluster: SimCluster, sim: SimNode): Promise<void> {
  await until(cluster, "it is in the map", () => sim.node?.keyspaceByNumber(NUMBER) !== undefined);
}

/** A write of a log takes up to `slowMs`. */
function slowDownLogs(cluster: SimCluster, slowMs: number): void {
  for (const { durable } of cluster.nodes) {
    durable.slowMs = slowMs;
    durable.slowUntilMs = Number.POSITIVE_INFINITY;
  }
}

/** It takes `delayMs` to open a replica. */
function slowDownOpening(cluster: SimCluster, delayMs: number): void {
  for (const { diskEngine, process } of cluster.nodes) {
    assert(diskEngine !== undefined && process !== undefined);
    const open = diskEngine.openGroup.bind(diskEngine);
    diskEngine.openGroup = async (group) => {
      await new Promise<void>((resolve) => {
        process.later(delayMs, resolve);
      });
      return await open(group);
    };
  }
}

test("on slow disks the first writes to an unused number are a pause, not an error", {
  skip: IN_SHORT_RUNS,
}, async () => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const cluster = await startedCluster({ seed, partitions: PARTITIONS });
    slowDownLogs(cluster, 400);
    const answers = send(cluster, cluster.nodes[seed % 3], SETS);
    assert.deepEqual(await awaitAll(cluster, answers), ["OK"], `seed ${seed}`);
  }
});

for (const nodes of [3, 5]) {
  test(`writes and reads wait beyond a request's time for replicas that ${nodes} nodes are slow to open`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const cluster = await startedCluster({ nodes, replicas: 3, partitions: PARTITIONS });
    const [first, second] = cluster.nodes;
    slowDownOpening(cluster, 600);
    const startMs = cluster.world.nowMs;
    const written = send(cluster, first, SETS);
    await untilMade(cluster, second);
    const gets = keysApart(PARTITIONS, PARTITIONS, "other").map((key) => ["GET", key]);
    const read = send(cluster, second, gets);
    assert.deepEqual([await awaitAll(cluster, written), await awaitAll(cluster, read)], [["OK"], [null]]);
    assert(cluster.world.nowMs - startMs > cluster.requestTimeoutMs);
  });

  test(`so do writes over several partitions on ${nodes} nodes`, async () => {
    const cluster = await startedCluster({ nodes, replicas: 3, partitions: PARTITIONS });
    slowDownOpening(cluster, 600);
    const msets = KEYS.map((key, i) => ["MSET", key, "v", `${KEYS.at(i - 1)}:${i}`, "v"]);
    assert.deepEqual(await awaitAll(cluster, send(cluster, cluster.nodes[0], msets)), ["OK"]);
  });
}

for (const [how, limitMs, lose] of [
  ["dies", 1_700, (cluster: SimCluster, sim: SimNode) => cluster.crash(sim)],
  ["falls silent", 2_200, (_: SimCluster, sim: SimNode) => sim.process?.pause()],
] as const) {
  test(`a majority that ${how} before the first elections is told of within ${limitMs} ms`, async () => {
    const cluster = await startedCluster({ partitions: PARTITIONS });
    const [first, ...others] = cluster.nodes;
    slowDownOpening(cluster, 100);
    const answers = send(cluster, first, SETS);
    await untilMade(cluster, first);
    for (const sim of others) lose(cluster, sim);
    assert.deepEqual(await awaitAll(cluster, answers, limitMs), ["NO_QUORUM"]);
  });
}

test("partitions that elect nobody though their nodes are heard are waited for 10 s", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  slowDownOpening(cluster, 60_000);
  const startMs = cluster.world.nowMs;
  const answers = send(cluster, cluster.nodes[0], SETS);
  assert.deepEqual(await awaitAll(cluster, answers, 10_500), ["NO_QUORUM"]);
  assert(cluster.world.nowMs - startMs >= 10_000);
});

test("a new partition that has had a leader gives a write no more time than any other", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const [first, ...others] = cluster.nodes;
  assert.deepEqual(await awaitAll(cluster, send(cluster, first, SETS)), ["OK"]);
  await pass(cluster, 100);
  for (const sim of others) sim.process?.pause();
  assert.deepEqual(await awaitAll(cluster, send(cluster, first, SETS), 2_600), ["OUTCOME_UNKNOWN"]);
});
