/** Where `minikey load` and `export` send their requests, when the cluster is not as it seemed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoints } from "../../src/cli/endpoints.js";
import { KeyspaceReader } from "../../src/cli/export/keyspace-reader.js";
import { withCluster } from "../support/cluster.js";
import { runMinikey } from "../support/run-minikey.js";

const records = (count: number): string =>
  Array.from({ length: count }, (_, i) => `k${i % 4_000}:${i}\n`).join("");

test("a node that tells the address of another database gets its records all the same", async () => {
  await withCluster({ nodes: 1, partitions: 2 }, async (local) => {
    const extraArgs = ["--resp-advertise", local.addresses[0]];
    await withCluster({ nodes: 1, partitions: 2, extraArgs }, async (remote) => {
      const { status } = await runMinikey(["load", "-", "--connect", remote.addresses[0]], records(10));
      assert.equal(status, 0);
      const sizes = await Promise.all(
        [remote, local].map(async (one) => await (await one.resp("n1")).call("DBSIZE")),
      );
      assert.deepEqual(sizes, [10, 0]);
    });
  });
});

test("records go in batches when the keyspace has more partitions than at the start, and the last of a key wins", async () => {
  await withCluster({ nodes: 1, partitions: 4 }, async (cluster) => {
    // Its first write makes the keyspace: until then it counts as one partition.
    const args = ["load", "-", "--keyspace", "5", "--connect", cluster.addresses[0]];
    const { status, out } = await runMinikey(args, records(8_000));
    assert.deepEqual([status, out.split(" in ")[0]], [0, "loaded 8,000 records (4,000 replaced, 0 failed)"]);
    const client = await cluster.resp("n1");
    const commands = /total_commands_processed:(\d+)/.exec(String(await client.call("INFO", "stats")))?.[1];
    assert(Number(commands) < 400, `${commands} commands`);
    await client.call("SELECT", "5");
    assert.deepEqual(await client.call("MGET", "k0", "k3999"), ["4000", "7999"]);
  });
});

test("an export goes on without the one node that was named", async () => {
  await withCluster({ partitions: 6 }, async (cluster) => {
    const [named] = cluster.addresses;
    await runMinikey(["load", "-", "--connect", named], records(100));
    const reader = await KeyspaceReader.open(
      { endpoints: new Endpoints([named]), timeoutMs: 20_000 },
      undefined,
    );
    try {
      await cluster.kill("n1");
      assert.equal(await reader.count(), 100);
    } finally {
      await reader.close();
    }
  });
});
