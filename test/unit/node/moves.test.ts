/** Partitions that move between the nodes of a cluster, while it is used, and while nodes are away. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimCluster, type SimNode } from "../../../sim/cluster/cluster.js";
import { setDraining } from "../../../sim/faults/move-faults.js";
import { META_GROUP } from "../../../src/core/ids.js";
import type { ClusterMap } from "../../../src/node/cluster/map/cluster-map.js";
import { memberNamed, withoutItsData } from "../../../src/node/cluster/map/members.js";
import { SnapshotReceiver } from "../../../src/node/replication/snapshot-receiver.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "./scenario.js";

const groupsOn = ({ diskEngine }: SimNode): number[] =>
  [...(diskEngine?.groups.keys() ?? [])].filter((group) => group !== META_GROUP);

const storedOn = async ({ diskEngine }: SimNode): Promise<number[]> =>
  ((await diskEngine?.listGroups()) ?? []).filter((group) => group !== META_GROUP);

/** Of each partition, the nodes whose replicas vote, as the node knows it. */
const votersIn = ({ node }: SimNode): string[][] =>
  (node?.status().partitions ?? []).map(({ replicas }) =>
    replicas.filter(({ role }) => role !== "learner").map((replica) => replica.node),
  );

async function drain(cluster: SimCluster, sim: SimNode): Promise<void> {
  setDraining(cluster, sim.id, true);
  const holds = ({ node }: SimNode) =>
    node?.clusterMap.keyspaces.some(
      ({ placement, moved = {} }) =>
        placement.some((nodes) => nodes.includes(sim.id)) ||
        Object.values(moved).some(({ leaving, left }) => [...leaving, ...left].includes(sim.id)),
    );
  await until(cluster, `${sim.id} holds nothing`, () => cluster.nodes.every((one) => holds(one) === false));
}

test("a drained node ends with no replica, in memory or on disk, and all that was written is on the others", async () => {
  const cluster = await startedCluster({ nodes: 4, partitions: 4, storage: "model" });
  const [first, second] = cluster.nodes;
  const keys = keysApart(4, 4);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, key]), "OK");
  assert(groupsOn(second).length > 0);
  const electionsWon = () => [...(second.node?.measures().elections.values() ?? [])];
  const wonBefore = electionsWon();
  assert(wonBefore[0] > 0);

  await drain(cluster, second);
  assert.deepEqual(groupsOn(second), []);
  assert.deepEqual(electionsWon(), wonBefore, "what was counted stays");
  assert.deepEqual(await storedOn(second), []);
  for (const key of keys) assert.equal(await ask(cluster, second, ["GET", key]), key);
  for (const { partitions } of [second.node?.status() ?? assert.fail()]) {
    for (const { leader, replicas } of partitions) {
      assert(leader !== undefined && leader !== second.id);
      assert.equal(replicas.length, 3);
    }
  }

  setDraining(cluster, second.id, false);
  await until(cluster, "it has its share again", () => cluster.isReady && cluster.isInPlace);
  assert(groupsOn(second).length > 0);
  for (const key of keys) assert.equal(await ask(cluster, second, ["GET", key], { readLevel: "stale" }), key);
});

test("a node that was down while its partitions moved away deletes what it has, and starts with nothing", async () => {
  const cluster = await startedCluster({ nodes: 4, partitions: 2, storage: "files", replaceAfterMs: 2_000 });
  const [first, second] = cluster.nodes;
  const keys = keysApart(2, 2);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "old"]), "OK");
  const heldBefore = groupsOn(second);
  assert(heldBefore.length > 0);
  cluster.crash(second);
  const isReplaced = ({ node }: SimNode) =>
    node?.clusterMap.keyspaces[0].placement.every(
      (nodes) => nodes.length === 3 && !nodes.includes(second.id),
    );
  const others = cluster.nodes.filter((sim) => sim !== second);
  await until(cluster, "others hold what it held", () => others.every((sim) => isReplaced(sim) === true));
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "new"]), "OK");

  cluster.startSoon(second);
  await until(cluster, "it has its share again", () => cluster.isReady && cluster.isInPlace);
  assert.deepEqual(groupsOn(second), heldBefore);
  for (const key of keys)
    assert.equal(await ask(cluster, second, ["GET", key], { readLevel: "stale" }), "new");
});

