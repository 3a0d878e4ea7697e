/** Keyspace notifications on whole simulated nodes: who publishes, and who has the setting. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "../scenario.js";

const turnOn = async (cluster: SimCluster, { node }: SimNode, classes = "g$xK") =>
  await outcomeOf(cluster, "the setting is answered", node?.notifications.set(classes));

/** Fills with `N:key event`. */
async function listen(cluster: SimCluster, { node }: SimNode): Promise<string[]> {
  const heard: string[] = [];
  const subscribed = node?.pubsub.subscribe("pattern", ["__keyspace@*"], {
    onMessage: ({ channel, bytes, start, end }) => {
      heard.push(`${channel.replace(/^__keyspace@(\d+)__/, "$1")} ${bytes.latin1Slice(start, end)}`);
      return true;
    },
  });
  await outcomeOf(cluster, "the subscription is confirmed", Promise.resolve(subscribed));
  return heard;
}

const SMALL = { partitions: 3, storage: "model" } as const;

test("the setting is answered when a distant node has it, and reaches a node that joins", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 4, newcomers: 1 });
  const [first, second, third, fourth] = cluster.nodes;
  for (const near of [first, second]) cluster.world.network.setDistance(near.id, third.id, 100);
  assert.equal(await turnOn(cluster, first), undefined);
  assert.equal(third.node?.notifications.classes, "g$xK");
  cluster.startSoon(fourth);
  await until(cluster, "the new node has it", () => fourth.node?.notifications.classes === "g$xK");
});

test("a restore's classes are taken only while the setting is off", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 1 });
  const [{ node }] = cluster.nodes;
  for (const classes of ["g$K", "xE"]) {
    assert.equal(
      await outcomeOf(cluster, "it is answered", node?.notifications.setIfOff(classes)),
      undefined,
    );
    assert.equal(node?.notifications.classes, "g$K");
  }
});

test("the setting survives a crash of the only node", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 1 });
  const [only] = cluster.nodes;
  await turnOn(cluster, only);
  cluster.crash(only);
  await cluster.start(only);
  await until(cluster, "the cluster is ready", () => cluster.isReady);
  const heard = await listen(cluster, only);
  await ask(cluster, only, ["SET", "a", "1"]);
  assert.deepEqual(heard, ["0:a set"]);
});

test("the setting is refused while the upgrade is held below version 7", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 1 });
  const [only] = cluster.nodes;
  await outcomeOf(
    cluster,
    "it is held",
    only.node?.changeMap((map) => ({ ...map, formatsMax: 6 })),
  );
  await until(cluster, "the node follows", () => only.node?.clusterMap.formatsMax === 6);
  assert.match(
    String(await turnOn(cluster, only)),
    /not all nodes know keyspace notifications: upgrade all nodes/,
  );
  assert.equal(await turnOn(cluster, only, ""), undefined);
});

test("a write is published by its leader alone: not by a follower, the next leader, or a replay of the log", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 3 });
  const [first, second] = cluster.nodes;
  await turnOn(cluster, first);
  const keys = keysApart(3, 3);
  await until(cluster, "the second leads a partition", () => keys.some((one) => isLedBy(second, one)));
  const key = keys.find((one) => isLedBy(second, one));
  assert(key !== undefined);
  const [elsewhere, atLeader] = [await listen(cluster, first), await listen(cluster, second)];
  // The leader's own message never reaches the first node, and the third learns of the commit as the next leader.
  const resume = cluster.world.network.stall(second.id, first.id);
  await ask(cluster, second, ["INCR", key]);
  assert.deepEqual(atLeader, [`0:${key} incrby`]);
  cluster.crash(second);
  cluster.world.network.reset(second.id, first.id);
  resume();
  await until(cluster, "another leads", () => [first, cluster.nodes[2]].some((sim) => isLedBy(sim, key)));
  await cluster.start(second);
  await until(cluster, "the cluster is ready", () => cluster.isReady);
  assert.equal(await ask(cluster, second, ["APPEND", key, "0"]), 2);
  await pass(cluster, 100);
  assert.deepEqual(elsewhere, [`0:${key} append`]);
});

const isLedBy = ({ id, node }: SimNode, key: string): boolean =>
  node?.status().partitions.find(({ partition }) => partition === partitionOfKey(key, 3))?.leader === id;

test("a write over several partitions is heard once it is committed, and not when it fails", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 3 });
  const [first, second, third] = cluster.nodes;
  await turnOn(cluster, first);
  const heard = await listen(cluster, first);
  const [a, b] = keysApart(3, 2);
  await ask(cluster, second, ["MSET", a, "1", b, "2"]);
  await pass(cluster, 100);
  // The command runs on the first node's replicas, and then finds no majority.
  for (const other of [second, third]) cluster.world.network.stall(first.id, other.id);
  assert((await ask(cluster, first, ["RENAME", a, b])) instanceof MinikeyError);
  assert.deepEqual(heard, [`0:${a} set`, `0:${b} set`]);
});

test("a split sends nothing, and the keyspace keeps its number", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 1 });
  const [only] = cluster.nodes;
  await ask(cluster, only, ["SET", "a", "1"]);
  await turnOn(cluster, only);
  const heard = await listen(cluster, only);
  await outcomeOf(cluster, "it has begun", only.node?.splitKeyspace("default", 6));
  await until(cluster, "it is split", () => only.node?.keyspaceByName("default")?.partitions === 6);
  await ask(cluster, only, ["DEL", "a"]);
  assert.deepEqual(heard, ["0:a del"]);
});

test("in an eventual keyspace the replica that takes a write notifies it", async () => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [first, second, third] = cluster.nodes;
  await turnOn(cluster, first);
  const heard = await listen(cluster, first);
  await ask(cluster, second, ["INCR", "a"], { keyspace, writeLevel: "all" });
  await ask(cluster, third, ["DEL", "a", "b"], { keyspace, writeLevel: "all" });
  await pass(cluster, 1_000);
  assert.deepEqual(heard, ["1:a incrby", "1:a del"]);
});

test("an MSETNX that runs in slices has the events of a short one", async () => {
  const cluster = await startedCluster({ ...SMALL, nodes: 1 });
  const [only] = cluster.nodes;
  await turnOn(cluster, only, "$nK");
  const heard = await listen(cluster, only);
  const keys = Array.from({ length: 2_100 }, (_, i) => `k${i}`);
  assert.equal(await ask(cluster, only, ["MSETNX", ...[...keys, "k0"].flatMap((key) => [key, "1"])]), 1);
  await pass(cluster, 100);
  assert.deepEqual(heard, [...keys.flatMap((key) => [`0:${key} new`, `0:${key} set`]), "0:k0 set"]);
});
