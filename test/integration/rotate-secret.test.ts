/** Another secret for a running cluster: clients notice nothing, and a node that was away gets it when it returns. */
import assert from "node:assert/strict";
import { chownSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makeSecret } from "../../src/server/peer-security/cluster-secret.js";
import type { Cluster } from "../support/cluster.js";
import { withCluster } from "../support/cluster.js";
import { runMinikey } from "../support/run-minikey.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

async function statusOf(cluster: Cluster): Promise<{ id: string; changing: number }> {
  const client = await cluster.resp("n1");
  const [, id, , changing] = (await client.call("CLUSTER", "SECRET")) as [string, string, string, number];
  client.close();
  return { id, changing };
}

/** Writes all the time until told to stop; returns how long the longest write took, in milliseconds. */
function keepWriting(cluster: Cluster): () => Promise<number> {
  let isOver = false;
  const run = async (): Promise<number> => {
    const client = await cluster.resp("n1");
    let longestMs = 0;
    for (let i = 0; !isOver; i += 1) {
      const startMs = performance.now();
      assert.equal(await client.call("SET", `key ${i % 100}`, String(i)), "OK");
      longestMs = Math.max(longestMs, performance.now() - startMs);
    }
    return longestMs;
  };
  const written = run();
  return async () => {
    isOver = true;
    return await written;
  };
}

test("a running cluster gets another secret, also its node that was away", async (t) => {
  await withCluster({}, async (cluster) => {
    const [old] = readFileSync(cluster.secretFile, "utf8").split("\n");
    const isProved = async () => (await statusOf(cluster)).id !== null;
    await waitFor("all have the first secret", isProved);
    const before = await statusOf(cluster);
    // Other machines have copies of the file, which nobody changes.
    const copy = join(makeTempDir(t), "secret");
    writeFileSync(copy, old, { mode: 0o600 });

    await cluster.stop("n3");
    const stopWriting = keepWriting(cluster);
    const rotate = [
      ...["secret", "--rotate", "--cluster-secret-file", cluster.secretFile],
      ...["--connect", cluster.addresses.slice(0, 2).join(",")],
    ];
    const rotation = runMinikey(rotate);
    await waitFor("the change has begun", async () => (await statusOf(cluster)).changing === 1);
    assert.equal(readFileSync(cluster.secretFile, "utf8").trim().split("\n").length, 2);
    assert.match((await runMinikey(rotate)).err, /another --rotate is at work/);
    cluster.startNode("n3", ["--cluster-secret-file", copy]);
    const { status, err } = await rotation;
    assert.equal(status, 0, err);
    assert.match(err, /all nodes have the new secret/);
    assert.notEqual((await statusOf(cluster)).id, before.id);
    const longestMs = await stopWriting();
    assert.ok(longestMs < 1_000, `a write took ${longestMs} ms`);

    const [current, ...others] = readFileSync(cluster.secretFile, "utf8").trim().split("\n");
    assert.notEqual(current, old);
    assert.deepEqual(others, []);
    await cluster.waitReady();

    // A start with a wrong file costs nothing of what the node has learnt.
    const wrong = join(makeTempDir(t), "secret");
    writeFileSync(wrong, makeSecret(), { mode: 0o600 });
    await cluster.stop("n1");
    cluster.startNode("n1", ["--cluster-secret-file", wrong]);
    await waitFor("n1 is refused", () =>
      cluster.node("n1").lifeLog.includes("its secret is not this node's"),
    );

    // With the old file each, as no one has copied the new one.
    for (const id of cluster.ids) {
      await cluster.stop(id);
      cluster.startNode(id, ["--cluster-secret-file", copy]);
      await cluster.waitReady();
    }
    // A disk is lost: what is left is the old secret, and that is worth nothing any more.
    await cluster.stop("n2");
    cluster.wipe("n2");
    cluster.startNode("n2", ["--cluster-secret-file", copy]);
    await waitFor("n2 is refused", () =>
      cluster.node("n2").lifeLog.includes("its secret is not this node's"),
    );
    await cluster.stop("n2");
    await cluster.restart("n2");
  });
});

test("root leaves the file to the user who had it", {
  skip: process.getuid?.() !== 0 && "needs root",
}, async (t) => {
  await withCluster({}, async (cluster) => {
    const nobody = 65_534;
    const file = join(makeTempDir(t), "secret");
    writeFileSync(file, readFileSync(cluster.secretFile), { mode: 0o600 });
    chownSync(file, nobody, nobody);
    await waitFor("all have the first secret", async () => (await statusOf(cluster)).id !== null);
    const rotate = ["secret", "--rotate", "--cluster-secret-file", file, "--connect", cluster.addresses[0]];
    const { status, err } = await runMinikey(rotate);
    assert.equal(status, 0, err);
    assert.deepEqual([statSync(file).uid, statSync(file).gid], [nobody, nobody]);
  });
});
