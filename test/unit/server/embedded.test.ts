/** A node without peers and ports, when its start or its stop fails. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { GroupManager } from "../../../src/node/cluster/group-manager.js";
import { Checkpoints } from "../../../src/node/replication/checkpoints.js";
import { GroupReplica } from "../../../src/node/replication/group-replica.js";
import { openDisk } from "../../../src/platform/disk.js";
import { silentLogger } from "../../../src/platform/logger.js";
import type { DiskFile } from "../../../src/ports/disk.js";
import { type EmbeddedSettings, openEmbeddedNode } from "../../../src/server/embedded.js";
import { SegmentedLog } from "../../../src/storage/log/segmented-log.js";
import { makeTempDir } from "../../support/temp-dir.js";

function settingsFor(t: TestContext): EmbeddedSettings {
  const shape = { partitions: 1, valueBytesMax: 1024 };
  return { ...shape, dataDir: makeTempDir(t), logger: silentLogger, onFatal: assert.ifError };
}

test("a failure during the start is told by the rejection alone", async (t) => {
  const onFatal = t.mock.fn();
  t.mock.method(GroupManager.prototype, "follow", () => Promise.reject(new Error("broken")));
  await assert.rejects(openEmbeddedNode({ ...settingsFor(t), onFatal }), /broken/);
  assert.equal(onFatal.mock.callCount(), 0);
});

/** The next start finds replicas to delete, and waits for the log to do so. */
async function leaveDroppedKeyspace(t: TestContext, settings: EmbeddedSettings): Promise<void> {
  const { node, stop } = await openEmbeddedNode(settings);
  await node.createKeyspace({ name: "dropped", consistency: "strong", storage: "disk" });
  const { mock } = t.mock.method(GroupManager.prototype, "follow", () => Promise.resolve());
  await node.dropKeyspace("dropped");
  await stop();
  mock.restore();
}

/** Writes to any file fail while `isBroken` says so. */
async function failWrites(t: TestContext, isBroken: () => boolean) {
  const file = await (await openDisk(makeTempDir(t))).open("sample", { create: true });
  await file.close();
  const files = Object.getPrototypeOf(file) as DiskFile;
  const write = Reflect.get(files, "write");
  return t.mock.method(files, "write", function (this: DiskFile, ...args: Parameters<DiskFile["write"]>) {
    return isBroken() ? Promise.reject(new Error("broken")) : write.apply(this, args);
  }).mock;
}

const WAITS_FOR_LOG = [
  ["records what is committed", (t: TestContext) => t.mock.method(GroupReplica.prototype, "recordCommitted")],
  ["forgets a group", (t: TestContext) => t.mock.method(SegmentedLog.prototype, "dropGroup")],
] as const;

for (const [step, watch] of WAITS_FOR_LOG) {
  test(`a start whose disk fails while the log ${step} rejects, and frees the directory`, async (t) => {
    const settings = settingsFor(t);
    await leaveDroppedKeyspace(t, settings);
    const { mock } = watch(t);
    const writes = await failWrites(t, () => mock.callCount() > 0);
    await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED" });
    writes.restore();
    await (await openEmbeddedNode(settings)).stop();
  });
}

test("a stop that fails closes the storage and frees the directory", async (t) => {
  const settings = settingsFor(t);
  const opened = await openEmbeddedNode(settings);
  const checkpoint = t.mock.method(Checkpoints.prototype, "now", () => Promise.reject(new Error("broken")));
  await assert.rejects(opened.stop(), /broken/);
  checkpoint.mock.restore();
  await (await openEmbeddedNode(settings)).stop();
});

for (const name of ["wal", "disk"]) {
  test(`a link in the place of ${name} is followed to a disk with nothing but lost+found`, async (t) => {
    const settings = settingsFor(t);
    const elsewhere = makeTempDir(t);
    mkdirSync(join(elsewhere, "lost+found"));
    symlinkSync(elsewhere, join(settings.dataDir, name));
    await (await openEmbeddedNode(settings)).stop();
    assert.ok(readdirSync(elsewhere).length > 1);
  });
}

test("a disk engine that has lost its data file is not made anew", async (t) => {
  const settings = settingsFor(t);
  await (await openEmbeddedNode(settings)).stop();
  rmSync(join(settings.dataDir, "disk/data.mdb"));
  const message = /holds lock\.mdb, but no data\.mdb; restore the directory/;
  await assert.rejects(openEmbeddedNode(settings), { code: "DATA_CORRUPT", message });
});
