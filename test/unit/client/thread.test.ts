/** A node in a thread of a program: what is the program's, and what of the node reaches it. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import type { Worker } from "node:worker_threads";
import type { EmbeddedNode, LogLine, StartNodeOptions } from "../../../src/client/index.js";
import { makeSecret } from "../../../src/server/peer-security/cluster-secret.js";
import { freePorts } from "../../../torture/machine/ports.js";
import { connect, MinikeyError, startNode } from "../../support/library.js";
import { makeTempDir } from "../../support/temp-dir.js";

/** Stopped after the test, unless that has done so. */
async function start(
  t: TestContext,
  options: Partial<StartNodeOptions>,
): Promise<{ readonly node: EmbeddedNode; readonly dataDir: string }> {
  const dataDir = options.dataDir ?? makeTempDir(t);
  const node = await startNode({ id: "n1", partitions: 2, ...options, dataDir });
  t.after(() => node.stop());
  return { node, dataDir };
}

function blockFor(durationMs: number): void {
  for (const end = performance.now() + durationMs; performance.now() < end; );
}

test("what is wrong with an option is told by the thread, and what is no option before there is one", async (t) => {
  const dataDir = makeTempDir(t);
  const cases: readonly (readonly [object, string])[] = [
    [{ clustr: {} }, "clustr: there is no such option; did you mean cluster?"],
    [{ id: () => "n1" }, 'an option is no plain value: () => "n1" could not be cloned.'],
    [{ id: "n 1" }, 'id: expected 1 to 64 letters, digits, dots, dashes or underscores, got "n 1"'],
  ];
  for (const [options, message] of cases) {
    await assert.rejects(startNode({ dataDir, ...options }), (error) => {
      assert.ok(error instanceof MinikeyError);
      assert.deepEqual([error.code, error.message], ["BAD_CONFIG", message]);
      return true;
    });
  }
});

test("a call after the thread has died was certainly not applied", async (t) => {
  const started = once(process, "worker");
  const failures: unknown[] = [];
  const node = await startNode({
    dataDir: makeTempDir(t),
    respPort: 0,
    onFatal: (error) => failures.push(error),
  });
  const client = node.client();
  const [thread] = (await started) as [Worker];
  await thread.terminate();
  assert.equal(failures.length, 1);
  await assert.rejects(client.put("k", "v"), { code: "INTERNAL", outcome: "not-applied" });
});

test("a port that is taken is named, and leaves the directory free", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await new Promise((resolve) => server.once("listening", resolve));
  const { port } = server.address() as { port: number };
  const dataDir = makeTempDir(t);
  await assert.rejects(startNode({ dataDir, respPort: port }), {
    code: "PORT_IN_USE",
    message: `RESP port ${port} on 127.0.0.1 is in use by another process; choose another with respPort`,
  });
  await start(t, { dataDir });
});

test("a directory belongs to one node of a process, in whichever thread", async (t) => {
  const { node, dataDir } = await start(t, {});
  await node.client().put("k", "v");
  await assert.rejects(startNode({ dataDir }), { code: "DATA_IN_USE" });
  await assert.rejects(startNode({ dataDir, id: "n1" }), { code: "DATA_IN_USE" });
  await node.stop();
  for (const db of [node.client(), node.client().keyspace(7)]) {
    await assert.rejects(db.get("k"), { code: "STOPPING", outcome: "not-applied" });
  }
  const alone = await startNode({ dataDir });
  assert.equal(await alone.client().get("k"), "v");
  await alone.stop();
});

test("answers that came while the program was blocked are in time", async (t) => {
  const { node } = await start(t, {});
  const db = node.client();
  await db.ready();
  const calls = Promise.all([db.put("a", "1", { timeoutMs: 500 }), db.get("b", { timeoutMs: 500 })]);
  setImmediate(() => blockFor(1_000));
  assert.deepEqual(await calls, [true, null]);
});

test("clients share a connection, and close one by one", async (t) => {
  const { node } = await start(t, {});
  const [one, other] = [node.client(), node.client()];
  const stored = one.put("k", "v");
  await one.close();
  assert.equal(await stored, true);
  await assert.rejects(one.get("k"), { code: "BAD_REQUEST", message: "the client is closed" });
  assert.equal(await other.get("k"), "v");
  assert.equal(await other.keyspace(3).get("k"), null);
});

test("a client of a keyspace that is dropped and made again finds the new one", async (t) => {
  const { node } = await start(t, {});
  const db = node.client();
  const sessions = db.keyspace("sessions");
  for (const value of ["old", "new"]) {
    await db.createKeyspace("sessions", { partitions: 1 });
    assert.equal(await sessions.get("k"), null);
    await sessions.put("k", value);
    await db.dropKeyspace("sessions");
    await assert.rejects(sessions.get("k"), { code: "KEYSPACE_NOT_FOUND" });
  }
});

test("a keyspace that is missing ends nobody's subscriptions, and closing a client ends its own", async (t) => {
  const { node } = await start(t, {});
  const db = node.client();
  await db.subscribe("news", () => undefined);
  await assert.rejects(db.dropKeyspace("none"), { code: "KEYSPACE_NOT_FOUND" });
  assert.equal(await db.publish("news", "1"), 1);

  const other = node.client();
  const refused = assert.rejects(other.subscribe("other", () => undefined));
  await other.close();
  await refused;
  assert.equal(await db.publish("other", "1"), 0);
});

