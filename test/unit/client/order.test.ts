/** Calls that are not awaited keep their order, also those that the node answers by itself, wherever it runs. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { startNode } from "../../support/library.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { waitFor } from "../../support/wait.js";

for (const [where, options] of [
  ["in the program's thread", {}],
  ["in a thread of its own", { respPort: 0 }],
] as const) {
  const start = async (t: TestContext) => {
    const node = await startNode({ dataDir: makeTempDir(t), partitions: 4, ...options });
    t.after(() => node.stop());
    return node.client();
  };

  test(`a write comes behind the script before it, the first script or a later one, ${where}`, {
    skip: IN_SHORT_RUNS,
  }, async (t) => {
    const db = await start(t);
    for (let i = 0; i < 2; i += 1) {
      await Promise.all([db.command("EVAL", "redis.call('SET', 'k', 'script')", 0), db.put("k", "later")]);
      assert.equal(await db.get("k"), "later");
    }
  });

  test(`FLUSHALL takes what was written before it, and nothing behind it, ${where}`, async (t) => {
    const db = (await start(t)).keyspace(7);
    await Promise.all([db.put("before", "1"), db.command("FLUSHALL"), db.put("behind", "2")]);
    assert.deepEqual([await db.get("before"), await db.get("behind")], [null, "2"]);
  });

  test(`messages leave in their order, those of scripts too, ${where}`, async (t) => {
    const db = await start(t);
    const heard: string[] = [];
    await db.subscribe("c", (message) => heard.push(message));
    const publishing = (message: string) =>
      db.command("EVAL", "redis.call('INCR', 'n') redis.call('PUBLISH', 'c', ARGV[1])", 0, message);
    await publishing("0");
    await Promise.all([db.put("k", "v"), db.publish("c", "1"), publishing("2"), db.publish("c", "3")]);
    await waitFor("all are heard", () => heard.length === 4);
    assert.equal(heard.join(""), "0123");
  });

  test(`a keyspace is listed and dropped once it is made, ${where}`, { skip: IN_SHORT_RUNS }, async (t) => {
    const db = await start(t);
    const making = db.createKeyspace("brief", { partitions: 1 });
    const [, listed] = await Promise.all([making, db.keyspaces(), db.dropKeyspace("brief")]);
    assert.deepEqual([listed.length, (await db.keyspaces()).length], [2, 1]);
  });
}

test("a node in the program's thread stops when the calls behind a FLUSHALL are answered", async (t) => {
  const node = await startNode({ dataDir: makeTempDir(t), partitions: 1 });
  const db = node.client().keyspace(0);
  const calls = [db.command("FLUSHALL"), db.command("FLUSHALL"), db.put("k", "v")];
  const stopping = node.stop();
  const late = assert.rejects(db.command("FLUSHALL"), { code: "STOPPING" });
  const [replies] = await Promise.all([Promise.all(calls), stopping, late]);
  assert.deepEqual(replies, ["OK", "OK", true]);
});

test("a listener's call comes behind the calls that are held back", async (t) => {
  const node = await startNode({ dataDir: makeTempDir(t), partitions: 1 });
  t.after(() => node.stop());
  const db = node.client();
  const calls: Promise<unknown>[] = [];
  await db.subscribe("c", () => calls.push(db.put("k", "second")));
  await Promise.all([db.command("FLUSHALL"), db.publish("c", "m"), db.put("k", "first")]);
  await Promise.all(calls);
  assert.equal(await db.get("k"), "second");
});
