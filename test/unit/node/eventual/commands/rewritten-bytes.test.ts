/** Pipelines of short commands that each write a large value of an eventual keyspace anew. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { listOf } from "../../../../../src/core/lists.js";
import { EventualReplica } from "../../../../../src/node/eventual/replicas/replica.js";
import { ContextOrder, REWRITTEN_BYTES_MAX } from "../../../../../src/node/protocol/context-order.js";
import { ask, mostInOneTurn } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

const COUNT = 12;
const SIZE_BYTES = 750_000;

const PIPELINES = [
  { name: "APPENDs", writeLevel: "one", isNumbered: false },
  { name: "numbered APPENDs", writeLevel: "one", isNumbered: true },
  { name: "APPENDs at level all", writeLevel: "all", isNumbered: false },
] as const;

for (const { name, writeLevel, isNumbered } of PIPELINES) {
  test(`${name} are carried out in order, about 2 MiB at a time`, async (t) => {
    const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1, partitions: 1 });
    const [node] = cluster.nodes;
    assert.equal(await ask(cluster, node, ["SET", "k", "x".repeat(SIZE_BYTES)], { keyspace }), "OK");
    const { mock } = t.mock.method(EventualReplica.prototype, "write");
    const context = newContext({ keyspace, writeLevel });
    const lengths: unknown[] = [];
    for (let i = 1; i <= COUNT; i += 1) {
      const words = [...(isNumbered ? ["ONCE", "s", `${i}`] : []), "APPEND", "k", "a"];
      cluster.submissions.submit(node, words, context, (reply) => lengths.push([i, reply]));
    }
    assert.equal(mock.callCount(), 3);
    assert.deepEqual(await mostInOneTurn(cluster, [mock], () => lengths.length === COUNT), [3]);
    assert.deepEqual(
      lengths,
      listOf(COUNT, (i) => [i + 1, SIZE_BYTES + i + 1]),
    );
  });
}

test("what waits behind rewrites also waits for an earlier write that was passed on", () => {
  const order = new ContextOrder();
  assert(order.tryStart("wide-write") && order.tryStart("write"));
  order.noteRewritten(REWRITTEN_BYTES_MAX);
  order.finish("write");
  assert.equal(order.tryStart("write"), false);
  order.finish("wide-write");
  assert.equal(order.tryStart("write"), true);
});
