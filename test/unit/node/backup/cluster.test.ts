/** Backups and restores on whole simulated nodes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { setDraining } from "../../../../sim/faults/move-faults.js";
import type { BackupManifest } from "../../../../src/codec/backup-file.js";
import type { Bytes } from "../../../../src/core/bytes.js";
import { memberNamed } from "../../../../src/node/cluster/map/members.js";
import { MapEditor } from "../../../../src/node/cluster/map-editor.js";
import { MapReconciler } from "../../../../src/node/cluster/map-reconciler.js";
import type { BackupControl } from "../../../../src/node/protocol/backup-control.js";
import { BACKUPS } from "../../../../src/node/replication/log-versions.js";
import { TransactionCommits } from "../../../../src/node/requests/transactions/transaction-commits.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "../scenario.js";

interface Backup {
  readonly manifest: BackupManifest;
  readonly pieces: readonly { readonly keyspace: number; readonly records: Bytes; readonly count: number }[];
}

async function take(backups: BackupControl): Promise<Backup> {
  const reading = await backups.take(undefined);
  const pieces: Backup["pieces"][number][] = [];
  for (let piece = await reading.next(); piece !== undefined; piece = await reading.next())
    pieces.push(piece);
  reading.close();
  return { manifest: reading.manifest, pieces };
}

async function restore(backups: BackupControl, { manifest, pieces }: Backup): Promise<void> {
  const writing = await backups.restore(manifest.keyspaces);
  for (const { keyspace, records } of pieces) await writing.put(keyspace, records);
  await writing.finish();
}

const backupsOf = ({ nodes }: SimCluster): BackupControl =>
  nodes[0].node?.backups ?? assert.fail("it is down");

async function backupOf(cluster: SimCluster): Promise<Backup> {
  const backup = await outcomeOf(cluster, "the backup is taken", take(backupsOf(cluster)));
  assert(!(backup instanceof Error), String(backup));
  return backup as Backup;
}

test("a backup of three nodes is restored into five, and each of them answers from it", async () => {
  const three = await startedCluster({ nodes: 3, partitions: 3, storage: "model" });
  const keys = keysApart(5, 5);
  // More than one record of a backup holds.
  const elements = Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(100_000, "."));
  await ask(three, three.nodes[0], ["MSET", ...keys.flatMap((key) => [key, `of ${key}`])]);
  for (const element of elements) await ask(three, three.nodes[0], ["RPUSH", "list", element]);
  const backup = await backupOf(three);

  const five = await startedCluster({ nodes: 5, replicas: 3, partitions: 5, storage: "model" });
  assert.equal(await outcomeOf(five, "it is restored", restore(backupsOf(five), backup)), undefined);
  for (const node of five.nodes) {
    assert.deepEqual(
      await ask(five, node, ["MGET", ...keys]),
      keys.map((key) => `of ${key}`),
    );
    assert.equal(await ask(five, node, ["DBSIZE"]), keys.length + 1);
  }
  assert.deepEqual(await ask(five, five.nodes[4], ["LRANGE", "list", "0", "-1"]), elements);
});

/** All nodes but the first: they go on writing to the empty partitions, and seal them late. */
function followMapLate(t: TestContext, { nodes, world }: SimCluster, delayMs: number) {
  const follow = Object.getOwnPropertyDescriptors(MapReconciler.prototype).onApplied.value!;
  return t.mock.method(MapReconciler.prototype, "onApplied", function (this: MapReconciler) {
    if (this.map === nodes[0].node?.clusterMap) follow.call(this);
    else world.schedule(delayMs, () => follow.call(this));
  }).mock;
}

