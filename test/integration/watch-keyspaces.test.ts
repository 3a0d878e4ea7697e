/** A version says nothing about a key of another keyspace, also of one that has taken the place of the key's. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
import { minikeyPath } from "../support/repository.js";
import type { RespClient } from "../support/resp-client.js";
import { makeTempDir } from "../support/temp-dir.js";

/** Returns the last reply. */
async function say(client: RespClient, ...lines: readonly string[]): Promise<unknown> {
  let reply: unknown;
  for (const line of lines) reply = await client.call(...line.split(" "));
  return reply;
}

const TRANSACTION = ["MULTI", "SET k mine", "EXEC"];

test("EXEC answers nil when another keyspace has come in the place of the watched key's", async (t) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const [watcher, other] = [await cluster.resp("n1"), await cluster.resp("n1")];

    await t.test("by a drop, though the key has the same version again", async () => {
      await say(watcher, "SELECT 1", "SET k first", "WATCH k");
      await say(other, "KEYSPACE DROP db1", "SELECT 1", "SET k second");
      assert.equal(await say(watcher, "SELECT 1", ...TRANSACTION), null);
      assert.deepEqual(await say(watcher, "WATCH k", ...TRANSACTION), ["OK"]);
    });

    await t.test("by a drop of one that was made after WATCH, and read", async () => {
      await say(watcher, "SELECT 2", "WATCH k");
      await say(other, "SELECT 2", "SET k brief");
      assert.equal(await say(watcher, "GET k"), "brief");
      await say(other, "KEYSPACE DROP db2");
      assert.equal(await say(watcher, "SELECT 2", ...TRANSACTION), null);
    });

    await t.test("by a restore, which brings the versions of its file", async () => {
      const file = join(makeTempDir(t), "backup");
      const minikey = (...args: readonly string[]): void => {
        const host = `127.0.0.1:${cluster.node("n1").respPort}`;
        const { status, stderr } = spawnSync(process.execPath, [minikeyPath, ...args, "--connect", host]);
        assert.equal(status, 0, stderr.toString());
      };
      await say(other, "SELECT 3", "SET k saved");
      minikey("backup", file, "--keyspace", "db3");
      await say(watcher, "SELECT 4", "SET k watched", "WATCH k");
      await say(other, "SELECT 4", "FLUSHDB");
      minikey("restore", file, "--keyspace", "db3=db4");
      assert.equal(await say(watcher, ...TRANSACTION), null);
      assert.equal(await say(watcher, "WATCH k", "GET k"), "saved");
      assert.deepEqual(await say(watcher, ...TRANSACTION), ["OK"]);
    });
  });
});
