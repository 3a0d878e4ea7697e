/** The engine on disk replaces small values in place, and reads answer with them where they lie. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../support/cluster.js";
import { startNode } from "../support/library.js";
import { makeTempDir } from "../support/temp-dir.js";

const VALUES = listOf(500, (i) => `${i}`.padEnd(20, "v"));
const keyOf = (i: number): string => `key ${i % 20}`;

test("a reply that waits for those of other partitions shows no later write", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    const commands = VALUES.flatMap((value, i) => [
      ["SET", keyOf(i), value],
      ["GET", keyOf(i)],
    ]);
    assert.deepEqual(
      await client.pipeline(commands),
      VALUES.flatMap((value) => ["OK", value]),
    );
  });
});

test("nor does one to an embedded program, which gets short and long values as the same text", async (t) => {
  const node = await startNode({ dataDir: makeTempDir(t) });
  try {
    const db = node.client();
    const values = [...VALUES, "€".repeat(100), "€".repeat(30_000), Buffer.from([0x61, 0xff])];
    const calls = values.flatMap((value, i) => [db.put(keyOf(i), value), db.get(keyOf(i))]);
    assert.deepEqual(
      await Promise.all(calls),
      values.flatMap((value) => [true, value.toString()]),
    );
  } finally {
    await node.stop();
  }
});
