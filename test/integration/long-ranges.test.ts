/** Ranges that are read in steps, on a real node with a real disk (docs/adr/0055). */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../support/cluster.js";

const JOBS = listOf(400, (i) => `${i}`.padEnd(10_000, "j"));
const REPLY_BYTES = "*400\r\n".length + JOBS.length * `$10000\r\n${JOBS[0]}\r\n`.length;

const KEYS = listOf(24, (i) => `key${i}`);

/** Sends the lines, and counts what comes back, up to `wantedBytes`. It begins to read once `before` has resolved. */
async function receive(
  port: number,
  lines: readonly string[],
  wantedBytes: number,
  before?: () => Promise<void>,
) {
  const socket = connect(port, "127.0.0.1");
  socket.write(lines.map((line) => `${line}\r\n`).join(""));
  await before?.();
  let receivedBytes = 0;
  for await (const chunk of socket) {
    receivedBytes += (chunk as Buffer).length;
    if (receivedBytes >= wantedBytes) break;
  }
  return receivedBytes;
}

test("a client that pipelines more ranges than may be unsent gets them all, of any partitions", async () => {
  const lines = listOf(200, (i) => `LRANGE ${KEYS[i % KEYS.length]} 0 -1`);
  const wantedBytes = lines.length * REPLY_BYTES;
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    for (const key of KEYS) await client.call("RPUSH", key, ...JOBS);
    assert.equal(await receive(cluster.node("n1").respPort, lines, wantedBytes), wantedBytes);
  });
});

test("so does one that pipelines large values, and is late to read them", async () => {
  const value = "v".repeat(2_000_000);
  const lines = listOf(300, (i) => `GET ${KEYS[i % KEYS.length]}`);
  const wantedBytes = lines.length * `$${value.length}\r\n${value}\r\n`.length;
  await withCluster({ nodes: 1 }, async (cluster) => {
    const client = await cluster.resp("n1");
    for (const key of KEYS) await client.call("SET", key, value);
    // The node could read a value in each of these turns.
    const manyTurns = async () => {
      for (const _ of lines) await client.call("PING");
    };
    assert.equal(await receive(cluster.node("n1").respPort, lines, wantedBytes, manyTurns), wantedBytes);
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
