/** Nodes that die while a cluster is upgraded: it goes on without them, and nobody writes what they could not read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimNode } from "../../../sim/cluster/cluster.js";
import { readBatchHeader } from "../../../src/node/partition/batch.js";
import { LOG_VERSION } from "../../../src/node/replication/log-versions.js";
import { Requests } from "../../../src/node/requests/requests.js";
import { preferredLeaders } from "../../../src/sharding/leaders.js";
import { clusterBeforeLastUpgrade, runFirstRelease } from "./first-release.js";
import { ask, electionsWithin, outcomeOf, pass, startedCluster, until } from "./scenario.js";

const formatsOn = ({ node }: SimNode) => node?.status().formats;
const members = ({ node }: SimNode) => node?.clusterMap.members.map(({ id }) => id);

test("what the first release does not know is refused while it runs, also as a numbered write", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1 });
  const [first, , third] = cluster.nodes;
  const old = runFirstRelease(cluster, third);
  await until(cluster, "the third is known to be old", () => formatsOn(first)?.older.length === 1);
  const once = (number: string, ...words: string[]) => ask(cluster, first, ["ONCE", "s", number, ...words]);
  assert.match(
    String(await once("1", "HSET", "hash", "field", "v")),
    /not all nodes know HSET: upgrade n3 first/,
  );
  assert.equal(await once("2", "SET", "text", "v"), "OK");
  old.clear();
  await until(cluster, "all are new", () => formatsOn(first)?.older.length === 0);
  assert.equal(await once("3", "HSET", "hash", "field", "v"), 1);
});

test("batches have no budget while the first release runs", async (t) => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1 });
  const [first, , third] = cluster.nodes;
  const { mock } = t.mock.method(Requests.prototype, "sendBatch");
  const budgetWith = async (older: number) => {
    await until(cluster, `${older} are old`, () => formatsOn(first)?.older.length === older);
    assert.equal(await ask(cluster, first, ["SET", "k", "v"]), "OK");
    return readBatchHeader(mock.calls.at(-1)?.arguments[1] ?? assert.fail()).budgetBytes;
  };
  const old = runFirstRelease(cluster, third);
  assert.equal(await budgetWith(1), undefined);
  old.clear();
  assert.equal(await budgetWith(0), 4 * 1024 * 1024);
});

test("a node that dies while the upgrade is held holds up nothing once it is finished", async () => {
  const { cluster, old } = await clusterBeforeLastUpgrade();
  const [first, second, third] = cluster.nodes;
  await until(cluster, "the third is known to be old", () => formatsOn(first)?.older.length === 1);
  assert.equal(await outcomeOf(cluster, "it is held", first.node?.members.holdFormats()), undefined);
  assert.equal(first.node?.clusterMap.formatsMax, 1);
  old.clear();
  await until(cluster, "all are new", () =>
    [first, second].every((sim) => formatsOn(sim)?.older.length === 0),
  );
  cluster.crash(third);
  await pass(cluster, 10_000);
  assert.equal(await outcomeOf(cluster, "it is finished", first.node?.members.finishUpgrade()), undefined);
  assert.equal(formatsOn(first)?.inUse, LOG_VERSION);
  const removed = first.node?.members.remove(third.id, true);
  assert.equal(await outcomeOf(cluster, "the third is removed", removed), undefined);
});

test("a node of the first release that is gone for good is removed, and the upgrade ends", async () => {
  const { cluster } = await clusterBeforeLastUpgrade();
  const [first, second, third] = cluster.nodes;
  await until(cluster, "the third is known to be old", () => formatsOn(first)?.older.length === 1);
  const refused = await outcomeOf(cluster, "it is refused", first.node?.members.remove(third.id, true));
  assert.match(String(refused), /n3 runs an earlier release.* or stop it for good/);
  cluster.crash(third);
  await pass(cluster, 10_000);
  assert.equal(formatsOn(first)?.inUse, 1);
  const removed = first.node?.members.remove(third.id, true);
  assert.equal(await outcomeOf(cluster, "the third is removed", removed), undefined);
  await until(cluster, "both know it", () => [first, second].every((sim) => members(sim)?.length === 2));
  assert.equal(formatsOn(first)?.inUse, LOG_VERSION);
  assert.equal(await ask(cluster, first, ["SET", "key", "value"]), "OK");
});

test("two of the first release that are gone for good are removed once the others have been restarted", async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 1 });
  const [first, second, third, ...lost] = cluster.nodes;
  runFirstRelease(cluster, ...lost);
  await until(cluster, "they are known to be old", () => formatsOn(first)?.older.length === 2);
  for (const sim of lost) cluster.crash(sim);
  const refused = await outcomeOf(cluster, "it is refused", first.node?.members.remove(lost[0].id, true));
  assert.match(String(refused), /upgrade n5 first/);
  for (const sim of [first, second, third]) {
    cluster.crash(sim);
    await cluster.start(sim);
    await until(cluster, `${sim.id} is back`, () => sim.node?.hasCaughtUp === true);
  }
  await pass(cluster, 5_000);
  for (const { id } of lost) {
    const removed = first.node?.members.remove(id, true);
    assert.equal(await outcomeOf(cluster, `${id} is removed`, removed), undefined);
  }
  assert.equal(formatsOn(first)?.inUse, LOG_VERSION);
});

test("that no node can go back outlasts restarts one by one, though the old node speaks again", async () => {
  const { cluster } = await clusterBeforeLastUpgrade();
  const [first, second, third] = cluster.nodes;
  const restart = async (sim: SimNode): Promise<void> => {
    cluster.crash(sim);
    await cluster.start(sim);
    await pass(cluster, 10_000);
  };
  cluster.crash(third);
  await restart(first);
  assert.equal(await ask(cluster, first, ["HSET", "hash", "field", "v"]), 1);
  await cluster.start(third);
  for (const sim of [first, second]) {
    await until(cluster, "the third is known to be old", () => formatsOn(sim)?.older.length === 1);
    await restart(sim);
    assert.deepEqual([formatsOn(sim)?.older, formatsOn(sim)?.inUse], [[third.id], LOG_VERSION]);
  }
});

test("a node that has just started holds the upgrade at what the cluster writes", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1 });
  const [first, , third] = cluster.nodes;
  cluster.crash(third);
  cluster.crash(first);
  await cluster.start(first);
  await until(cluster, "it is up", () => first.node?.hasCaughtUp === true);
  assert.equal(await outcomeOf(cluster, "it is held", first.node?.members.holdFormats()), undefined);
  assert.equal(first.node?.clusterMap.formatsMax, LOG_VERSION);
});

test("leaders that are spread evenly go to the preferred nodes only when no node runs the first release", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 6 });
  const [first, , third] = cluster.nodes;
  const old = runFirstRelease(cluster, ...cluster.nodes);
  const partitions = () => first.node?.status().partitions ?? [];
  const preferred = preferredLeaders(partitions().map(({ replicas }) => replicas.map(({ node }) => node)));
  const astray = () => partitions().filter(({ leader }, i) => leader !== preferred[i]).length;
  const ledByThird = () => partitions().filter(({ leader }) => leader === third.id).length;
  await until(cluster, "the third leads its share", () => ledByThird() === 2);
  cluster.crash(third);
  await until(cluster, "the others lead all", () => ledByThird() === 0);
  await cluster.start(third);
  await until(cluster, "the third leads its share again", () => ledByThird() === 2);
  await pass(cluster, 3_000);
  assert.notEqual(astray(), 0);
  old.clear();
  await until(cluster, "the preferred nodes lead", () => astray() === 0);
});

test("leaders settle while a node of the first release is down that only one of the others has heard", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 6 });
  const [first, second, third] = cluster.nodes;
  runFirstRelease(cluster, third);
  await until(cluster, "the third is known to be old", () => formatsOn(first)?.older.length === 1);
  await pass(cluster, 4_000);
  cluster.crash(third);
  await pass(cluster, 3_000);
  cluster.crash(second);
  await pass(cluster, 2_000);
  await cluster.start(second);
  await pass(cluster, 8_000);
  assert.equal(await electionsWithin(cluster, 3_000), 0);
});
