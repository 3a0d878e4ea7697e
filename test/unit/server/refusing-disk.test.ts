/** A start on a disk that refuses says which file, and what to do. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { openDisk } from "../../../src/platform/disk.js";
import { silentLogger } from "../../../src/platform/logger.js";
import type { Disk } from "../../../src/ports/disk.js";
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

test("a lock file that cannot be written is DISK_FAILED", async (t) => {
  const settings = settingsFor(t);
  mkdirSync(join(settings.dataDir, "lock"));
  await assert.rejects(openEmbeddedNode(settings), { code: "DISK_FAILED", message: /cannot lock/ });
});
