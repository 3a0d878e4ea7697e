/** Requests to partitions whose elections outlast a request's time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../sim/cluster/cluster-options.js";
import type { Message } from "../../../../src/codec/raft-types.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { LockedReads } from "../../../../src/node/requests/reads/locked-reads.js";
import { Raft } from "../../../../src/raft/raft.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { keysApart, partitionOfKey, pass, pipeline, startedCluster, until } from "../scenario.js";

const PARTITIONS = 6;
const keysOf = (prefix: string): string[] => keysApart(PARTITIONS, PARTITIONS, prefix);
const pairsOf = (prefix: string): string[] => keysOf(prefix).flatMap((key) => [key, "v"]);
const SETS = keysOf("set").map((key) => ["SET", key, "v"]);
const GETS = keysOf("get").map((key) => ["GET", key]);
const MSET = ["MSET", ...pairsOf("mset")];
const MSETNX = ["MSETNX", ...pairsOf("msetnx")];

async function settledCluster(options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  const cluster = await startedCluster({ partitions: PARTITIONS, storage: "model", ...options });
  await pass(cluster, 3_000);
  return cluster;
}

/** For `delayMs` no vote reaches a candidate, as if disks had yet to write it. */
function delayVotes(t: TestContext, cluster: SimCluster, delayMs: number): void {
  const untilMs = cluster.world.nowMs + delayMs;
  const before = Object.getOwnPropertyDescriptors(Raft.prototype);
  Raft.prototype.step = function (message: Message): void {
    const isLate = message.type === "vote-response" && !message.pre && cluster.world.nowMs < untilMs;
    if (!isLate) before.step.value?.call(this, message);
  };
  t.after(() => Object.defineProperties(Raft.prototype, before));
}

/** The second node dies, at once or in a moment. */
async function inSlowElection(t: TestContext, delayMs: number, crashMs = 0): Promise<SimCluster> {
  const cluster = await settledCluster();
  delayVotes(t, cluster, delayMs);
  cluster.world.schedule(crashMs, () => cluster.crash(cluster.nodes[1]));
  return cluster;
}

/** Each on a connection of its own to that node. The different answers, errors by their codes. */
async function answersTo(
  cluster: SimCluster,
  commands: readonly string[][],
  limitMs?: number,
  sim = cluster.nodes[0],
) {
  const answers: unknown[] = [];
  for (const words of commands)
    cluster.submissions.submit(sim, words, newContext(), (answer) => answers.push(answer));
  await until(cluster, "all are answered", () => answers.length === commands.length, limitMs);
  return new Set(answers.map((answer) => (answer instanceof MinikeyError ? answer.code : answer)));
}

for (const [what, commands, expected, crashMs] of [
  ["writes and reads", [...SETS, ...GETS], ["OK", null], 0],
  ["an MSET over partitions", [MSET], ["OK"], 0],
  ["a transaction that has yet to read", [MSETNX], [1], 0],
  ["a transaction that is being committed", [MSETNX], [1], 2],
] as const) {
  test(`a slow election is a pause, not an error, for ${what}`, async (t) => {
    const cluster = await inSlowElection(t, 2_600, crashMs);
    const startMs = cluster.world.nowMs;
    assert.deepEqual(await answersTo(cluster, [...commands]), new Set<unknown>(expected));
    assert(cluster.world.nowMs - startMs > cluster.requestTimeoutMs + 300);
  });
}

test("a slow election is a pause, not an error, for an MGET of keys that are written meanwhile", async (t) => {
  const cluster = await inSlowElection(t, 2_600);
  await pass(cluster, 20);
  const answers = await answersTo(cluster, [...SETS, ["MGET", ...keysOf("set")]]);
  answers.delete("OK");
  assert.deepEqual([...answers].map(Array.isArray), [true]);
});

test("an election that outlasts a lock's time is a pause for MSETs of the same keys", async (t) => {
  const cluster = await inSlowElection(t, 5_500);
  assert.deepEqual(await answersTo(cluster, [MSET, MSET]), new Set(["OK"]));
});

test("an election that outlasts a lock's time is a pause for transactions that wait for each other", async (t) => {
  const cluster = await inSlowElection(t, 5_500);
  await pass(cluster, 20);
  const answers = await answersTo(cluster, [["MSET", ...pairsOf("msetnx")], MSETNX, MSETNX]);
  // One may have come before the MSET.
  answers.delete(1);
  assert.deepEqual(answers, new Set<unknown>(["OK", 0]));
});

test("an election that outlasts a lock's time is a pause for MGETs that lock their keys", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await settledCluster({ partitions: 3, distanceMs: 5 });
  const keys = keysApart(3, 3);
  const reads = t.mock.method(LockedReads.prototype, "read").mock;
  let isWriting = true;
  const write = (sim: SimNode, key: string): void => {
    if (isWriting) cluster.submissions.submit(sim, ["INCR", key], newContext(), () => write(sim, key));
  };
  for (const key of keys) for (const sim of cluster.nodes) write(sim, key);
  // Until two nodes ask for the same locks, and further reads wait for these. Each is known by a key of its own.
  const replies = new Map<string, unknown[]>();
  const locking = () =>
    reads.calls.map(({ arguments: [[own]] }) => replies.get(own) ?? []).filter(({ length }) => length === 0);
  while (locking().length < 4) {
    assert(replies.size < 100, "too few reads lock their keys");
    const own = `own${replies.size}`;
    replies.set(own, pipeline(cluster, 2 * (replies.size % 2), [["MGET", own, ...keys]]));
    await pass(cluster, 5);
  }
  isWriting = false;
  const locked = locking();
  delayVotes(t, cluster, 5_500);
  cluster.crash(cluster.nodes[1]);
  const startMs = cluster.world.nowMs;
  await until(cluster, "all are answered", () => locked.every(({ length }) => length === 1));
  for (const [reply] of locked) assert(Array.isArray(reply), String(reply));
  assert(cluster.world.nowMs - startMs >= 5_500);
});