test("a SELECT holds for the client that has sent it, and for no other", async (t) => {
  const { node } = await start(t, {});
  const [selecting, other] = [node.client(), node.client()];
  await other.createKeyspace("second", { number: 1, partitions: 1 });
  await Promise.all([
    selecting.command("SELECT", 1),
    selecting.put("k", "second"),
    other.put("k", "default"),
  ]);
  await assert.rejects(selecting.command("SELECT", 999));
  assert.deepEqual([await selecting.get("k"), await other.get("k")], ["second", "default"]);
});

test("a SELECT takes its number as bytes too", async (t) => {
  const { node } = await start(t, {});
  const db = node.client();
  await db.command("SELECT", new TextEncoder().encode("1"));
  await db.put("k", "one");
  assert.equal(await db.keyspace(1).get("k"), "one");
});

test("a client whose SELECT is refused stays in the keyspace that was confirmed last, and writes to no other", async (t) => {
  const { node } = await start(t, {});
  const db = node.client();
  await db.createKeyspace("named", { partitions: 1 });
  await Promise.all([assert.rejects(db.command("SELECT", "named")), db.put("k", "default")]);
  await Promise.all([2_000, 2_001].map((number) => assert.rejects(db.command("SELECT", number))));
  assert.deepEqual([await db.get("k"), await db.keyspace("named").get("k")], ["default", null]);
});

test("calls keep their order around an error about another keyspace", async (t) => {
  const { node } = await start(t, {});
  await node.client().createKeyspace("named", { partitions: 1 });
  const db = node.client().keyspace("named");
  const aboutOthers = [db.command("BACKUP", "START", "KEYSPACE", "none"), db.dropKeyspace("none")];
  const refused = Promise.all(
    aboutOthers.map((call) => assert.rejects(call, { code: "KEYSPACE_NOT_FOUND" })),
  );
  const earlier = Array.from({ length: 20_000 }, (_, i) => db.put("k", `${i}`));
  await refused;
  await Promise.all([db.put("k", "last"), ...earlier]);
  assert.equal(await db.get("k"), "last");
});

test("no client resets the connection that it shares with others", async (t) => {
  const { node } = await start(t, { respPort: 0 });
  const [one, other] = [node.client().keyspace(5), node.client().keyspace(5)];
  await other.put("k", "five");
  await assert.rejects(one.command(new TextEncoder().encode("reset")), {
    code: "UNSUPPORTED",
    message: /clients here share/,
  });
  assert.equal(await other.get("k"), "five");
});

test("a client over a socket keeps its keyspace: one that it has selected, and one that is made again", async (t) => {
  const [respPort] = await freePorts(1);
  const { node, dataDir } = await start(t, { respPort });
  const selecting = connect(`127.0.0.1:${respPort}`);
  const byName = selecting.keyspace("second");
  try {
    await selecting.createKeyspace("second", { number: 1, partitions: 1 });
    await byName.put("k", "old");
    await selecting.dropKeyspace("second");
    await selecting.createKeyspace("second", { number: 2, partitions: 1 });
    await assert.rejects(byName.get("k"), { code: "KEYSPACE_NOT_FOUND" });
    await byName.put("k", "new");

    await selecting.command("SELECT", 2);
    await node.stop();
    const again = await startNode({ dataDir, respPort });
    const value = await selecting.get("k").catch((error: unknown) => error);
    await again.stop();
    assert.equal(value, "new");
  } finally {
    await Promise.all([selecting.close(), byName.close()]);
  }
});

test("a program needs no login to its own node, whose log it gets when it asks for it", async (t) => {
  const lines: LogLine[] = [];
  const [respPort] = await freePorts(1);
  const { node } = await start(t, { password: "secret", respPort, onLog: (line) => lines.push(line) });
  assert.equal(await node.client().put("k", "v"), true);
  await node.stop();
  assert.ok(lines.some(({ level, message }) => level === "info" && message === "stopping"));
});

test("a node enters a running cluster, and its directory leads it back there", async (t) => {
  const [first, second] = await freePorts(2);
  const one = await start(t, { id: "one", peerPort: first });
  await one.node.client().put("k", "v");
  const two = await start(t, { peerPort: second, id: "two", join: `127.0.0.1:${first}` });
  assert.equal(await two.node.client().get("k"), "v");
  await two.node.stop();
  const again = await startNode({ dataDir: two.dataDir, peerPort: second });
  assert.equal(await again.client().get("k"), "v");
  await again.stop();
});

test("with the cluster's secret a node enters, and with another it does not", async (t) => {
  const [first, second, third] = await freePorts(3);
  const [clusterSecret, otherSecret] = [makeSecret(), makeSecret()];
  const join = `127.0.0.1:${first}`;
  const one = await start(t, { id: "one", peerPort: first, clusterSecret });
  await one.node.client().put("k", "v");
  await assert.rejects(
    start(t, { id: "stranger", peerPort: third, join, clusterSecret: otherSecret }),
    /secret/,
  );
  const two = await start(t, { id: "two", peerPort: second, join, clusterSecret });
  assert.equal(await two.node.client().get("k"), "v");
});
