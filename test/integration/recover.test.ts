/** Most of a cluster is lost for good, and an operator has what is left of it go on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId } from "../../src/core/ids.js";
import { systemClock } from "../../src/platform/clock.js";
import { withCluster } from "../support/cluster.js";
import { MemoryDatabase } from "../support/memory-database.js";
import { startMemoryServer } from "../support/memory-server.js";
import { runMinikey } from "../support/run-minikey.js";
import { skipWithoutScript, TerminalCommand } from "../support/terminal-command.js";
import { waitFor } from "../support/wait.js";

test("one node that is left of three takes writes again, and the lost ones are refused", async () => {
  await withCluster({ nodes: 3, partitions: 4 }, async (cluster) => {
    const first = cluster.node("n1");
    const recover = async (...args: readonly string[]) =>
      await runMinikey(["node", "recover", ...args, "--connect", `127.0.0.1:${first.respPort}`]);
    const client = await cluster.resp("n1");
    const keys = Array.from({ length: 20 }, (_, i) => `key:${i}`);
    for (const key of keys) assert.equal(await client.call("SET", key, "before"), "OK");
    await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);

    await waitFor("it is seen what is lost", async () => {
      const { members } = await cluster.view("n1");
      return members.filter(({ state }) => state === "inactive").length === 2;
    });
    const { err } = await recover();
    assert.match(err, /lost: n2, n3; left: n1/);
    assert.match(err, /minikey node recover n2 n3 --force/);
    await assert.rejects(client.call("SET", "key:0", "refused"), /CLUSTERDOWN/);

    assert.equal((await recover("n2", "n3", "--force")).out, "gave up n2, n3\n");
    for (const key of keys) assert.equal(await client.call("GET", key), "before");
    for (const key of keys) assert.equal(await client.call("SET", key, "after"), "OK");

    // The two of them are a majority of the old cluster.
    for (const id of ["n2", "n3"]) cluster.startNode(id);
    await Promise.all(["n2", "n3"].map(async (id) => await cluster.node(id).exited));
    for (const id of ["n2", "n3"]) assert.match(cluster.node(id).lifeLog, /was removed from the cluster/);
    cluster.wipe("n2");
    const { dataDir, respPort, httpPort, peerPort } = cluster.node("n2");
    const ports = ["--resp-port", respPort, "--http-port", httpPort, "--peer-port", peerPort].map(String);
    const joining = ["--join", `127.0.0.1:${first.peerPort}`, "--cluster-secret-file", cluster.secretFile];
    cluster.node("n2").start(["--data", dataDir, ...ports, ...joining]);
    await cluster.waitReady(["n2"]);
    const second = await cluster.resp("n2");
    for (const key of keys) assert.equal(await second.call("GET", key), "after");
  });
});

test("lost nodes that come back together serve nothing, also in a cluster without a secret", async () => {
  await withCluster({ nodes: 3, partitions: 1, isSecured: false }, async (cluster) => {
    const lost = ["n2", "n3"];
    await Promise.all(lost.map(async (id) => await cluster.kill(id)));
    const recover = ["node", "recover", ...lost, "--force", "--connect", cluster.addresses[0]];
    await waitFor("they are given up", async () => (await runMinikey(recover)).status === 0);
    for (const id of lost) cluster.startNode(id);
    for (const id of lost) {
      assert.equal((await cluster.node(id).exited).code, 1);
      assert.match(cluster.node(id).lifeLog, /was removed from the cluster/);
      assert.doesNotMatch(cluster.node(id).lifeLog, /is up/);
    }
  });
});

const CTRL_C = "\u0003";
const CTRL_D = "\u0004";

/** Has lost two of its nodes. */
class LostDatabase extends MemoryDatabase {
  readonly givenUp: NodeId[] = [];
  override readonly recovery = {
    plan: async () =>
      await Promise.resolve({
        lost: ["n2", "n3"].map(nodeId),
        survivors: [nodeId("n1")],
        isMapLost: true,
        keyspaces: [{ name: "default", partitions: 12, stopped: 12, behind: 9, gone: 3 }],
      }),
    recover: async (lost: readonly NodeId[]): Promise<void> => {
      this.givenUp.push(...lost);
      await Promise.resolve();
    },
  };
}

test("nodes are given up when their names have been typed, and not before", {
  skip: skipWithoutScript(),
}, async (t) => {
  const database = new LostDatabase({ clock: systemClock() });
  const server = await startMemoryServer(0, database);
  t.after(async () => await server.stop());
  const words = ["node", "recover", "--connect", server.address];
  const { status, out, err } = await runMinikey(words);
  assert.deepEqual([status, out], [1, ""]);
  assert.match(err, /default +│ 12 +│ 12 +│ 9 +│ 3 /);
  assert.match(err, /nothing was changed; without asking: minikey node recover n2 n3 --force/);
  assert.equal((await runMinikey([...words, "--force"])).status, 2);
  for (const [typed, shown, exitStatus] of [
    ["n2\r", "nothing was changed", 1],
    ["yes\r", "nothing was changed", 1],
    [`n2 n3${CTRL_C}`, "nothing was changed", 130],
    [CTRL_D, "nothing was changed", 130],
    ["n3, n2\r", "gave up n2, n3", 0],
  ] as const) {
    assert.deepEqual(database.givenUp, []);
    const terminal = new TerminalCommand(t, words);
    await terminal.sees("type their names (n2 n3): ");
    terminal.type(typed);
    await terminal.sees(shown);
    assert.equal(await terminal.ended, exitStatus);
  }
  assert.deepEqual(database.givenUp, ["n2", "n3"]);
});
