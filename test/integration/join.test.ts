/** Nodes that may not join, and members that find each other again by themselves. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { GrowingCluster, joining } from "../support/growing-cluster.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

test("whoever cannot join is told why, and may try again; later starts need no --join", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const first = await cluster.add("n1");
    const other = await cluster.add("other", "--id", "other");
    await cluster.waitReady(first, other);
    const newcomer = await cluster.add("n2", "--id", "n1", ...joining(first));
    assert.equal((await newcomer.exited).code, 2);
    assert.match(
      newcomer.lifeLog,
      /cannot join: n1 at .*: the cluster has a member n1 already.*choose another --id/,
    );
    cluster.start(newcomer, "--id", "n2", "--advertise", "127.0.0.1:1", ...joining(first));
    await waitFor("it says that nobody reaches it", () =>
      newcomer.lifeLog.includes("cannot reach this node at 127.0.0.1:1"),
    );
    await newcomer.end("SIGTERM");
    assert.deepEqual(await cluster.members(first), ["n1"]);
    cluster.start(newcomer, "--id", "n2", ...joining(first));
    await cluster.waitReady(newcomer);
    assert.deepEqual(await cluster.members(newcomer), ["n1", "n2"]);
    assert.equal(await (await cluster.connect(newcomer)).call("SET", "a", "1"), "OK");

    // A directory that has a cluster stays with it.
    await other.end("SIGTERM");
    const before = readFileSync(join(other.dataDir, "identity.json"), "utf8");
    cluster.start(other, ...joining(first));
    assert.equal((await other.exited).code, 1);
    assert.match(other.lifeLog, /belongs to cluster .*joining another takes an empty directory/);
    assert.equal(readFileSync(join(other.dataDir, "identity.json"), "utf8"), before);

    await Promise.all([first.end("SIGTERM"), newcomer.end("SIGTERM")]);
    // What the command line says of the cluster counts no more, right or wrong.
    cluster.start(first, "--cluster", "n1=127.0.0.1:1,n9=127.0.0.1:2");
    cluster.start(newcomer);
    await cluster.waitReady(first, newcomer);
    assert.equal(await (await cluster.connect(first)).call("GET", "a"), "1");
  });
});

test("a node joins with any free peer port, and is ready when one of two has been drained", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const first = await cluster.add("n1", "--partitions", "1");
    await cluster.waitReady(first);
    const second = await cluster.add("n2", "--peer-port", "0", ...joining(first));
    await cluster.waitReady(second);
    const drain = ["node", "drain", "n2", "--force", "--connect", `127.0.0.1:${first.respPort}`];
    assert.equal((await runMinikey(drain)).out, "n2 holds nothing any more\n");
    await second.end("SIGTERM");
    cluster.start(second, "--peer-port", "0");
    await cluster.waitReady(second);
    assert.equal(await (await cluster.connect(second)).call("SET", "a", "1"), "OK");
  });
});

test("members are found at other addresses: two of three at once, one that has lost its disk, and one that is rebuilt", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const n1 = await cluster.add("n1", "--partitions", "1");
    await cluster.waitReady(n1);
    const n2 = await cluster.add("n2", "--id", "n2", ...joining(n1));
    const n3 = await cluster.add("n3", "--id", "n3", ...joining(n1));
    await cluster.waitReady(n2, n3);
    await waitFor("all have a copy that votes", async () => {
      const [{ replicas }] = (await cluster.view(n1)).partitions;
      return replicas.filter(({ role }) => role !== "learner").length === 3;
    });
    assert.equal(await (await cluster.connect(n1)).call("SET", "a", "1"), "OK");
    await Promise.all([n2.end("SIGKILL"), n3.end("SIGKILL")]);
    for (const node of [n2, n3]) cluster.start(node, "--peer-port", "0");
    await cluster.waitReady(n1, n2, n3);

    await n3.end("SIGKILL");
    rmSync(n3.dataDir, { recursive: true });
    cluster.start(n3, "--id", "n3", "--peer-port", "0", ...joining(n1));
    await cluster.waitReady(n3);

    await n2.end("SIGKILL");
    cluster.start(n2, "--rebuild", "--peer-port", "0");
    await cluster.waitReady(n2);
    await n1.end("SIGTERM");
    assert.equal(await (await cluster.connect(n3)).call("GET", "a"), "1");
  });
});

test("a removal that has waited in vain for a vote to move says so", async (t) => {
  await GrowingCluster.run(t, async (cluster) => {
    const n1 = await cluster.add("n1", "--partitions", "1", "--replicas", "1");
    await cluster.waitReady(n1);
    for (const id of ["n2", "n3", "n4"])
      await cluster.waitReady(await cluster.add(id, "--id", id, ...joining(n1)));
    await waitFor("the partition is on n3 alone", async () => {
      const [{ replicas, leaving = [] }] = (await cluster.view(n1)).partitions;
      return replicas[0].node === "n3" && leaving.length === 0;
    });
    const [, n2, , n4] = cluster.nodes;
    await Promise.all([n2.end("SIGKILL"), n4.end("SIGKILL")]);
    const { err } = await runMinikey([
      "node",
      "remove",
      "n2",
      "--force",
      "--connect",
      `127.0.0.1:${n1.respPort}`,
    ]);
    assert.match(err, /n2 still votes on the cluster map/);
  });
});
