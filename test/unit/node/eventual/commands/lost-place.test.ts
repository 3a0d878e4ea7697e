/** Commands that came while this node had a replica, and whose turn comes when it has gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { EventualCoordinator } from "../../../../../src/node/eventual/commands/coordinator.js";
import { PartitionCommands } from "../../../../../src/node/eventual/commands/partition-commands.js";
import { RetryQueue } from "../../../../../src/node/eventual/commands/retry-queue.js";
import { keysApart, pass, until } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

test("reads that have lost their places are passed on together, and a write waits for their answers", async (t) => {
  const { cluster, keyspace } = await eventualCluster(1, { storage: "model", distanceMs: 5 });
  await pass(cluster, 1_000);
  t.mock.method(EventualCoordinator.prototype, "isDirect", () => true);
  const forwarded = t.mock.method(PartitionCommands.prototype, "forward").mock;
  const [key] = keysApart(3, 1);
  const passedOnByAnswer: string[] = [];
  let before: string | null = null;
  for (const sim of cluster.nodes) {
    forwarded.resetCalls();
    const context = newContext({ keyspace });
    const counts: number[] = [];
    const replies: unknown[] = [];
    for (const command of [`GET ${key}`, `GET ${key}`, `SET ${key} ${sim.id}`]) {
      cluster.submissions.submit(sim, command.split(" "), context, (reply) => {
        replies.push(reply);
        counts.push(forwarded.callCount());
      });
    }
    await until(cluster, "all are answered", () => counts.length === 3);
    assert.deepEqual(replies, [before, before, "OK"]);
    before = sim.id;
    passedOnByAnswer.push(counts.join());
  }
  assert.deepEqual(passedOnByAnswer.sort(), ["0,0,0", "2,2,3", "2,2,3"]);
});

test("a write waits for a read that waits behind retries, after which the replica may have gone", async (t) => {
  const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1, storage: "model" });
  await pass(cluster, 1_000);
  t.mock.method(EventualCoordinator.prototype, "isDirect", () => true);
  const retries = t.mock.method(RetryQueue.prototype, "isWaiting", () => true).mock;
  const starts = t.mock.method(EventualCoordinator.prototype, "start").mock;
  const context = newContext({ keyspace });
  const replies: unknown[] = [];
  for (const command of ["GET key", "SET key later"])
    cluster.submissions.submit(cluster.nodes[0], command.split(" "), context, (reply) => replies.push(reply));
  await pass(cluster, 100);
  assert.equal(starts.callCount(), 1);
  retries.restore();
  await until(cluster, "both are answered", () => replies.length === 2);
  assert.deepEqual(replies, [null, "OK"]);
});