test("an eventual keyspace that waits for a dead node holds up neither other copies nor its own next moves", async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 6, replaceAfterMs: 2_000 });
  const [first, second, , , last] = cluster.nodes;
  const options = { name: "shared", consistency: "eventual", storage: "disk", partitions: 6 } as const;
  await outcomeOf(cluster, "there is an eventual keyspace", first.node?.createKeyspace(options));
  const keyspaces = () => first.node?.clusterMap.keyspaces ?? [];
  assert.equal(keyspaces().length, 2);
  const haveCopiesWithout = (...away: SimNode[]) =>
    keyspaces().every(
      ({ placement, moved = {} }) =>
        placement.every((nodes) => nodes.length === 3 && away.every(({ id }) => !nodes.includes(id))) &&
        Object.values(moved).every(({ coming = [] }) => coming.length === 0),
    );
  cluster.crash(last);
  await until(cluster, "others hold what it held", () => haveCopiesWithout(last));
  const split = await outcomeOf(cluster, "a split is refused", first.node?.splitKeyspace("shared", 12));
  assert.match(String(split), /They leave n5: a node that is away for good has to be removed first/);

  const altered = first.node?.alterKeyspace("shared", { replicas: 4 });
  await outcomeOf(cluster, "it is to have four copies", altered);
  await until(cluster, "it has them", () => keyspaces()[1].placement.every((nodes) => nodes.length === 4));
  assert.equal(await ask(cluster, second, ["SET", "k", "v"]), "OK");
});

test("an eventual copy that cannot be complete without a dead node keeps no strong one from being made", async () => {
  const cluster = await startedCluster({ nodes: 4, partitions: 12, replaceAfterMs: 2_000 });
  const [first, , , last] = cluster.nodes;
  const options = { name: "pairs", consistency: "eventual", storage: "disk", replicas: 2 } as const;
  await outcomeOf(cluster, "there is an eventual keyspace", first.node?.createKeyspace(options));
  const keyspaces = () => first.node?.clusterMap.keyspaces ?? [];
  assert.equal(keyspaces().length, 2);
  for (const key of keysApart(12, 12)) {
    assert.equal(
      await ask(cluster, first, ["SET", key, "v".repeat(10_000)], { keyspace: keyspaces()[1].id }),
      "OK",
    );
  }
  await pass(cluster, 3_000);
  cluster.crash(last);
  await until(cluster, "others are to hold what it held", () =>
    keyspaces().every(({ placement }) => !placement.flat().includes(last.id)),
  );
});

test("a cluster of twenty takes a last node in and lets another go", async () => {
  const cluster = await startedCluster({ nodes: 20, newcomers: 1, partitions: 20 });
  const [first, second] = cluster.nodes;
  const last = cluster.nodes[19];
  const keys = keysApart(20, 20);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, key]), "OK");
  cluster.startSoon(last);
  await until(cluster, "it has its share", () => cluster.isReady && cluster.isInPlace);
  assert(groupsOn(last).length > 0);
  await drain(cluster, second);
  for (const key of keys) assert.equal(await ask(cluster, last, ["GET", key]), key);
});

test("removing a dead node makes its replicas anew elsewhere, long before it would be replaced", async () => {
  const cluster = await startedCluster({ nodes: 4, partitions: 4, replaceAfterMs: 3_600_000 });
  const [first, dead] = cluster.nodes;
  const others = cluster.nodes.filter((sim) => sim !== dead);
  const keys = keysApart(4, 4);
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, key]), "OK");
  assert(others.some((sim) => groupsOn(sim).length < 4));
  cluster.crash(dead);
  await until(cluster, "it is missed", () =>
    others.every(({ node }) => node?.status().members.some(({ state }) => state === "inactive")),
  );
  assert(first.node?.clusterMap.keyspaces[0].placement.flat().includes(dead.id));

  assert.equal(
    await outcomeOf(cluster, "it is removed", first.node?.members.remove(dead.id, true)),
    undefined,
  );
  await until(cluster, "the other three vote in every partition", () =>
    votersIn(first).every((voters) => others.every(({ id }) => voters.includes(id))),
  );
  for (const sim of others) {
    assert.equal(groupsOn(sim).length, 4);
    for (const key of keys) assert.equal(await ask(cluster, sim, ["GET", key], { readLevel: "stale" }), key);
  }
});

