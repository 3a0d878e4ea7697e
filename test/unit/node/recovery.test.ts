/** A cluster that has lost a majority for good goes on without it, when somebody says so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lockedKeys } from "../../../sim/checks/replicas.js";
import { newContext } from "../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import type { NodeId } from "../../../src/core/ids.js";
import type { KeyspaceInfo, RecoveryPlan } from "../../../src/node/protocol/database.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "./scenario.js";

const SILENT_MS = 6_000;

/** What the node answers to the wish to go on without `lost`; undefined when that is done. */
const recover = async (
  cluster: SimCluster,
  { node, id }: SimNode,
  lost: readonly SimNode[],
): Promise<unknown> => await outcomeOf(cluster, `${id} has recovered`, node?.recovery.recover(idsOf(lost)));

const idsOf = (nodes: readonly SimNode[]): NodeId[] => nodes.map(({ id }) => id);

/** A restart knows the map up to the last change but one. */
async function changeMap(cluster: SimCluster, { node }: SimNode): Promise<void> {
  await outcomeOf(
    cluster,
    "the map is changed",
    node?.changeMap((map) => ({ ...map })),
  );
}

/** The node is started, and ends as one that was removed. */
async function expectRefused(cluster: SimCluster, nodes: readonly SimNode[]): Promise<void> {
  for (const sim of nodes) cluster.startSoon(sim);
  await cluster.world.run(30_000, () => cluster.fatal.length === nodes.length);
  assert.equal(cluster.fatal.length, nodes.length);
  for (const { id } of nodes) {
    const reason = cluster.fatal.find((one) => one.includes(`${id} was removed from the cluster`));
    assert.match(String(reason), /may hold the last copy of some keys/);
  }
  cluster.fatal.length = 0;
  for (const sim of nodes) cluster.crash(sim);
}

test("the node that is left of two takes writes again, the other one is refused, and a new one joins", async () => {
  const cluster = await startedCluster({ nodes: 3, newcomers: 1, partitions: 2, storage: "files" });
  const [first, second, newcomer] = cluster.nodes;
  const keys = keysApart(2, 2);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "before"]), "OK");
  await pass(cluster, SILENT_MS);
  assert.match(String(await recover(cluster, first, [second])), /no member is lost/);
  cluster.crash(second);
  await pass(cluster, SILENT_MS);
  assert.match(String(await recover(cluster, first, [first, second])), /n1 is there/);
  const { keyspaces } = (await outcomeOf(
    cluster,
    "it has a plan",
    first.node?.recovery.plan(),
  )) as RecoveryPlan;
  // What was answered, both had.
  assert.deepEqual(keyspaces, [{ name: "default", partitions: 2, stopped: 2, behind: 0, gone: 0 }]);
  assert.equal(await recover(cluster, first, [second]), undefined);
  for (const key of keys) {
    assert.equal(await ask(cluster, first, ["GET", key]), "before");
    assert.equal(await ask(cluster, first, ["SET", key, "after"]), "OK");
  }
  assert.deepEqual(
    idsOf(cluster.nodes.slice(0, 1)),
    first.node?.clusterMap.members.map(({ id }) => id),
  );
  await expectRefused(cluster, [second]);
  assert.match(String(await recover(cluster, first, [second])), /no member n2 .* nothing is left to do/);

  cluster.crash(first);
  await cluster.start(first);
  await until(cluster, "it is ready", () => first.node?.status().ready === true);
  for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "after");

  cluster.startSoon(newcomer);
  const hasAll = () =>
    newcomer.node?.status().partitions.length === 2 &&
    newcomer.node
      .status()
      .partitions.every(
        ({ replicas }) => replicas.length === 2 && replicas.every(({ role }) => role !== "learner"),
      );
  await until(cluster, "a node that joins has a replica of each partition", hasAll);
});

