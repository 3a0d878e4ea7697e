/** Reads of one connection that have keys in common: they share their rounds, and a later one shows nothing older. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { listOf } from "../../../../../src/core/lists.js";
import type { RequestContext } from "../../../../../src/node/protocol/database.js";
import { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import {
  ask,
  keysApart,
  mostInOneTurn,
  partitionOfKey,
  pass,
  startedCluster,
  until,
} from "../../scenario.js";
import { send, untilAnswered } from "../roles.js";

const [A, B, C] = keysApart(3, 3);
const DISTANCE_MS = 5;

/** The node that is asked leads the partition of `A`. */
async function start(t: TestContext, replicas = 3) {
  const options = { replicas, partitions: 3, storage: "model", skewMs: 0, distanceMs: DISTANCE_MS } as const;
  const cluster = await startedCluster(options);
  await pass(cluster, 2_000);
  const starts = t.mock.method(CommandStarter.prototype, "startOverlapping").mock;
  const leaders = cluster.nodes[0].node?.status().partitions.map(({ leader }) => leader) ?? [];
  const sim = cluster.nodeNamed(leaders[partitionOfKey(A, 3)] ?? assert.fail());
  return { cluster, sim, starts, leaders };
}

async function sendTogether(
  { cluster, sim }: { cluster: SimCluster; sim: SimNode },
  commands: readonly (readonly string[])[],
  context: RequestContext = newContext(),
) {
  const startMs = cluster.world.nowMs;
  const answers: unknown[] = commands.map(() => undefined);
  commands.forEach((words, i) => {
    cluster.submissions.submit(sim, words, context, (answer) => {
      answers[i] = answer;
    });
  });
  await untilAnswered(cluster, answers);
  return { answers, rounds: (cluster.world.nowMs - startMs) / (2 * DISTANCE_MS) };
}

const times = <T>(count: number, items: readonly T[]): T[] => listOf(count, () => items).flat();
/** Too many to share a commit. */
const MANY = [A, B, ...listOf(20, (i) => `absent${i}`)];
const valuesOfMany = (a: unknown, b: unknown): unknown[] => [a, b, ...listOf(20, () => null)];

for (const [replicas, readLevel] of [
  [3, "linearizable"],
  [1, "linearizable"],
  [1, "stale"],
] as const) {
  test(`${readLevel} MGETs and GETs of the same keys share their rounds, with ${replicas} of 3 replicas`, async (t) => {
    const node = await start(t, replicas);
    const context = newContext({ readLevel });
    await sendTogether(node, [["MSET", A, "a", B, "b"]], context);
    const commands = times(50, [
      ["MGET", ...MANY],
      ["GET", A],
      ["GET", "absent0"],
      ["STRLEN", B],
    ]);
    const { answers, rounds } = await sendTogether(node, commands, context);
    assert.deepEqual(answers, times(50, [valuesOfMany("a", "b"), "a", null, 1]));
    assert(rounds < 25, `${rounds} rounds`);
    assert.equal(context.order?.keptBytes, 0);
  });
}

test("they show the write before them, and not the one behind", async (t) => {
  const reads = times(100, [["MGET", ...MANY]]);
  const node = await start(t);
  const { answers } = await sendTogether(node, [["SET", A, "1"], ...reads, ["SET", A, "2"], ...reads]);
  const shown = (a: string) => times(100, [valuesOfMany(a, null)]);
  assert.deepEqual(answers, ["OK", ...shown("1"), "OK", ...shown("2")]);
  assert(node.starts.callCount() > 190, `${node.starts.callCount()} went together`);
});

for (const replicas of [3, 1]) {
  test(`beside writers none shows anything older, and few are asked in vain, with ${replicas} of 3 replicas`, {
    skip: IN_SHORT_RUNS,
  }, async (t) => {
    const node = await start(t, replicas);
    const { cluster, starts } = node;
    await sendTogether(node, [["MSET", A, "0", B, "0"]]);
    let isOver = false;
    const write = (key: string, everyMs: number) => {
      cluster.submissions.submit(cluster.nodes[1], ["INCR", key], newContext(), () => undefined);
      if (!isOver) cluster.world.schedule(everyMs, () => write(key, everyMs));
    };
    write(A, 7);
    write(B, 23);
    const commands = times(60, [
      ["MGET", A, B],
      ["MGET", A, C],
      ["GET", A],
      ["MGET", A, B],
    ]);
    const sim = cluster.nodes.find((other) => other !== node.sim) ?? assert.fail();
    const { answers } = await sendTogether({ cluster, sim }, commands);
    isOver = true;
    const counts = answers.map((answer) => Number([answer].flat()[0]));
    assert.deepEqual(
      counts,
      counts.toSorted((a, b) => a - b),
    );
    assert(starts.callCount() > commands.length, "some were asked again");
    assert(starts.callCount() < 6 * commands.length, `${starts.callCount()} were asked`);
  });
}