test("elections that never end are waited for 10 s", async (t) => {
  const cluster = await inSlowElection(t, 60_000);
  const startMs = cluster.world.nowMs;
  assert.deepEqual(await answersTo(cluster, SETS, 10_500), new Set(["OK", "NO_QUORUM"]));
  assert(cluster.world.nowMs - startMs >= 10_000);
});

test("a majority that is lost during an election is told of within 3 s", async (t) => {
  const cluster = await inSlowElection(t, 60_000);
  await pass(cluster, 1_000);
  cluster.nodes[2].process?.pause();
  assert.deepEqual(await answersTo(cluster, GETS, 3_000), new Set(["NO_QUORUM"]));
});

/** One partition on three of four nodes. */
async function withOutsider(t: TestContext, delayMs: number) {
  const cluster = await settledCluster({ nodes: 4, partitions: 1 });
  const holders = cluster.newestMap?.keyspaces[0].placement[0] ?? [];
  const outsider = cluster.nodes.find(({ id }) => !holders.includes(id));
  const leaderId = outsider?.node?.status().partitions[0].leader;
  const leader = cluster.nodes.find(({ id }) => id === leaderId);
  const follower = cluster.nodes.find((sim) => sim !== outsider && sim !== leader);
  assert(outsider !== undefined && leader !== undefined && follower !== undefined);
  delayVotes(t, cluster, delayMs);
  /** What the node without a replica answers, and when. */
  const ask = async (limitMs?: number) => {
    await pass(cluster, 20);
    const startMs = cluster.world.nowMs;
    const answers = await answersTo(cluster, [SETS[0], GETS[0]], limitMs, outsider);
    return { answers, tookMs: cluster.world.nowMs - startMs };
  };
  return { cluster, leader, follower, ask };
}

for (const how of ["dies", "hangs"]) {
  test(`a node without a replica waits for a slow election when the leader ${how}`, async (t) => {
    const { cluster, leader, ask } = await withOutsider(t, 3_000);
    if (how === "dies") cluster.crash(leader);
    else leader.process?.pause();
    const { answers, tookMs } = await ask();
    assert.deepEqual(answers, new Set(["OK", null]));
    assert(tookMs > cluster.requestTimeoutMs);
  });
}

test("a node without a replica waits 10 s for elections that never end", async (t) => {
  const { cluster, leader, ask } = await withOutsider(t, 60_000);
  cluster.crash(leader);
  const { answers, tookMs } = await ask(10_500);
  assert.deepEqual(answers, new Set(["NO_QUORUM"]));
  assert(tookMs >= 9_500, `${tookMs} ms`);
});

for (const [when, afterMs] of [
  ["at once", 0],
  ["during an election", 1_200],
] as const) {
  test(`a node without a replica tells within 1.7 s of a majority that is lost ${when}`, async (t) => {
    const { cluster, leader, follower, ask } = await withOutsider(t, 60_000);
    cluster.crash(leader);
    await pass(cluster, afterMs);
    cluster.crash(follower);
    assert.deepEqual((await ask(1_700)).answers, new Set(["NO_QUORUM"]));
  });
}

test("a slow election is a pause for keys that a transaction has locked in another partition, on every node", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await settledCluster({ nodes: 5, partitions: 2 });
  const [electing, sound] = cluster.nodes[0].node?.status().partitions ?? [];
  assert.notEqual(electing.leader, sound.leader);
  const keys = keysApart(2, 2);
  const key = keys.find((each) => partitionOfKey(each, 2) === 1) ?? assert.fail();
  const [origin, ...others] = cluster.nodes.filter(({ id }) => id !== electing.leader);
  // It has only the reports of others to tell it of the election.
  assert(others.some(({ id }) => electing.replicas.every(({ node }) => node !== id)));
  delayVotes(t, cluster, 5_500);
  cluster.crash(cluster.nodeNamed(electing.leader ?? assert.fail()));
  await pass(cluster, 20);
  const send = (sim: SimNode, ...words: string[]) => pipeline(cluster, cluster.nodes.indexOf(sim), [words]);
  const locking = send(origin, "MSET", keys[0], "v", keys[1], "v");
  await pass(cluster, 100);
  const startMs = cluster.world.nowMs;
  const replies = [origin, ...others].flatMap((sim) => [
    send(sim, "GET", key),
    send(sim, "MGET", key, `{${key}}other`),
    send(sim, "PERSIST", key),
  ]);
  await until(cluster, "all are answered", () => [locking, ...replies].every(({ length }) => length === 1));
  const errors = [locking, ...replies].flat().filter((reply) => reply instanceof MinikeyError);
  assert.deepEqual(errors.map(String), []);
  assert(cluster.world.nowMs - startMs > 5_300);
});