test("two that are left of five serve every partition, also those of which nothing is left", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 10, storage: "model" });
  const [first, second, ...lost] = cluster.nodes;
  const partitions = Array.from({ length: 10 }, (_, i) => i);
  const keys = keysApart(10, 10);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "before"]), "OK");
  const placement = first.node?.clusterMap.keyspaces[0].placement ?? [];
  const isLeft = (partition: number) =>
    placement[partition].some((node) => node === first.id || node === second.id);
  assert(partitions.some(isLeft) && !partitions.every(isLeft));
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);

  const plan = (await outcomeOf(cluster, "it has a plan", first.node?.recovery.plan())) as RecoveryPlan;
  assert.deepEqual(plan.lost, idsOf(lost));
  assert.equal(plan.keyspaces[0].gone, partitions.filter((partition) => !isLeft(partition)).length);
  assert.match(String(await recover(cluster, first, lost.slice(1))), /n3 cannot be reached either/);
  assert.equal(await recover(cluster, first, lost), undefined);
  for (const key of keys) assert.equal(await ask(cluster, second, ["SET", key, "after"]), "OK");
  for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "after");
  await until(cluster, "each partition has two replicas", () =>
    cluster.nodes
      .slice(0, 2)
      .every(({ node }) =>
        node
          ?.status()
          .partitions.every(
            ({ replicas }) => replicas.length === 2 && replicas.every(({ role }) => role !== "learner"),
          ),
      ),
  );
  // A majority of the old members, who could still elect each other.
  await expectRefused(cluster, lost);
  for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "after");
});

test("a node whose answered writes are lost with a partition's majority can write to it again", async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 10, storage: "model" });
  const [first] = cluster.nodes;
  const placement = first.node?.clusterMap.keyspaces[0].placement ?? [];
  const partition = placement.findIndex((nodes) => !nodes.includes(first.id));
  const [left, ...lost] = placement[partition].map((id) => cluster.nodeNamed(id));
  const key = keysApart(10, 10).find((one) => partitionOfKey(one, 10) === partition) ?? assert.fail();
  assert.equal(await ask(cluster, first, ["SET", key, "1"]), "OK");
  await pass(cluster, 1_000);
  for (const { id } of lost) cluster.world.network.cut(left.id, id);
  for (const value of ["2", "3"]) assert.equal(await ask(cluster, first, ["SET", key, value]), "OK");
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);
  assert.equal(await recover(cluster, first, lost), undefined);
  assert.equal(await ask(cluster, first, ["GET", key]), "1");
  assert.equal(await ask(cluster, first, ["SET", key, "4"]), "OK");
  assert.equal(await ask(cluster, first, ["GET", key]), "4");
});

test("the locks of a transaction go whose coordinator and other partition are lost", async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 10, storage: "model" });
  const [first, second, ...lost] = cluster.nodes;
  const placement = first.node?.clusterMap.keyspaces[0].placement ?? [];
  const holds = (key: string, { id }: SimNode) => placement[partitionOfKey(key, 10)].includes(id);
  const keys = keysApart(10, 10);
  const locked = keys.find((key) => holds(key, first)) ?? assert.fail();
  const gone = keys.find((key) => !holds(key, first) && !holds(key, second)) ?? assert.fail();
  const words = ["MSET", locked, "1", gone, "1"];
  cluster.submissions.submit(lost[0], words, newContext(), () => undefined);
  await until(cluster, "a key is locked", () => lockedKeys(cluster).some((key) => key === locked));
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);
  assert.equal(await recover(cluster, first, lost), undefined);
  for (const key of [locked, gone]) {
    await until(cluster, "no key is locked", () => lockedKeys(cluster).length === 0);
    assert.equal(await ask(cluster, first, ["SET", key, "2"]), "OK");
  }
});

