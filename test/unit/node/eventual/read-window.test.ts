/** A connection's pipeline of reads that other replicas answer: few large ones at a time, and many small ones. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { ForwardedCommand } from "../../../../src/node/eventual/forwarded.js";
import { ask, partitionOfKey, pass, until } from "../scenario.js";
import { eventualCluster } from "./eventual-cluster.js";

/** Pipelines `GET`s through a node without a replica. Returns how many were under way at each answer. */
async function underWayOf(t: TestContext, gets: number, value: string): Promise<number[]> {
  const { cluster, keyspace } = await eventualCluster(1);
  const [holder] = cluster.newestMap?.keyspaces[1].placement[partitionOfKey("k", 3)] ?? [];
  const outsider = cluster.nodes.find(({ id }) => id !== holder) ?? assert.fail();
  await pass(cluster, 1_000);
  assert.equal(await ask(cluster, outsider, ["SET", "k", value], { keyspace }), "OK");
  const asked = t.mock.method(ForwardedCommand.prototype, "ask").mock;
  const context = newContext({ keyspace });
  const underWay: number[] = [];
  for (let i = 0; i < gets; i += 1) {
    cluster.submissions.submit(outsider, ["GET", "k"], context, (answer) => {
      assert.ok(answer === value, "it is the value");
      underWay.push(asked.callCount() - underWay.length);
    });
  }
  cluster.submissions.submit(outsider, ["SET", "k", "later"], context, () => underWay.push(0));
  await until(cluster, "all are answered", () => underWay.length === gets + 1);
  return underWay;
}

test("of large values two megabytes are under way, once their size is known", async (t) => {
  const underWay = await underWayOf(t, 30, "x".repeat(512 * 1024));
  assert.deepEqual([underWay[0], Math.max(...underWay.slice(8))], [8, 4]);
});

test("of small values twice as many with each round", async (t) => {
  assert.ok(Math.max(...(await underWayOf(t, 500, "x"))) > 200);
});
