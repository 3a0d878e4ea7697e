/** A start on a disk that refuses says which file, and what to do. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { startNode } from "../../../src/client/start-node.js";
import { openDisk } from "../../../src/platform/disk.js";
import { silentLogger } from "../../../src/platform/logger.js";
import type { Disk, DiskFile } from "../../../src/ports/disk.js";
import { type EmbeddedSettings, openEmbeddedNode } from "../../../src/server/embedded.js";
import { makeTempDir } from "../../support/temp-dir.js";

function settingsFor(t: TestContext): EmbeddedSettings {
  const shape = { partitions: 1, valueBytesMax: 1024 };
  return { ...shape, dataDir: makeTempDir(t), logger: silentLogger, onFatal: assert.ifError };
}

const CASES = [
  ["used", "open", "identity.json", "EIO", /cannot read identity\.json: EIO.*check the disk/],
  ["used", "open", "identity.json", "EACCES", /cannot read identity\.json: EACCES.*the node's user/],
  ["used", "list", "memory", "EIO", /cannot list memory: EIO/],
  ["new", "open", "identity.json.new", "EIO", /cannot write identity\.json: EIO/],
  ["new", "list", "wal", "EIO", /cannot list wal: EIO/],
  ["new", "removeTree", "wal", "EIO", /cannot empty wal: EIO/],
] as const;

for (const [age, method, path, code, message] of CASES) {
  test(`${code} at ${method} of ${path} in a ${age} directory is DISK_FAILED, and a later start succeeds`, async (t) => {
    const settings = settingsFor(t);
    if (age === "used") await (await openEmbeddedNode(settings)).stop();
    const disks = Object.getPrototypeOf(await openDisk(settings.dataDir)) as Disk;
    const original: (...args: [string]) => Promise<unknown> = Reflect.get(disks, method);
    const failure = Object.assign(new Error(`${code}: refused`), { code });
    const { mock } = t.mock.method(disks, method, function (this: Disk, ...args: [string]) {
      return args[0] === path ? Promise.reject(failure) : original.apply(this, args);
    });
    await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED", message });
    mock.restore();
    await (await openEmbeddedNode(settings)).stop();
  });
}

/** A stopped node with a snapshot in `memory`, and one that a crash has cut off. */
async function leaveSnapshots(settings: EmbeddedSettings): Promise<void> {
  const node = await startNode({ dataDir: settings.dataDir, partitions: 1 });
  await node.client().createKeyspace("cache", { storage: "memory", partitions: 1 });
  await node.client().keyspace("cache").put("key", "value");
  await node.stop();
  writeFileSync(join(settings.dataDir, "memory/7.1.snapshot.tmp"), "");
}

for (const action of ["open", "read", "remove"] as const) {
  test(`a disk that refuses to ${action} a snapshot of the memory engine is DISK_FAILED, and loses no key`, async (t) => {
    const settings = settingsFor(t);
    await leaveSnapshots(settings);
    const refuse = () => Promise.reject(Object.assign(new Error("EIO: refused"), { code: "EIO" }));
    const disks = Object.getPrototypeOf(await openDisk(settings.dataDir)) as Disk;
    const method = action === "remove" ? "remove" : "open";
    const original: (...args: [string]) => Promise<unknown> = Reflect.get(disks, method);
    const { mock } = t.mock.method(disks, method, async function (this: Disk, ...args: [string]) {
      if (!args[0].startsWith("memory/")) return await original.apply(this, args);
      if (action !== "read") return await refuse();
      return Object.assign((await original.apply(this, args)) as DiskFile, { read: refuse });
    });
    const message = new RegExp(`cannot ${action} memory/\\d+\\.\\d+\\.snapshot.*: EIO.*check the disk`);
    await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED", message });
    mock.restore();
    const node = await startNode({ dataDir: settings.dataDir });
    try {
      assert.equal(await node.client().keyspace("cache").get("key"), "value");
    } finally {
      await node.stop();
    }
  });
}

test("a lock file that cannot be written is DISK_FAILED", async (t) => {
  const settings = settingsFor(t);
  mkdirSync(join(settings.dataDir, "lock"));
  await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED", message: /cannot lock/ });
});