test("a write at any moment of a restore's end either has it refused, or builds on the backup's value", async (t) => {
  const one = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  await ask(one, one.nodes[0], ["RPUSH", "jobs", "old"]);
  const { manifest, pieces } = await backupOf(one);
  const ends = new Set<string>();
  for (let delayMs = 0; delayMs < 60; delayMs += 1.5) {
    const cluster = await startedCluster({ nodes: 3, partitions: 2, storage: "model" });
    const begun = backupsOf(cluster).restore(manifest.keyspaces);
    await outcomeOf(cluster, "it has begun", begun);
    const writing = await begun;
    await outcomeOf(cluster, "it is sent", writing.put(pieces[0].keyspace, pieces[0].records));
    await pass(cluster, 1_000);
    const late = followMapLate(t, cluster, 100);
    const finished = writing.finish().then(() => "restored", String);
    await pass(cluster, delayMs);
    const sentMs = cluster.world.nowMs;
    const length = await ask(cluster, cluster.nodes[1], ["RPUSH", "jobs", "new"]);
    const isRestored = (await outcomeOf(cluster, "it is over", finished)) === "restored";
    const jobs = await ask(cluster, cluster.nodes[2], ["LRANGE", "jobs", "0", "-1"]);
    assert.deepEqual([length, jobs], isRestored ? [2, ["old", "new"]] : [1, ["new"]], `after ${delayMs} ms`);
    assert.equal(await ask(cluster, cluster.nodes[1], ["SET", "later", "1"]), "OK");
    assert(cluster.world.nowMs - sentMs < 1_000, "writes are held back for a moment only");
    late.restore();
    ends.add(isRestored ? "restored" : "refused");
  }
  assert.equal(ends.size, 2);
});

test("a restore whose last step is so late that writes go on looks at the keyspace again", async (t) => {
  const one = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  await ask(one, one.nodes[0], ["RPUSH", "jobs", "old"]);
  const { manifest, pieces } = await backupOf(one);
  const cluster = await startedCluster({ nodes: 3, partitions: 2, storage: "model" });
  const begun = backupsOf(cluster).restore(manifest.keyspaces);
  await outcomeOf(cluster, "it has begun", begun);
  const writing = await begun;
  await outcomeOf(cluster, "it is sent", writing.put(pieces[0].keyspace, pieces[0].records));
  const changes = t.mock.method(MapEditor.prototype, "update").mock;
  changes.mockImplementationOnce(async function (this: MapEditor, make) {
    await new Promise<void>((goOn) => {
      cluster.world.schedule(6_000, goOn);
    });
    await this.update(make);
  });
  const finished = writing.finish().catch(String);
  await pass(cluster, 5_000);
  assert.equal(await ask(cluster, cluster.nodes[1], ["RPUSH", "jobs", "new"]), 1);
  assert.match(String(await outcomeOf(cluster, "it is over", finished)), /has 1 key/);
});

test("a write that is not held back in the last moments of a long restore stays, over the backup's value, too", async (t) => {
  const one = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  for (let i = 0; i < 50; i += 1) await ask(one, one.nodes[0], ["MSET", "k0", "backup", "other", "backup"]);
  const { manifest, pieces } = await backupOf(one);

  const cluster = await startedCluster({ nodes: 3, partitions: 2, storage: "model" });
  const begun = await outcomeOf(cluster, "it has begun", backupsOf(cluster).restore(manifest.keyspaces));
  const writing = begun as Awaited<ReturnType<BackupControl["restore"]>>;
  for (const { keyspace, records } of pieces)
    await outcomeOf(cluster, "it is sent", writing.put(keyspace, records));
  await pass(cluster, 1_000);
  t.mock.method(TransactionCommits.prototype, "hold", async () => ({ id: "none", parts: [] }));
  const changes = t.mock.method(MapEditor.prototype, "update").mock;
  const finished = writing.finish();
  await until(cluster, "it was found empty", () => changes.callCount() > 0);
  const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
  const answers: unknown[] = [];
  for (const [i, key] of keys.entries()) {
    cluster.submissions.submit(cluster.nodes[i % 3], ["SET", key, "client"], newContext(), (answer) =>
      answers.push(answer),
    );
    await pass(cluster, 0.5);
  }
  assert.equal(await outcomeOf(cluster, "it is restored", finished), undefined);
  await until(cluster, "all are answered", () => answers.length === keys.length);
  assert.deepEqual(new Set(answers), new Set(["OK"]));
  assert.deepEqual(await ask(cluster, cluster.nodes[1], ["MGET", "other", ...keys]), [
    "backup",
    ...keys.map(() => "client"),
  ]);
});

test("nothing is restored while nodes may go back to a version without collections", async () => {
  const cluster = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  const [{ node }] = cluster.nodes;
  await outcomeOf(
    cluster,
    "it is held",
    node?.changeMap((map) => ({ ...map, formatsMax: BACKUPS })),
  );
  await until(cluster, "the node follows", () => node?.clusterMap.formatsMax === BACKUPS);
  const refusal = await outcomeOf(
    cluster,
    "it is refused",
    restore(backupsOf(cluster), await backupOf(cluster)),
  );
  assert.match(String(refusal), /nothing can be restored while nodes run an earlier version/);
});

