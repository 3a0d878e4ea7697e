/** `wal`, `disk` and `memory` as symbolic links to other disks. */
import assert from "node:assert/strict";
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Client } from "../../../src/client/client.js";
import { startNode } from "../../../src/client/start-node.js";
import { nodeId } from "../../../src/core/ids.js";
import { writeIdentity } from "../../../src/node/cluster/identity.js";
import { openDisk } from "../../../src/platform/disk.js";
import { DATA_DIRECTORIES, removeDataFiles } from "../../../src/server/data-files.js";
import { makeTempDir } from "../../support/temp-dir.js";

/** Each link leads to the directory of its name in `otherDisk`. */
function makeLinked(t: TestContext): { dataDir: string; otherDisk: string } {
  const [dataDir, otherDisk] = [makeTempDir(t), makeTempDir(t)];
  for (const name of DATA_DIRECTORIES) {
    mkdirSync(join(otherDisk, name));
    symlinkSync(join(otherDisk, name), join(dataDir, name));
  }
  return { dataDir, otherDisk };
}

async function live(dataDir: string, use?: (db: Client) => Promise<unknown>): Promise<void> {
  const node = await startNode({ dataDir, partitions: 1 });
  try {
    await use?.(node.client());
  } finally {
    await node.stop();
  }
}

/** Leaves files in all three directories. */
async function fill(db: Client): Promise<void> {
  await db.put("key", "on disk");
  await db.createKeyspace("cache", { storage: "memory", partitions: 1 });
  await db.keyspace("cache").put("key", "in memory");
}

/** As a founder is that still waits, and a rebuild before it removes the data. */
async function makeFresh(dataDir: string): Promise<void> {
  const fresh = { clusterId: "", memberNumber: 0, incarnation: 0, disk: "d", stage: "fresh" } as const;
  await writeIdentity(await openDisk(dataDir), { ...fresh, nodeId: nodeId("n1") });
}

const namesIn = (otherDisk: string): string[] =>
  DATA_DIRECTORIES.flatMap((name) => readdirSync(join(otherDisk, name)).map((file) => `${name}/${file}`));

test("a node that is no member yet keeps its links, and begins anew behind them", async (t) => {
  const { dataDir, otherDisk } = makeLinked(t);
  await live(dataDir, fill);
  await makeFresh(dataDir);
  await live(dataDir, async (db) => {
    assert.equal(await db.get("key"), null);
    await fill(db);
  });
  for (const name of DATA_DIRECTORIES) {
    assert.equal(readlinkSync(join(dataDir, name)), join(otherDisk, name));
    assert.notDeepEqual(readdirSync(join(otherDisk, name)), []);
  }
});

test("all that a node has written behind its links is removed, and each removal made durable", async (t) => {
  const { dataDir, otherDisk } = makeLinked(t);
  await live(dataDir, fill);
  writeFileSync(join(otherDisk, "memory/7.1.snapshot.tmp"), "");
  const disk = await openDisk(dataDir);
  const syncs = t.mock.method(disk, "syncDirectory").mock;
  await removeDataFiles(disk);
  assert.deepEqual(namesIn(otherDisk), []);
  assert.deepEqual(
    syncs.calls.map((call) => call.arguments[0]),
    DATA_DIRECTORIES,
  );
});

test("other files behind the links of wal and memory outlive a first start, a restart and an emptying", async (t) => {
  const { dataDir, otherDisk } = makeLinked(t);
  mkdirSync(join(otherDisk, "wal/photos"));
  const others = ["wal/server.log", "wal/photos/0000000001.log", "memory/letter.tmp", "memory/vm.snapshot"];
  for (const path of others) writeFileSync(join(otherDisk, path), "not the node's");
  await live(dataDir, fill);
  await live(dataDir);
  await makeFresh(dataDir);
  await live(dataDir, async (db) => assert.equal(await db.get("key"), null));
  for (const path of others) assert.equal(readFileSync(join(otherDisk, path), "utf8"), "not the node's");
});

test("another file behind the link of disk is named before anything is removed", async (t) => {
  const { dataDir, otherDisk } = makeLinked(t);
  await live(dataDir, fill);
  writeFileSync(join(otherDisk, "disk/notes.txt"), "");
  await live(dataDir);
  await makeFresh(dataDir);
  const before = namesIn(otherDisk);
  await assert.rejects(live(dataDir), {
    code: "BAD_CONFIG",
    message: /disk is a link to .* holds notes\.txt/,
  });
  assert.deepEqual(namesIn(otherDisk), before);
});

test("an environment that a crash left half-made behind the link is the node's own", async (t) => {
  const { dataDir, otherDisk } = makeLinked(t);
  await makeFresh(dataDir);
  mkdirSync(join(otherDisk, "disk/data.mdb.new"));
  writeFileSync(join(otherDisk, "disk/data.mdb.new/data.mdb"), "");
  await live(dataDir);
  assert.deepEqual(readdirSync(join(otherDisk, "disk")).toSorted(), ["data.mdb", "lock.mdb"]);
});

for (const name of DATA_DIRECTORIES) {
  test(`a new node whose ${name} leads to the files of another is refused, and removes none`, async (t) => {
    const { dataDir, otherDisk } = makeLinked(t);
    await live(dataDir, fill);
    const before = namesIn(otherDisk);
    const newDir = makeTempDir(t);
    symlinkSync(join(otherDisk, name), join(newDir, name));
    await assert.rejects(live(newDir), { code: "DATA_CORRUPT", message: /identity\.json is missing/ });
    assert.deepEqual(namesIn(otherDisk), before);
  });

  test(`a dangling link at ${name} is refused, and the node has all its data when the disk is back`, async (t) => {
    const { dataDir, otherDisk } = makeLinked(t);
    const [target, away] = [join(otherDisk, name), join(otherDisk, "away")];
    const isRefused = async () => {
      renameSync(target, away);
      const before = readdirSync(dataDir).filter((file) => file !== "lock");
      const message = new RegExp(`${name} is a link to ${target}, which is not there: mount its disk`);
      await assert.rejects(live(dataDir), { code: "DISK_FAILED", message });
      assert.deepEqual(
        readdirSync(dataDir).filter((file) => file !== "lock"),
        before,
      );
      renameSync(away, target);
    };
    await isRefused();
    await live(dataDir, fill);
    await isRefused();
    await live(dataDir, async (db) => {
      assert.deepEqual(
        [await db.get("key"), await db.keyspace("cache").get("key")],
        ["on disk", "in memory"],
      );
    });
  });
}

test("a data directory that is a dangling link is named as one", async (t) => {
  const dataDir = join(makeTempDir(t), "data");
  symlinkSync("unmounted/data", dataDir);
  const message = /data is a link to unmounted\/data, which is not there/;
  await assert.rejects(live(dataDir), { code: "BAD_CONFIG", message });
});