test("an eventual keyspace goes on with what is left of it", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, ...lost] = cluster.nodes;
  const made = first.node?.createKeyspace({
    name: "eventual",
    consistency: "eventual",
    storage: "disk",
    replicas: 1,
    partitions: 6,
  });
  const { id: keyspace } = (await outcomeOf(cluster, "it is made", made)) as KeyspaceInfo;
  const keys = keysApart(6, 6);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "before"], { keyspace }), "OK");
  const placement = first.node?.clusterMap.keyspaces[1].placement ?? [];
  const isLeft = (key: string) => placement[partitionOfKey(key, 6)].includes(first.id);
  assert(keys.some(isLeft) && !keys.every(isLeft));
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);
  assert.equal(await recover(cluster, first, lost), undefined);
  const levels = { keyspace, writeLevel: "all", readLevel: "all" } as const;
  const isServed = async (key: string) => {
    const answer = await ask(cluster, first, ["GET", key], levels);
    return answer === (isLeft(key) ? "before" : null);
  };
  for (const key of keys) {
    assert(await isServed(key), key);
    assert.equal(await ask(cluster, first, ["SET", key, "after"], levels), "OK");
  }
});

test("one node of three is not given up, also where there is an eventual keyspace", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, , third] = cluster.nodes;
  const wanted = { name: "e", consistency: "eventual", storage: "disk", replicas: 3, partitions: 2 } as const;
  await outcomeOf(cluster, "it is made", first.node?.createKeyspace(wanted));
  cluster.crash(third);
  await pass(cluster, SILENT_MS);
  assert.match(String(await recover(cluster, first, [third])), /everything has a majority without n3/);
});

test("a recovery that was cut short gives up nobody who has come back, and can be taken back", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, ...lost] = cluster.nodes;
  await changeMap(cluster, first);
  for (const sim of lost) cluster.crash(sim);
  await pass(cluster, SILENT_MS);
  first.node?.recovery.recover(idsOf(lost)).catch(() => undefined);
  await until(cluster, "they are given up", () => first.disk.files.has("given-up.json"));
  cluster.crash(first);
  for (const sim of lost) await cluster.start(sim);
  const isServed = (sim: SimNode) => () => sim.node?.status().ready === true;
  await until(cluster, "the lost ones go on", isServed(lost[0]));
  assert.equal(await ask(cluster, lost[0], ["SET", "key", "later"]), "OK");
  await cluster.start(first);
  await pass(cluster, SILENT_MS);
  const answer = String(await recover(cluster, first, lost));
  assert.match(
    answer,
    /n2 has come back before .* stop it, and ask again; or, .* stop n1, delete given-up.json/,
  );
  cluster.crash(first);
  first.disk.files.delete("given-up.json");
  await cluster.start(first);
  await until(cluster, "all is well", isServed(first));
  assert.equal(await ask(cluster, first, ["GET", "key"]), "later");
});

test("a node that was left alone with a recovery says how it hears the others again", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, , third] = cluster.nodes;
  // As by a recovery that another node did not take part in.
  const order = { ask: "give-up", clusterId: "", lost: [{ id: third.id, number: 3 }] } as const;
  const told = await outcomeOf(cluster, "it is told", first.node?.recovery.orders.answer(order));
  assert.deepEqual(told, { answer: "done" });
  await pass(cluster, SILENT_MS);
  assert.match(
    String(await recover(cluster, first, [third])),
    /n3 has come back .* stop n1, n2, delete given-up/,
  );
});

