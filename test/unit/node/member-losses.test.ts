/** Members that are drained or removed at bad moments, and those that come after them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { META_GROUP } from "../../../src/core/ids.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "./scenario.js";

test("a node that is drained while another is down votes on, and the map can be changed", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, second, third] = cluster.nodes;
  cluster.crash(second);
  const drain = (isDraining: boolean) => {
    first.node?.members.drain(third.id, { isDraining, isForced: true }).catch(() => undefined);
  };
  const isDraining = () => first.node?.clusterMap.members[2]?.isDraining === true;
  drain(true);
  await until(cluster, "it is to be empty", isDraining);
  // By then it is known what all nodes run, and the votes follow the map.
  await pass(cluster, 8_000);
  drain(false);
  await until(cluster, "it is taken back", () => !isDraining());
});

test("a node that joins under the name of one that was removed gets its own replicas, also from a log with every map", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 3, logBytesKept: 16 * 1024 * 1024 });
  const [first, , third] = cluster.nodes;
  cluster.crash(third);
  await pass(cluster, 6_000);
  assert.equal(
    await outcomeOf(cluster, "it is removed", first.node?.members.remove(third.id, true)),
    undefined,
  );
  await pass(cluster, 2_000);
  cluster.wipe(third);
  third.hasJoined = true;
  cluster.startSoon(third);
  const voters = () =>
    first.node
      ?.status()
      .partitions.flatMap(({ replicas }) => replicas.filter(({ role }) => role !== "learner"));
  await until(cluster, "it votes in all partitions", () => voters()?.length === 9);
});

test("a newcomer that is removed by force as it gets its first vote takes no partition with it", async () => {
  let isPromoted = false;
  const log = (line: string) => {
    isPromoted ||= /changing the members.*"learners":""/.test(line) && !line.includes(`${META_GROUP}`);
  };
  const cluster = await startedCluster({ nodes: 4, newcomers: 1, replicas: 1, partitions: 8, log });
  const [first, , , newcomer] = cluster.nodes;
  const keys = keysApart(8, 8);
  for (const key of keys) await ask(cluster, first, ["SET", key, "v"]);
  isPromoted = false;
  cluster.startSoon(newcomer);
  await until(cluster, "it gets a vote", () => isPromoted);
  assert.equal(
    await outcomeOf(cluster, "it is removed", first.node?.members.remove(newcomer.id, true)),
    undefined,
  );
  cluster.crash(newcomer);
  await pass(cluster, 3_000);
  for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "v");
});

test("two newcomers that have died before they had a vote can be removed, whichever first", async () => {
  const cluster = await startedCluster({
    nodes: 5,
    newcomers: 2,
    replicas: 2,
    partitions: 6,
    replaceAfterMs: 600_000,
  });
  const [first] = cluster.nodes;
  const newcomers = cluster.nodes.slice(3);
  for (const sim of newcomers) cluster.startSoon(sim);
  const replicas = () => first.node?.status().partitions.flatMap((partition) => partition.replicas) ?? [];
  await until(cluster, "both learn", () =>
    newcomers.every(({ id }) => replicas().some(({ node, role }) => node === id && role === "learner")),
  );
  for (const sim of newcomers) cluster.crash(sim);
  await pass(cluster, 7_000);
  for (const { id } of newcomers) {
    assert.equal(await outcomeOf(cluster, "it is removed", first.node?.members.remove(id, true)), undefined);
  }
  assert.equal(await ask(cluster, first, ["DEL", ...keysApart(6, 6)]), 0);
});
