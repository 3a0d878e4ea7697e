/** An eventual keyspace that gets more partitions while it is used. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import type { KeyspaceId } from "../../../../src/core/ids.js";
import { isPublic } from "../../../../src/node/cluster/map/split-map.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { ask, outcomeOf, partitionOfKey, pass, until } from "../scenario.js";
import { eventualCluster } from "./eventual-cluster.js";

const LEVELS = ["one", "quorum", "all"] as const;

const partitionsOn = ({ node }: SimNode) => node?.keyspaceByName("sessions")?.partitions;

const isSplit = ({ nodes }: SimCluster, partitions: number) =>
  nodes.every((sim) => partitionsOn(sim) === partitions && sim.node?.clusterMap.keyspaces.every(isPublic));

async function split(cluster: SimCluster, sim: SimNode, partitions: number): Promise<void> {
  const begun = sim.node?.splitKeyspace("sessions", partitions);
  assert.equal(await outcomeOf(cluster, "it has begun", begun), undefined);
}

async function read(cluster: SimCluster, sim: SimNode, keyspace: KeyspaceId, key: string): Promise<unknown> {
  return await ask(cluster, sim, ["GET", key], { keyspace, readLevel: "all" });
}

test("no command fails at any level while an eventual keyspace is split, and nothing is lost", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, keyspace } = await eventualCluster(3, { nodes: 4 });
  const [first, second] = cluster.nodes;
  for (let i = 0; i < 40; i += 1) await ask(cluster, first, ["SET", `old${i}`, "before"], { keyspace });
  for (let i = 0; i < 10; i += 1) await ask(cluster, first, ["DEL", `old${i}`], { keyspace });
  const once = ["ONCE", "1_a", "1", "INCR", "once"];
  assert.equal(await ask(cluster, first, once, { keyspace }), 1);
  await split(cluster, first, 6);
  let written = 0;
  // Some more when it is over: numbers and counters go on.
  for (let left = 10; left > 0; left -= isSplit(cluster, 6) ? 1 : 0) {
    for (const level of LEVELS) {
      const levels = { keyspace, readLevel: level, writeLevel: level };
      const key = `k${written}`;
      const sim = written % 2 === 0 ? first : second;
      assert.equal(await ask(cluster, sim, ["SET", key, level], levels), "OK", level);
      assert.equal(await ask(cluster, sim, ["GET", key], levels), level);
      assert.equal(typeof (await ask(cluster, sim, ["INCR", "count"], levels)), "number");
      written += 1;
    }
    await cluster.world.run(20, () => false);
    assert.ok(written < 10_000, "it never ends");
  }
  assert.ok(written > 30);
  await until(cluster, "all is there", () => cluster.isReady);
  for (let i = 0; i < written; i += 1)
    assert.equal(await read(cluster, first, keyspace, `k${i}`), LEVELS[i % 3]);
  for (let i = 0; i < 40; i += 1) {
    assert.equal(await read(cluster, first, keyspace, `old${i}`), i < 10 ? null : "before");
  }
  assert.equal(await read(cluster, first, keyspace, "count"), `${written}`);
  assert.equal(await ask(cluster, first, once, { keyspace }), 1, "the answer to the first");
  assert.equal(await read(cluster, first, keyspace, "once"), "1");
});

test("a replica that was away takes over what only it has, and brings nothing back that was deleted", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  const one = { keyspace, readLevel: "one", writeLevel: "one" } as const;
  for (let i = 0; i < 20; i += 1)
    await ask(cluster, first, ["SET", `old${i}`, "x"], { keyspace, writeLevel: "all" });
  const undo = [first, second].map(({ id }) => cluster.world.network.cut(id, third.id));
  for (let i = 0; i < 20; i += 1) await ask(cluster, third, ["SET", `alone${i}`, "x"], one);
  cluster.crash(third);
  for (const heal of undo) heal();
  for (let i = 0; i < 20; i += 1) assert.equal(await ask(cluster, first, ["DEL", `old${i}`], one), 1);
  await split(cluster, first, 9);
  const hasTakenOver = () => [first, second].every((sim) => partitionsOn(sim) === 9);
  await until(cluster, "the others go on without it", hasTakenOver);
  const isWaiting = () => first.node?.clusterMap.keyspaces.some((one) => !isPublic(one));
  await cluster.world.run(5_000, () => false);
  assert.equal(isWaiting(), true, "what only it has is not given up");

  await cluster.start(third);
  await until(cluster, "the split is over", () => isSplit(cluster, 9) && cluster.isReady);
  for (const sim of cluster.nodes) {
    for (let i = 0; i < 20; i += 1) {
      assert.equal(await ask(cluster, sim, ["GET", `alone${i}`], { keyspace, readLevel: "all" }), "x");
      assert.equal(await ask(cluster, sim, ["GET", `old${i}`], { keyspace, readLevel: "all" }), null);
    }
  }
});

test("an eventual split is called off at any moment, and the next one ends", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first] = cluster.nodes;
  for (let i = 0; i < 100; i += 1)
    await ask(cluster, first, ["SET", `k${i}`, "x"], { keyspace, writeLevel: "all" });
  for (let i = 0; i < 12; i += 1) {
    await split(cluster, first, 6);
    await cluster.world.run(i, () => false);
    const cancelled = first.node?.cancelSplit("sessions");
    assert.equal(await outcomeOf(cluster, "it is called off", cancelled), undefined);
    await until(cluster, "all know it", () => isSplit(cluster, 3));
  }
  await split(cluster, first, 6);
  await until(cluster, "it is over", () => isSplit(cluster, 6) && cluster.isReady);
  assert.equal(((await ask(cluster, first, ["KEYS", "*"], { keyspace })) as unknown[]).length, 100);
});

test("writes that nodes without a replica pass on keep their order through a split", async () => {
  const { cluster, keyspace } = await eventualCluster(1);
  const [first] = cluster.nodes;
  for (const a of cluster.nodes) {
    for (const b of cluster.nodes) if (a.id < b.id) cluster.world.network.setDistance(a.id, b.id, 5);
  }
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`).filter((key) => partitionOfKey(key, 6) === 0);
  const senders = cluster.nodes.map((sim, i) => ({
    sim,
    key: keys[i],
    context: newContext({ keyspace }),
    answers: [] as unknown[],
  }));
  await split(cluster, first, 6);
  let sent = 0;
  for (let left = 50; left > 0; left -= cluster.nodes.every((sim) => partitionsOn(sim) === 6) ? 1 : 0) {
    const turn = sent;
    for (const { sim, key, context, answers } of senders) {
      cluster.submissions.submit(sim, ["INCR", key], context, (answer) => {
        answers[turn] = answer;
      });
    }
    sent += 1;
    await pass(cluster, 1);
  }
  await until(cluster, "all is answered", () =>
    senders.every(({ answers }) => answers.flat().length === sent),
  );
  const counts = Array.from({ length: sent }, (_, i) => i + 1);
  for (const { answers } of senders) assert.deepEqual(answers, counts);
});