for (const [moment, hasCome] of [
  ["once the lost nodes are given up", ({ disk }: SimNode) => disk.files.has("given-up.json")],
  ["once the map is without them", ({ node }: SimNode) => node?.clusterMap.recovering !== undefined],
] as const) {
  test(`a recovery that is cut short ${moment} can be finished, and the lost ones do no harm`, async () => {
    const cluster = await startedCluster({ nodes: 5, partitions: 3, storage: "model" });
    const [first, second, ...lost] = cluster.nodes;
    const left = [first, second];
    const keys = keysApart(3, 3);
    for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "before"]), "OK");
    await changeMap(cluster, first);
    for (const sim of lost) cluster.crash(sim);
    await pass(cluster, SILENT_MS);
    first.node?.recovery.recover(idsOf(lost)).catch(() => undefined);
    await until(cluster, moment, () => left.every(hasCome));
    for (const sim of left) cluster.crash(sim);

    for (const sim of lost) cluster.startSoon(sim);
    await pass(cluster, 3_000);
    for (const sim of left) await cluster.start(sim);
    await cluster.world.run(SILENT_MS, () => false);
    cluster.fatal.length = 0;
    const isRecovered = () =>
      left.every(({ node }) => node?.clusterMap.members.length === 2 && node.status().ready);
    let answer = isRecovered() ? undefined : await recover(cluster, first, lost);
    if (String(answer).includes("stop it, and ask again")) {
      for (const sim of lost) cluster.crash(sim);
      answer = await recover(cluster, first, lost);
    }
    assert.match(String(answer), /undefined|nothing is left to do|were given up already/);
    await cluster.world.run(30_000, isRecovered);
    for (const key of keys) assert.equal(await ask(cluster, second, ["SET", key, "after"]), "OK");
  });
}

test("a node that has missed a join gives up nobody: the newcomer does, and all go on from what it has", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ nodes: 4, newcomers: 1, partitions: 4 });
  const [behind, second, third, newcomer] = cluster.nodes;
  const keys = keysApart(4, 4);
  await changeMap(cluster, second);
  await pass(cluster, 1_000);
  cluster.crash(behind);
  await pass(cluster, SILENT_MS);
  cluster.startSoon(newcomer);
  await pass(cluster, 15_000);
  for (const key of keys) assert.equal(await ask(cluster, second, ["SET", key, "new"]), "OK");
  await pass(cluster, 1_000);
  const { partitions } = newcomer.node?.status() ?? assert.fail();
  const held = keys.filter((key) =>
    partitions[partitionOfKey(key, 4)].replicas.some(({ node }) => node === newcomer.id),
  );
  assert(held.length > 0);
  for (const sim of [second, third]) cluster.crash(sim);
  cluster.startSoon(behind);
  await pass(cluster, 2 * SILENT_MS);

  assert.match(
    String(await recover(cluster, behind, [second, third])),
    /n4 has a newer cluster map .*: ask it/,
  );
  assert.equal(await recover(cluster, newcomer, [second, third]), undefined);
  await pass(cluster, 2_000);
  for (const key of held) assert.equal(await ask(cluster, behind, ["GET", key]), "new");
});

test("one of two replicas is back with an empty disk: it is said what to do, and that loses nothing", async () => {
  const cluster = await startedCluster({ nodes: 3, replicas: 2, partitions: 3 });
  const [first, , emptied] = cluster.nodes;
  const keys = keysApart(3, 3);
  for (const key of keys) await ask(cluster, first, ["SET", key, "v"]);
  cluster.crash(emptied);
  cluster.wipe(emptied);
  cluster.startSoon(emptied);
  await pass(cluster, 2 * SILENT_MS);
  assert.match(
    String(await recover(cluster, first, [emptied])),
    /data that n3 had before: stop n3, and ask again/,
  );
  cluster.crash(emptied);
  await pass(cluster, SILENT_MS);
  assert.equal(await recover(cluster, first, [emptied]), undefined);
  for (const key of keys) assert.equal(await ask(cluster, first, ["GET", key]), "v");
});

test("a newcomer that has greeted a node that missed its join, and is lost too, is not waited for", async () => {
  const cluster = await startedCluster({ nodes: 4, newcomers: 1, partitions: 1 });
  const [behind, second, third, newcomer] = cluster.nodes;
  await changeMap(cluster, second);
  await pass(cluster, 1_000);
  cluster.crash(behind);
  await pass(cluster, SILENT_MS);
  cluster.startSoon(newcomer);
  await pass(cluster, SILENT_MS);
  for (const sim of [second, third]) cluster.crash(sim);
  cluster.startSoon(behind);
  await pass(cluster, SILENT_MS);
  cluster.crash(newcomer);
  await pass(cluster, SILENT_MS);
  assert.equal(await recover(cluster, behind, [second, third]), undefined);
});
