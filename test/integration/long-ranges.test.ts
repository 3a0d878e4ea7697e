/** Ranges that are read in steps, on a real node with a real disk (docs/adr/0055). */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../support/cluster.js";

const JOBS = listOf(400, (i) => `${i}`.padEnd(10_000, "j"));
const REPLY_BYTES = "*400\r\n".length + JOBS.length * `$10000\r\n${JOBS[0]}\r\n`.length;

test("a client that pipelines more ranges than may be unsent gets them all", async () => {
  const count = 200;
  await withCluster({ nodes: 1 }, async (cluster) => {
    await (await cluster.resp("n1")).call("RPUSH", "jobs", ...JOBS);
    const socket = connect(cluster.node("n1").respPort, "127.0.0.1");
    socket.write("LRANGE jobs 0 -1\r\n".repeat(count));
    let receivedBytes = 0;
    for await (const chunk of socket) {
      receivedBytes += (chunk as Buffer).length;
      if (receivedBytes >= count * REPLY_BYTES) break;
    }
    assert.equal(receivedBytes, count * REPLY_BYTES);
  });
});

test("a range shows none of the writes that are pipelined behind it", async () => {
  const elements = listOf(50_000, (i) => `element ${i}`);
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    for (const write of ["DEL list", "LTRIM list 5 9", "LSET list 49000 other"]) {
      await client.call("DEL", "list");
      await client.call("RPUSH", "list", ...elements);
      const lines = ["RPUSH list last", "LRANGE list 0 -1", "RPUSH list later", write];
      const [, range] = await client.pipeline(lines.map((line) => line.split(" ")));
      assert.deepEqual(range, [...elements, "last"]);
    }
  });
});
