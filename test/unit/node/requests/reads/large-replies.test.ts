/** Reads whose reply is too large are refused before a node copies it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { eventualCluster } from "../../eventual/eventual-cluster.js";
import { ask, keysApart, pass, startedCluster } from "../../scenario.js";

const VALUE = "x".repeat(256 * 1024);
const times = (count: number, word: string): string[] => Array.from({ length: count }, () => word);

function assertRefused(answer: unknown, message: RegExp): void {
  assert(answer instanceof MinikeyError, "it is refused");
  assert.match(answer.message, message);
}

test("MGET is refused at every level", async () => {
  const cluster = await startedCluster({ partitions: 2 });
  const [node] = cluster.nodes;
  const [a, b] = keysApart(2, 2);
  for (const key of [a, b]) await ask(cluster, node, ["SET", key, VALUE]);
  await pass(cluster, 1_000);
  for (const readLevel of ["stale", "linearizable"] as const) {
    // What either partition answers is within the limit.
    const answer = await ask(cluster, node, ["MGET", b, ...times(4_096, a)], { readLevel });
    assertRefused(answer, /more than 1024 MiB/);
  }
});

test("a read that another node answers is refused when it does not fit into a frame", async () => {
  const cluster = await startedCluster({ replicas: 1, partitions: 1 });
  const leader = cluster.nodes[0].node?.status().partitions.find(({ keyspace }) => keyspace === 0)?.leader;
  const origin = cluster.nodes.find(({ id }) => id !== leader);
  assert(origin !== undefined);
  await ask(cluster, origin, ["SET", "k", VALUE]);
  assertRefused(await ask(cluster, origin, ["MGET", ...times(800, "k")]), /more than 190 MiB/);
  assert.equal(await ask(cluster, origin, ["STRLEN", "k"]), VALUE.length);
});

test("MGET in an eventual keyspace is refused, with the replicas on this node or on others", async () => {
  for (const replicas of [3, 1]) {
    const { cluster, keyspace } = await eventualCluster(replicas);
    const [node] = cluster.nodes;
    const keys = keysApart(3, 3);
    for (const key of keys) await ask(cluster, node, ["SET", key, VALUE], { keyspace });
    await pass(cluster, 1_000);
    // Another node answers less for one partition.
    const limit = replicas === 3 ? /more than 1024 MiB/ : /more than 128 MiB/;
    const words = ["MGET", ...keys.flatMap((key) => times(1_366, key))];
    assertRefused(await ask(cluster, node, words, { keyspace, readLevel: "one" }), limit);
  }
});