test("a node that is to join a member that is not up yet joins when that comes", async () => {
  const lines: string[] = [];
  const cluster = new SimCluster({
    seed: 1,
    nodes: 2,
    newcomers: 1,
    partitions: 1,
    log: (line) => lines.push(line),
  });
  const [founder, newcomer] = cluster.nodes;
  cluster.startSoon(newcomer);
  const complaints = () => lines.filter((line) => line.includes("waiting to be taken in")).length;
  await until(cluster, "it has said twice that it waits", () => complaints() === 2);

  cluster.startSoon(founder);
  await until(cluster, "it has its share", () => cluster.isReady && cluster.isInPlace);
  assert.deepEqual(
    newcomer.node?.clusterMap.members.map(({ id }) => id),
    [founder.id, newcomer.id],
  );
  assert.equal(await ask(cluster, newcomer, ["SET", "k", "v"]), "OK");
  assert.equal(await ask(cluster, founder, ["GET", "k"]), "v");
});

for (const victim of ["receiving node", "sending leader"] as const) {
  test(`a move ends with all data though the ${victim} is killed in the middle of it`, async (t) => {
    const cluster = await startedCluster({ nodes: 4, partitions: 1, storage: "files", logBytesKept: 0 });
    const holders = cluster.nodes.filter((sim) => groupsOn(sim).length > 0);
    const receiver = cluster.nodes.find((sim) => !holders.includes(sim)) ?? assert.fail();
    const keys = Array.from({ length: 1_000 }, (_, i) => `key${i}`);
    const values = keys.map((key) => key.padEnd(200, "."));
    assert.equal(await ask(cluster, receiver, ["MSET", ...keys.flatMap((key, i) => [key, values[i]])]), "OK");
    const leaderOf = ({ node }: SimNode) => node?.status().partitions[0].leader;
    const drained = holders.find(({ id }) => id !== leaderOf(receiver)) ?? assert.fail();
    const chunks = t.mock.method(SnapshotReceiver.prototype, "write").mock;
    setDraining(cluster, drained.id, true);
    await until(cluster, "a part of the keys has arrived", () =>
      chunks.calls.some(({ arguments: [{ offsetBytes }] }) => offsetBytes > 10_000),
    );
    assert(!chunks.calls.some(({ arguments: [{ done }] }) => done), "the rest has not");

    const killed =
      victim === "receiving node" ? receiver : cluster.nodeNamed(leaderOf(receiver) ?? assert.fail());
    cluster.crash(killed);
    if (killed !== receiver) {
      await until(cluster, "another leads", () => ![undefined, killed.id].includes(leaderOf(receiver)));
    }
    cluster.startSoon(killed);
    await drain(cluster, drained);
    await until(cluster, "all are ready", () => cluster.isReady);
    assert(votersIn(receiver)[0].includes(receiver.id));
    assert.deepEqual(await ask(cluster, receiver, ["MGET", ...keys], { readLevel: "stale" }), values);
  });
}

test("a drain goes on to another node when the one that was to take the only copy is removed", async () => {
  const cluster = await startedCluster({ nodes: 4, replicas: 1, partitions: 1, storage: "model" });
  const holder = cluster.nodes.find((sim) => groupsOn(sim).length > 0) ?? assert.fail();
  assert.equal(await ask(cluster, holder, ["SET", "k", "v"]), "OK");
  const nextHolder = () => holder.node?.clusterMap.keyspaces[0].placement[0][0] ?? holder.id;
  setDraining(cluster, holder.id, true);
  await until(cluster, "another is to hold it", () => nextHolder() !== holder.id);
  const next = cluster.nodeNamed(nextHolder());
  cluster.crash(next);
  const remove = (map: ClusterMap) => withoutItsData(map, memberNamed(map, next.id) ?? assert.fail());
  await outcomeOf(cluster, "it is removed", holder.node?.changeMap(remove));
  await until(cluster, "the drained node holds nothing", () => groupsOn(holder).length === 0);
  assert.equal(await ask(cluster, holder, ["GET", "k"]), "v");
});
