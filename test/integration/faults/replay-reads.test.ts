import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../../src/core/lists.js";
import { withCluster } from "../../support/cluster.js";
import { PATIENCE_MS, waitFor } from "../../support/wait.js";

/** They take a replica many turns to apply. */
const ADDITIONS = listOf(100, (i) => ["ZADD", "board", ...listOf(500, (j) => [`${j}`, `${i} ${j}`]).flat()]);

test("after kill -9, stale reads do not go back to the last checkpoint", async () => {
  await withCluster({ partitions: 1 }, async (cluster) => {
    const writer = await cluster.resp("n2", { replyTimeoutMs: PATIENCE_MS });
    await writer.pipeline([
      ["SET", "session", "open"],
      ...ADDITIONS,
      ["DEL", "session"],
      ["SET", "last", "there"],
    ]);
    // The log learns that an entry is committed with the next one.
    await writer.call("CONSISTENCY", "WRITE", "all");
    for (const value of ["1", "2"]) assert.equal(await writer.call("SET", "later", value), "OK");
    await cluster.kill("n2");

    cluster.startNode("n2");
    const reader = await waitFor("n2 takes clients", () => cluster.resp("n2"), { everyMs: 5 });
    await reader.call("CONSISTENCY", "READ", "stale");
    const reads = [
      ["GET", "session"],
      ["MGET", "session", "last"],
    ];
    const answers = await waitFor("n2 answers", async () => {
      const replies = await reader.pipeline(reads);
      return replies.some((reply) => reply instanceof Error) ? undefined : replies;
    });
    assert.deepEqual(answers, [null, [null, "there"]]);
  });
});