test("large replies that come before their turn are not all kept, and none is lost", async (t) => {
  const node = await start(t, 1);
  const large = "x".repeat(1024 * 1024);
  await ask(node.cluster, node.sim, ["SET", A, large]);
  const mget = ["MGET", ...listOf(20, (i) => `absent${i}`)];
  const { answers } = await sendTogether(node, [mget, mget, mget, ...times(20, [["GET", A]])]);
  assert.equal(answers.filter((answer) => answer === large).length, 20);
  assert(node.starts.callCount() > 22, `${node.starts.callCount()} were asked`);
});

for (const [replicas, readLevel] of [
  [3, "linearizable"],
  [1, "linearizable"],
  [1, "stale"],
] as const) {
  test(`${readLevel} MGETs of large values take turns, with ${replicas} of 3 replicas`, async (t) => {
    const { cluster, sim, starts } = await start(t, replicas);
    const large = "x".repeat(512 * 1024);
    const context = newContext({ readLevel });
    await sendTogether({ cluster, sim }, [["MSET", A, large, B, large]], context);
    await pass(cluster, 100);
    const onAnswer = t.mock.fn((_isRight: boolean) => undefined);
    for (const words of times(60, [["MGET", ...MANY]])) {
      cluster.submissions.submit(sim, words, context, (answer) => {
        onAnswer(isDeepStrictEqual(answer, valuesOfMany(large, large)));
      });
    }
    const [most] = await mostInOneTurn(cluster, [onAnswer.mock], () => onAnswer.mock.callCount() === 60);
    assert(onAnswer.mock.calls.every(({ arguments: [isRight] }) => isRight));
    assert(most <= 8, `${most} in one turn`);
    assert(starts.callCount() > 50 && starts.callCount() < 180, `${starts.callCount()} were asked`);
  });
}

test("an MGET of keys with a tag goes with no other: it orders reads of other keys, too", async (t) => {
  const node = await start(t);
  await sendTogether(
    node,
    times(20, [
      ["MGET", "{t}1", ...MANY],
      ["GET", "{t}2"],
    ]),
  );
  assert.equal(node.starts.callCount(), 0);
});

test("an MGET asks a partition elsewhere once, when that has answered since its keys were written", async (t) => {
  const { cluster, leaders } = await start(t, 1);
  const elsewhere = ({ id }: SimNode): number => leaders.filter((leader) => leader !== id).length;
  // One partition that may have changed is not asked again in any case.
  const node = { cluster, sim: cluster.nodes.find((sim) => elsewhere(sim) > 1) ?? assert.fail() };
  await sendTogether(node, [["MSET", A, "a", B, "b", C, "c"]]);
  await sendTogether(node, [["MGET", A, B, C]]);
  const requests = t.mock.method(Requests.prototype, "sendReads").mock;
  const { answers } = await sendTogether(node, [["MGET", A, B, C]]);
  assert.deepEqual(answers, [["a", "b", "c"]]);
  assert.equal(requests.callCount(), elsewhere(node.sim));
});

for (const [when, shown] of [
  ["during", "2"],
  ["after", "1"],
]) {
  test(`an MGET ${when} a snapshot shows nothing older than a GET before it that was lost on its way to the leader`, async (t) => {
    const { cluster, sim: leader } = await start(t);
    const sim = cluster.nodes.find((other) => other !== leader) ?? assert.fail();
    await ask(cluster, sim, ["MSET", A, "1", B, "1"]);
    await pass(cluster, 500);
    const context = newContext();
    const answers: unknown[] = [undefined, undefined];
    cluster.submissions.submit(sim, ["GET", A], context, (answer) => (answers[0] = answer));
    const installing = t.mock.getter(GroupReplica.prototype, "isInstalling", function (this: GroupReplica) {
      return !this.isLeader;
    });
    const heal = cluster.world.network.addWeather({ loss: 1, duplicates: 0, reordering: 0, delayMs: 0 });
    await pass(cluster, 1);
    heal();
    if (when === "after") installing.mock.restore();
    cluster.submissions.submit(sim, ["MGET", A, B], context, (answer) => (answers[1] = answer));
    await pass(cluster, 10 * DISTANCE_MS);
    await ask(cluster, leader, ["INCR", A]);
    await untilAnswered(cluster, answers);
    assert.deepEqual(answers, [shown, [shown, "1"]]);
  });
}

test("an MGET through a node without a replica waits for no read that was sent behind it", async (t) => {
  const { cluster, sim: leader } = await start(t, 1);
  const sim = cluster.nodes.find((other) => other !== leader) ?? assert.fail();
  const large =
    listOf(20, (i) => `large${i}`).find((key) => partitionOfKey(key, 3) === partitionOfKey(A, 3)) ??
    assert.fail();
  await ask(cluster, leader, ["MSET", A, "1", B, "1", C, "1", large, "x".repeat(1024 * 1024)]);
  await pass(cluster, 500);
  const answers = send(cluster, sim, `MGET ${A} ${B} ${C}`, ...listOf(20, () => `GET ${large}`));
  await until(cluster, "the MGET is answered", () => answers[0] !== undefined);
  assert.deepEqual(answers[0], ["1", "1", "1"]);
  assert(answers.includes(undefined));
});
