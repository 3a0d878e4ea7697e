/** `--compression always` in real processes (docs/adr/0017). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { waitFor } from "../support/wait.js";

/** The first is compressed on the event loop, the others in threads. */
const DOCUMENTS = [300, 5_000, 100_000].map((count) =>
  JSON.stringify(listOf(count, (i) => ({ id: i, name: `Person ${i}`, age: i % 97 }))),
);

async function savedBytes(cluster: Cluster, id: string): Promise<number> {
  const metrics = await (await fetch(`${cluster.http(id)}/metrics`)).text();
  return Number(/^minikeydb_compression_saved_bytes_total\S* (\d+)$/m.exec(metrics)?.[1]);
}

test("documents take less than a third in the log, and a node that was away and all that were killed have them", async () => {
  await withCluster({ extraArgs: ["--compression", "always"] }, async (cluster) => {
    const writer = await cluster.resp("n1");
    await waitFor("the nodes know each other's versions", async () => {
      await writer.call("SET", "first", DOCUMENTS[0]);
      return (await savedBytes(cluster, "n1")) > 0;
    });
    await cluster.kill("n3");
    for (const [i, document] of DOCUMENTS.entries()) {
      const before = await savedBytes(cluster, "n1");
      assert.equal(await writer.call("SET", `document${i}`, document), "OK");
      assert((await savedBytes(cluster, "n1")) - before > (2 / 3) * document.length);
    }
    await cluster.killAll();
    for (const id of cluster.ids) cluster.startNode(id);
    await cluster.waitReady();
    for (const id of cluster.ids) {
      const reader = await cluster.resp(id);
      for (const [i, document] of DOCUMENTS.entries())
        assert((await reader.call("GET", `document${i}`)) === document);
    }
  });
});
