/** Reads that take long and answer little, as of large values on disk, share the event loop at every level. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ClientLevels, newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { SimStore } from "../../../../../sim/disk/durable.js";
import { listOf } from "../../../../../src/core/lists.js";
import { eventualCluster } from "../../eventual/eventual-cluster.js";
import {
  ask,
  keysApart,
  mostInOneTurn,
  outcomeOf,
  partitionOfKey,
  pass,
  startedCluster,
  until,
} from "../../scenario.js";

type Commands = readonly (readonly string[])[];

const READS = 60;
const LOOKS_A_TURN_MAX = 12;

/** Sends them on one connection to the first node, where each look at a record takes a millisecond. */
function send(t: TestContext, cluster: SimCluster, commands: Commands, levels: ClientLevels) {
  const [node] = cluster.nodes;
  const gets = t.mock.method(SimStore.prototype, "get").mock;
  const peeks = t.mock.method(SimStore.prototype, "peek").mock;
  const looks = { callCount: () => gets.callCount() + peeks.callCount() };
  const { clock } = node.process ?? assert.fail();
  const nowMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => nowMs() + looks.callCount();
  const context = newContext(levels);
  const replies = new Map<number, unknown>();
  commands.forEach((words, i) =>
    cluster.submissions.submit(node, words, context, (it) => replies.set(i, it)),
  );
  return { looks, replies, context };
}

async function sharedReplies(t: TestContext, cluster: SimCluster, commands: Commands, levels: ClientLevels) {
  await pass(cluster, 1_000);
  const { looks, replies } = send(t, cluster, commands, levels);
  const atOnce = looks.callCount();
  const [most] = await mostInOneTurn(cluster, [looks], () => replies.size === commands.length);
  assert.ok(looks.callCount() > 2 * LOOKS_A_TURN_MAX, "the looks are counted");
  assert.ok(Math.max(atOnce, most) <= LOOKS_A_TURN_MAX, `${atOnce} looks at once, then ${most} in a turn`);
  return commands.map((_, i) => replies.get(i));
}

const lengthsOf = (key: string): Commands => listOf(READS, () => ["STRLEN", key]);

test("a pipeline of linearizable reads", async (t) => {
  const cluster = await startedCluster({ partitions: 1 });
  await ask(cluster, cluster.nodes[0], ["SET", "k", "abc"]);
  assert.deepEqual(
    await sharedReplies(t, cluster, lengthsOf("k"), {}),
    listOf(READS, () => 3),
  );
});

for (const readLevel of ["stale", "one"] as const) {
  const clusterWith = async (commands: Commands) => {
    const { cluster, keyspace } = await eventualCluster(3);
    const levels = readLevel === "one" ? { keyspace, readLevel } : { readLevel };
    await pass(cluster, 1_000);
    for (const words of commands) assert.equal(await ask(cluster, cluster.nodes[0], words, levels), "OK");
    return { cluster, levels };
  };

  test(`a pipeline at ${readLevel}, whose later write overtakes none of them`, async (t) => {
    const { cluster, levels } = await clusterWith([["SET", "k", "abc"]]);
    const commands = [...lengthsOf("k"), ["SET", "k", "a"], ["STRLEN", "k"]];
    assert.deepEqual(await sharedReplies(t, cluster, commands, levels), [...listOf(READS, () => 3), "OK", 1]);
  });

  test(`a node that stops answers a pipeline at ${readLevel} first`, async (t) => {
    const { cluster, levels } = await clusterWith([["SET", "k", "abc"]]);
    await pass(cluster, 1_000);
    const [{ node, process }] = cluster.nodes;
    (process ?? assert.fail()).turnGapMs = 200;
    const { replies } = send(t, cluster, lengthsOf("k"), levels);
    assert.equal(await outcomeOf(cluster, "it has stopped", node?.stop()), undefined);
    assert.deepEqual(
      [...replies.values()],
      listOf(READS, () => 3),
    );
  });

  test(`a SCAN at ${readLevel} that has to read large values for their type`, async (t) => {
    const keys = listOf(16, (i) => `{a}${10 + i}`);
    const { cluster, levels } = await clusterWith(keys.map((key) => ["SET", key, "x".repeat(550_000)]));
    const scan = ["SCAN", "0", "COUNT", "100", "TYPE", "string"];
    assert.deepEqual(await sharedReplies(t, cluster, [scan], levels), [["0", keys]]);
  });
}

test("KEYS of an eventual keyspace, which reads its records to tell deletions", async (t) => {
  const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1 });
  const keys = listOf(30, (i) => `{a}${10 + i}`);
  for (const key of keys)
    await ask(cluster, cluster.nodes[0], ["SET", key, "x".repeat(250_000)], { keyspace });
  assert.deepEqual(await sharedReplies(t, cluster, [["KEYS", "*"]], { keyspace }), [keys]);
});

test("one EXISTS of many keys of an eventual keyspace", async (t) => {
  const { cluster, keyspace } = await eventualCluster(3);
  const exists = ["EXISTS", ...listOf(READS, (i) => `key${i}`)];
  assert.deepEqual(await sharedReplies(t, cluster, [exists], { keyspace }), [0]);
});

test("reads of an eventual keyspace that have waited for a write to another node", async (t) => {
  const { cluster, keyspace } = await eventualCluster(2);
  const { placement } = cluster.newestMap?.keyspaces[1] ?? assert.fail();
  const isHere = (key: string) => placement[partitionOfKey(key, 3)].includes(cluster.nodes[0].id);
  const here = keysApart(3, 3).find(isHere) ?? assert.fail();
  const elsewhere = keysApart(3, 3).find((key) => !isHere(key)) ?? assert.fail();
  await pass(cluster, 1_000);
  await ask(cluster, cluster.nodes[0], ["SET", here, "x".repeat(600_000)], { keyspace });
  const commands = [["SET", elsewhere, "a"], ["GET", elsewhere], ...lengthsOf(here)];
  const replies = await sharedReplies(t, cluster, commands, { keyspace });
  assert.deepEqual(replies, ["OK", "a", ...listOf(READS, () => 600_000)]);
});

for (const [when, readLevel, words] of [
  ["later", "stale", ["GET", "n"]],
  ["later", "stale", ["MGET", "n", "a", "b", "c"]],
  ["later", "linearizable", ["MGET", "n", "a", "b", "c"]],
  ["at once", "linearizable", ["MGET", "n", "a", "b", "c"]],
] as const) {
  test(`a ${readLevel} ${words[0]}, sent ${when}, shows nothing older than a GET that was put off before it`, async (t) => {
    const cluster = await startedCluster({ partitions: 3 });
    const [node, other] = cluster.nodes;
    await ask(cluster, node, ["SET", "n", "old"]);
    await pass(cluster, 1_000);
    (node.process ?? assert.fail()).turnGapMs = 30;
    const { replies, context } = send(t, cluster, [...lengthsOf("n"), ["GET", "n"]], {});
    const areBegun = () => replies.size > 0;
    if (when === "later") await until(cluster, "the first are answered", areBegun);
    context.readLevel = readLevel;
    cluster.submissions.submit(node, words, context, (reply) => replies.set(READS + 1, [reply].flat()[0]));
    await pass(cluster, 100);
    await ask(cluster, other, ["SET", "n", "new"]);
    await until(cluster, "all are answered", () => replies.size === READS + 2);
    assert.deepEqual([replies.get(READS), replies.get(READS + 1)], ["new", "new"]);
  });
}
