/** Nodes whose `wal`, `disk` and `memory` are symbolic links to other disks. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, withCluster } from "../support/cluster.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const NAMES = ["wal", "disk", "memory"];

/** As an operator does it, while the node is stopped. */
function moveAndLink(dataDir: string, otherDisk: string): void {
  for (const name of NAMES) {
    mkdirSync(join(dataDir, name), { recursive: true });
    cpSync(join(dataDir, name), join(otherDisk, name), { recursive: true });
    rmSync(join(dataDir, name), { recursive: true });
    symlinkSync(join(otherDisk, name), join(dataDir, name));
  }
}

function assertLinked(dataDir: string, otherDisk: string): void {
  for (const name of NAMES) assert.equal(readlinkSync(join(dataDir, name)), join(otherDisk, name));
}

async function assertRebuildRefused(cluster: Cluster, id: string, said: RegExp): Promise<void> {
  const node = cluster.node(id);
  const identity = () => readFileSync(join(node.dataDir, "identity.json"), "utf8");
  const before = identity();
  cluster.startNode(id, ["--rebuild"]);
  await waitFor(`${id} ends`, () => !node.isRunning);
  assert.match(node.lifeLog, said);
  assert.equal(identity(), before);
}

test("--rebuild keeps the links and others' files, and does not begin where it could not end", async (t) => {
  await withCluster({ partitions: 2 }, async (cluster) => {
    const { dataDir } = cluster.node("n3");
    const otherDisk = makeTempDir(t);
    assert.equal(await (await cluster.resp("n1")).call("SET", "key", "value"), "OK");
    await cluster.stop("n3");
    moveAndLink(dataDir, otherDisk);

    renameSync(join(otherDisk, "wal"), join(otherDisk, "away"));
    await assertRebuildRefused(cluster, "n3", /wal is a link to .*, which is not there/);
    renameSync(join(otherDisk, "away"), join(otherDisk, "wal"));
    writeFileSync(join(otherDisk, "disk/notes.txt"), "not the node's");
    await assertRebuildRefused(cluster, "n3", /disk is a link to .* holds notes\.txt/);
    renameSync(join(otherDisk, "disk/notes.txt"), join(otherDisk, "wal/notes.txt"));

    // Left there, it would keep the node from starting.
    writeFileSync(join(otherDisk, "disk/data.mdb"), "damaged");
    cluster.startNode("n3", ["--rebuild"]);
    await cluster.waitReady();
    assertLinked(dataDir, otherDisk);
    assert.equal(readFileSync(join(otherDisk, "wal/notes.txt"), "utf8"), "not the node's");
    assert.equal(await (await cluster.resp("n3")).call("GET", "key"), "value");
  });
});

test("a founder that is restarted while it waits for the others keeps its links", async (t) => {
  await withCluster({ nodes: 2, partitions: 2 }, async (cluster) => {
    const { dataDir } = cluster.node("n1");
    const otherDisk = makeTempDir(t);
    await cluster.killAll();
    for (const id of cluster.ids) cluster.wipe(id);
    moveAndLink(dataDir, otherDisk);
    cluster.startNode("n1");
    await waitFor("n1 has made its files", () => readdirSync(join(otherDisk, "disk")).includes("lock.mdb"));
    await cluster.kill("n1");
    for (const id of cluster.ids) cluster.startNode(id);
    await cluster.waitReady();
    assertLinked(dataDir, otherDisk);
  });
});
