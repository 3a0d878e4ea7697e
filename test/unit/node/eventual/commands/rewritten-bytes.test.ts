/** Pipelines of short commands that each write a large value of an eventual keyspace anew. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { listOf } from "../../../../../src/core/lists.js";
import { EventualReplica } from "../../../../../src/node/eventual/replicas/replica.js";
import { ContextOrder, REWRITTEN_BYTES_MAX } from "../../../../../src/node/protocol/context-order.js";
import { ask, pass, until } from "../../scenario.js";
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
    const started = new Set<number>();
    await until(cluster, "all are answered", () => {
      started.add(mock.callCount());
      return lengths.length === COUNT;
    });
    assert.deepEqual([...started], [3, 6, 9, 12]);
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

/** Three replicas, of which two take nothing more. */
async function withSilentPeers(t: TestContext) {
  const { cluster, keyspace } = await eventualCluster(3, { partitions: 1 });
  const [node] = cluster.nodes;
  await pass(cluster, 1_000);
  assert.equal(
    await ask(cluster, node, ["SET", "k", "x".repeat(SIZE_BYTES)], { keyspace, writeLevel: "all" }),
    "OK",
  );
  t.mock.method(EventualReplica.prototype, "take", () => false);
  const context = newContext({ keyspace, writeLevel: "all" });
  const answered: number[] = [];
  const append = (i: number) =>
    cluster.submissions.submit(node, ["ONCE", "s", `${i + 1}`, "APPEND", "k", "a"], context, () =>
      answered.push(i),
    );
  return { cluster, context, answered, append };
}

test("numbered rewrites do not run out of time a few after the other, and are bounded again afterwards", async (t) => {
  const { cluster, context, answered, append } = await withSilentPeers(t);
  listOf(COUNT, append);
  await until(cluster, "all are answered", () => answered.length === COUNT, 2 * cluster.requestTimeoutMs);
  listOf(4, (i) => append(COUNT + i));
  assert.equal(context.order?.hasWaiting, true);
});

test("waiting writes of different levels do not start together", async (t) => {
  const { cluster, context, answered, append } = await withSilentPeers(t);
  listOf(4, append);
  context.writeLevel = "one";
  append(4);
  await until(cluster, "all are answered", () => answered.length === 5);
  assert.deepEqual(answered.slice(3), [3, 4]);
});

test("rewrites count again once those have started that waited behind a failed write", () => {
  const order = new ContextOrder();
  const start = () => order.noteRewritten(REWRITTEN_BYTES_MAX);
  assert(order.tryStart("write"));
  start();
  order.defer({ kind: "write", sizeBytes: 0, start });
  order.stopCountingRewrites();
  order.finish("write");
  assert.equal(order.tryStart("write"), true);
  start();
  assert.equal(order.tryStart("write"), false);
});