const KEYS = 3_000;

/** Three nodes with one copy of each key of an eventual keyspace, whose partitions take a while to move. */
async function withEventualKeys(): Promise<SimCluster> {
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: 1, storage: "model" });
  const [first] = cluster.nodes;
  const options = {
    name: "shared",
    consistency: "eventual",
    storage: "disk",
    replicas: 1,
    partitions: 3,
  } as const;
  await outcomeOf(cluster, "there is an eventual keyspace", first.node?.createKeyspace(options));
  await pass(cluster, 1_000);
  const words = Array.from({ length: KEYS }, (_, i) => [`k${i}`, "v"]).flat();
  const keyspace = first.node?.clusterMap.keyspaces[1].id ?? assert.fail();
  assert.equal(await ask(cluster, first, ["MSET", ...words], { keyspace }), "OK");
  return cluster;
}

const countIn = ({ pieces }: Backup): number => pieces.reduce((sum, { count }) => sum + count, 0);

test("a backup has all keys of an eventual partition that is on its way to another node", async () => {
  const cluster = await withEventualKeys();
  const [first, second] = cluster.nodes;
  const shared = () => first.node?.clusterMap.keyspaces[1] ?? assert.fail();
  const isComing = () => Object.values(shared().moved ?? {}).some(({ coming = [] }) => coming.length > 0);
  setDraining(cluster, second.id, true);
  await until(cluster, "it begins to move", isComing);
  while (isComing()) assert.equal(countIn(await backupOf(cluster)), KEYS);
});

test("no backup is taken while only a replica that is being filled can be reached", async () => {
  const cluster = await withEventualKeys();
  const [first, second] = cluster.nodes;
  const moved = () => Object.values(first.node?.clusterMap.keyspaces[1].moved ?? {});
  setDraining(cluster, second.id, true);
  await until(cluster, "it begins to move", () => moved().some(({ coming = [] }) => coming.length > 0));
  cluster.crash(second);
  const refusal = await outcomeOf(cluster, "it is refused", backupsOf(cluster).take("shared"));
  assert.match(String(refusal), /no complete replica of partition \d of 'shared' can be reached/);
});

/** All keys of an eventual keyspace with so many replicas are sent, and the restore is not finished. */
async function restoringEventual(replicas: number) {
  const { manifest, pieces } = await backupOf(await withEventualKeys());
  const cluster = await startedCluster({ nodes: 5, replicas: 5, partitions: 1, storage: "model" });
  const begin = async () => {
    const keyspaces = manifest.keyspaces.map((keyspace) => Object.assign(keyspace, { replicas }));
    const begun = await backupsOf(cluster).restore(keyspaces);
    for (const { keyspace, records } of pieces) await begun.put(keyspace, records);
    return begun;
  };
  const begun = begin();
  await outcomeOf(cluster, "all is sent", begun);
  await pass(cluster, 1_000);
  const [first] = cluster.nodes;
  const map = () => first.node?.clusterMap ?? assert.fail();
  const { placement } =
    map().keyspaces.find(({ consistency }) => consistency === "eventual") ?? assert.fail();
  const holders = placement.find((nodes) => !nodes.includes(first.id)) ?? assert.fail();
  const empty = async (sim: SimNode) => {
    cluster.crash(sim);
    cluster.wipe(sim);
    cluster.startSoon(sim);
    await until(cluster, "it is back", () => memberNamed(map(), sim.id)?.incarnation === 2);
    await pass(cluster, 8_000);
  };
  return { cluster, writing: await begun, holders: holders.map((id) => cluster.nodeNamed(id)), empty };
}

test("a restore fails when the only copy of some of its eventual keys is lost meanwhile", async () => {
  const { cluster, writing, holders, empty } = await restoringEventual(1);
  await empty(holders[0]);
  assert.match(String(await outcomeOf(cluster, "it fails", writing.finish())), /or have lost their data/);
});

test("no node is removed that has the only copy of what is being restored", async () => {
  const { cluster, holders, empty } = await restoringEventual(2);
  cluster.crash(holders[0]);
  await empty(holders[1]);
  const removing = cluster.nodes[0].node?.members.remove(holders[0].id, true);
  assert.match(String(await outcomeOf(cluster, "it is refused", removing)), /cannot go on without/);
});
