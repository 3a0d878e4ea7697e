import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { NewFile } from "../../../../src/server/backup/new-file.js";
import { SmallDisk } from "../../../support/small-disk.js";
import { makeTempDir } from "../../../support/temp-dir.js";

test("a file has its name only when it is whole, and is for its owner alone", async (t) => {
  const directory = makeTempDir(t);
  const path = join(directory, "backup");
  const file = await NewFile.create(path);
  await file.write(Buffer.from("half"));
  assert(!readdirSync(directory).includes("backup"));
  await file.write(Buffer.from(" and half"));
  await file.finish();
  assert.deepEqual(readdirSync(directory), ["backup"]);
  assert.equal(readFileSync(path, "utf8"), "half and half");
  assert.equal(statSync(path).mode & 0o777, 0o600);
  await file.discard();
  assert.deepEqual(readdirSync(directory), ["backup"]);
});

test("a file that is there already stays as it is, also one that comes meanwhile", async (t) => {
  const directory = makeTempDir(t);
  const path = join(directory, "backup");
  const file = await NewFile.create(path);
  writeFileSync(path, "mine");
  await assert.rejects(file.finish(), /exists already, and a backup overwrites nothing/);
  await file.discard();
  await assert.rejects(NewFile.create(path), /exists already/);
  assert.deepEqual(readdirSync(directory), ["backup"]);
  assert.equal(readFileSync(path, "utf8"), "mine");
  await assert.rejects(
    NewFile.create(join(directory, "none", "backup")),
    /cannot write .*: no such directory/,
  );
});

test("nothing is left of a file that does not fit on its disk", async (t) => {
  const disk = SmallDisk.mount(1);
  if (!(disk instanceof SmallDisk)) {
    t.skip(disk.reason);
    return;
  }
  t.after(() => disk.unmount());
  const { directory } = disk;
  const file = await NewFile.create(join(directory, "backup"));
  await assert.rejects(file.write(Buffer.alloc(2 * 1024 * 1024)), /cannot write .*: the disk is full/);
  await file.discard();
  assert.deepEqual(readdirSync(directory), []);
});

for (const [where, type, syncs] of [
  ["on a disk", 0xef53, 2],
  ["in a mounted bucket", 0x6573_5546, 0],
] as const) {
  test(`9 MiB ${where} are synced ${syncs} times before their end`, async (t) => {
    const directory = makeTempDir(t);
    const other = await fs.open(join(directory, "other"), "w");
    await other.close();
    const { mock } = t.mock.method(Object.getPrototypeOf(other) as fs.FileHandle, "datasync");
    t.mock.method(fs, "statfs", async () => ({ type }), { times: 1 });
    syncBuiltinESMExports();
    const file = await NewFile.create(join(directory, "backup")).finally(syncBuiltinESMExports);
    for (let i = 0; i < 9; i += 1) await file.write(new Uint8Array(1024 * 1024));
    await file.finish();
    assert.equal(mock.callCount(), syncs);
  });
}
