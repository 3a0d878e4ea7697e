/** A transaction in one partition is one entry of its log, also when the node that was asked only follows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import { replies } from "../../connections.js";
import { pass, startedCluster } from "../../scenario.js";

const COUNT = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "count"];

test("as a rule its node needs no ReadIndex to know that its replica has the commit", async (t) => {
  await loadLua();
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 3_000);
  const leader = cluster.nodes[0].node?.status().partitions[0].leader;
  const follower = cluster.nodes.find(({ id }) => id !== leader) ?? assert.fail();
  const { mock } = t.mock.method(GroupReplica.prototype, "awaitReadable");
  for (let count = 1; count <= 20; count += 1)
    assert.deepEqual(await replies(cluster, follower, [COUNT]), [count]);
  assert(mock.callCount() <= 2, `${mock.callCount()} of 20 asked`);
});
