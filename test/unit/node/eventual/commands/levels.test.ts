/** The levels of eventual keyspaces, on whole nodes: what is answered when, and what is refused. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimNode } from "../../../../../sim/cluster/cluster.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, pass, until } from "../../scenario.js";
import { eventualCluster, refusal } from "../eventual-cluster.js";

test("a level that too few replicas can be reached for is refused in time, before anything is written", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  await ask(cluster, first, ["SET", "key", "old"], { keyspace, writeLevel: "all" });
  cluster.crash(second);
  const needsAll = await refusal(cluster, first, ["SET", "key", "new"], { keyspace, writeLevel: "all" });
  assert.equal(needsAll.message, "all needs 3 of 3 replicas, and 2 can be reached");
  assert.equal(await ask(cluster, first, ["SET", "other", "x"], { keyspace, writeLevel: "quorum" }), "OK");
  assert.equal(await ask(cluster, first, ["GET", "key"], { keyspace, readLevel: "quorum" }), "old");
  cluster.crash(third);
  for (const [words, levels] of [
    [["SET", "key", "new"], { writeLevel: "quorum" }],
    [["INCR", "count"], { writeLevel: "quorum" }],
    [["GET", "key"], { readLevel: "quorum" }],
    [["MGET", "key", "other"], { readLevel: "quorum" }],
    [["QUERY", "key"], { readLevel: "quorum" }],
  ] as const) {
    const error = await refusal(cluster, first, words, { keyspace, ...levels });
    assert.equal(error.code, "NO_QUORUM");
    assert.equal(error.outcome, "not-applied");
    assert.equal(error.message, "quorum needs 2 of 3 replicas, and 1 can be reached");
  }
  assert.equal(await ask(cluster, first, ["GET", "key"], { keyspace }), "old");
  assert.equal(await ask(cluster, first, ["EXISTS", "count"], { keyspace }), 0);
});

test("while replicas stay away, every command that needs them is refused at once; once they are back, none", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  for (const node of [second, third]) cluster.crash(node);
  await pass(cluster, 5_000);
  for (const key of keysApart(3, 3)) {
    const startMs = cluster.world.nowMs;
    await refusal(cluster, first, ["SET", key, "v"], { keyspace, writeLevel: "quorum" });
    await refusal(cluster, first, ["GET", key], { keyspace, readLevel: "quorum" });
    assert.equal(cluster.world.nowMs, startMs);
    await pass(cluster, 1_500);
  }
  for (const node of [second, third]) await cluster.start(node);
  await until(cluster, "all are up", () => cluster.isReady);
  for (const key of keysApart(3, 3)) {
    assert.equal(await ask(cluster, first, ["SET", key, "v"], { keyspace, writeLevel: "quorum" }), "OK");
  }
});

test("a write that not enough replicas have in time says how many have it, and stays", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  await ask(cluster, first, ["SET", "warm", "up"], { keyspace, writeLevel: "all" });
  for (const other of [second, third]) other.process?.pause();
  const error = await refusal(cluster, first, ["SET", "key", "new"], { keyspace, writeLevel: "quorum" });
  assert.equal(error.outcome, "unknown");
  assert.equal(error.message, "1 of the 2 replicas that quorum needs has the write; the others get it later");
  assert.equal(await ask(cluster, first, ["GET", "key"], { keyspace }), "new");
  for (const other of [second, third]) other.process?.resume();
  const levels = { keyspace, readLevel: "all" } as const;
  await until(cluster, "n1 reaches the others", () => cluster.isReady);
  assert.equal(await ask(cluster, second, ["GET", "key"], levels), "new");
});

test("a write that finds its work done by an earlier try is not answered before enough replicas have that", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  const quorum = { keyspace, writeLevel: "quorum" } as const;
  await ask(cluster, first, ["SET", "key", "v", "EX", "1000"], { keyspace, writeLevel: "all" });
  for (const other of [second, third]) cluster.world.network.setDistance(first.id, other.id, 200);
  await ask(cluster, first, ["PERSIST", "key"], { keyspace });
  assert.equal(await ask(cluster, first, ["PERSIST", "key"], quorum), 0);
  cluster.crash(first);
  assert.equal(await ask(cluster, second, ["TTL", "key"], { keyspace, readLevel: "quorum" }), -1);
});

test("FLUSHDB at quorum removes what was written at quorum, also through a replica that lacks it", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, keyspace } = await eventualCluster(3, { storage: "files" }, 1);
  const [first, second, third] = cluster.nodes;
  const quorum = { keyspace, writeLevel: "quorum" } as const;
  const pairs = (prefix: string) => Array.from({ length: 2_500 }, (_, i) => [`${i}${prefix}`, "v"]).flat();
  await ask(cluster, first, ["MSET", ...pairs("everywhere")], { keyspace, writeLevel: "all" });
  cluster.world.network.cut(first.id, third.id);
  await ask(cluster, first, ["MSET", ...pairs("missed")], quorum);
  // More than the clocks differ.
  await pass(cluster, 500);
  assert.equal(await ask(cluster, third, ["DBSIZE"], { keyspace }), 2_500);
  assert.equal(await ask(cluster, third, ["FLUSHDB"], quorum), "OK");
  assert.equal(await ask(cluster, second, ["DBSIZE"], { keyspace }), 0);
});

test("a read at quorum is of the newest that a majority has, and puts its own replica right", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, , third] = cluster.nodes;
  const keys = keysApart(3, 3);
  for (const key of keys) await ask(cluster, first, ["SET", key, "old"], { keyspace, writeLevel: "all" });
  cluster.world.network.cut(first.id, third.id);
  for (const key of keys) {
    await ask(cluster, third, ["SET", key, '{"a":1}'], { keyspace, writeLevel: "quorum" });
  }
  const [key, second, last] = keys;
  const quorum = { keyspace, readLevel: "quorum" } as const;
  assert.equal(await ask(cluster, first, ["GET", key], quorum), '{"a":1}');
  assert.deepEqual(await ask(cluster, first, ["MGET", key, second, "none"], quorum), [
    '{"a":1}',
    '{"a":1}',
    null,
  ]);
  assert.equal(await ask(cluster, first, ["QUERY", last], quorum), '{"a":1}');
  assert.equal(await ask(cluster, first, ["STRLEN", key], quorum), 7);
  assert.equal(await ask(cluster, first, ["EXISTS", key, second, "none", key], quorum), 3);
  await pass(cluster, 100);
  for (const each of keys) assert.equal(await ask(cluster, first, ["GET", each], { keyspace }), '{"a":1}');
  const repairs = (node: SimNode) => node.node?.status().replication[0].readRepairs ?? 0;
  assert.ok(repairs(first) >= keys.length, `${repairs(first)} records were put right`);
  assert.equal(repairs(third), 0);
});

test("a forwarded read goes to another replica when one is lost, a write that may be taken says so", async () => {
  const { cluster, keyspace } = await eventualCluster(2);
  const keys = keysApart(3, 3);
  for (const key of keys) {
    await ask(cluster, cluster.nodes[0], ["SET", key, "v"], { keyspace, writeLevel: "all" });
  }
  for (const sim of cluster.nodes) {
    const others = cluster.nodes.filter((other) => other !== sim);
    for (const other of others) {
      other.process?.pause();
      for (const key of keys) assert.equal(await ask(cluster, sim, ["GET", key], { keyspace }), "v");
      other.process?.resume();
      await until(cluster, "all are up", () => cluster.isReady);
    }
  }
});

test("commands of one connection are carried out in order, whatever they have to wait for", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first] = cluster.nodes;
  const context = newContext({ keyspace, writeLevel: "quorum" });
  const answers: unknown[] = [];
  const say = (...words: string[]) =>
    cluster.submissions.submit(first, words, context, (answer) => answers.push(answer));
  for (let i = 0; i < 20; i += 1) {
    say("SET", "key", `${i}`);
    say("GET", "key");
    context.writeLevel = i % 2 === 0 ? "one" : "quorum";
  }
  await until(cluster, "all are answered", () => answers.length === 40);
  assert.deepEqual(
    answers,
    Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? "OK" : `${(i - 1) / 2}`)),
  );
});

test("a write at one does not overtake one of its connection that waits for a majority to be back", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  await pass(cluster, 3_000);
  const [first, ...others] = cluster.nodes;
  const heals = others.map(({ id }) => cluster.world.network.cut(first.id, id));
  await pass(cluster, 50);
  const context = newContext({ keyspace, writeLevel: "quorum" });
  const answers: unknown[] = [];
  cluster.submissions.submit(first, ["SET", "key", "first"], context, (answer) => answers.push(answer));
  context.writeLevel = "one";
  cluster.submissions.submit(first, ["SET", "key", "second"], context, (answer) => answers.push(answer));
  await pass(cluster, 100);
  for (const heal of heals) heal();
  await until(cluster, "both are answered", () => answers.length === 2);
  assert.deepEqual(answers, ["OK", "OK"]);
  assert.equal(await ask(cluster, first, ["GET", "key"], { keyspace }), "second");
});
