import assert from "node:assert/strict";
import { after, test } from "node:test";
import { connect, type EmbeddedNode, MinikeyError, startNode } from "../../../src/client/index.js";
import { testClient } from "../../contract/client-contract.js";
import { startMemoryServer } from "../../support/memory-server.js";
import { makeTempDir } from "../../support/temp-dir.js";

testClient("over a socket", async (t) => {
  const server = await startMemoryServer();
  const client = connect(server.address);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  return client;
});

testClient("over a socket, without a session", async (t) => {
  const server = await startMemoryServer();
  const client = connect(`redis://${server.address}`, { session: false });
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  return client;
});

for (const [name, options] of [
  ["inside the process", {}],
  ["in a thread of the process", { id: "n1" }],
] as const) {
  // One for all tests: a start takes longer than they do.
  let node: Promise<EmbeddedNode> | undefined;
  const dataDir = makeTempDir({ after });
  after(async () => await (await node)?.stop());
  testClient(name, async () => {
    node ??= startNode({ dataDir, partitions: 4, ...options });
    const client = (await node).client();
    await client.command("FLUSHALL");
    return client;
  });
}

test("MULTI, CLIENT REPLY and NO-VERSIONS are refused by the client: other calls share its connection", async (t) => {
  const server = await startMemoryServer();
  const client = connect(server.address);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  await assert.rejects(client.command("multi"), { code: "UNSUPPORTED" });
  await assert.rejects(client.command("client", "reply", "skip"), { code: "UNSUPPORTED" });
  await assert.rejects(client.command("client", "no-versions", "on"), { code: "UNSUPPORTED" });
  assert.equal(await client.command("client", "reply", "on"), "OK");
  assert.equal(await client.put("k", "v"), true);
});

test("an embedded node keeps its data over a restart, and its directory to itself", async (t) => {
  const dataDir = makeTempDir(t);
  const first = await startNode({ dataDir });
  await first.client().put("k", { n: 1 });
  await assert.rejects(startNode({ dataDir }), { code: "DATA_IN_USE" });
  await first.stop();
  await assert.rejects(
    first.client().subscribe("news", () => undefined),
    { code: "STOPPING" },
  );
  const second = await startNode({ dataDir });
  t.after(() => second.stop());
  assert.deepEqual(await second.client().get("k"), { n: 1 });
});

test("a wrong address and a missing directory are told at once", async () => {
  assert.throws(() => connect([]), MinikeyError);
  assert.throws(() => connect("host:port"), { code: "BAD_REQUEST" });
  await assert.rejects(startNode({ dataDir: "" }), { code: "BAD_CONFIG" });
});
