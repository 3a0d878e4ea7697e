/** A connection's pipeline of reads that other replicas answer: few large ones at a time, and many small ones. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { ForwardedCommand } from "../../../../../src/node/eventual/commands/forwarded.js";
import { LevelRead } from "../../../../../src/node/eventual/commands/level-read.js";
import { ReadWindows } from "../../../../../src/node/eventual/commands/read-windows.js";
import { ContextOrder } from "../../../../../src/node/protocol/context-order.js";
import { tooFewAnswered, tooMuchToDo } from "../../../../../src/node/protocol/levels.js";
import { ask, partitionOfKey, pass, until } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

/** Pipelines `GET`s through a node without a replica. Returns how many were under way at each answer. */
async function underWayOf(t: TestContext, gets: number, value: string): Promise<number[]> {
  const { cluster, keyspace } = await eventualCluster(1);
  const [holder] = cluster.newestMap?.keyspaces[1].placement[partitionOfKey("k", 3)] ?? [];
  const outsider = cluster.nodes.find(({ id }) => id !== holder) ?? assert.fail();
  await pass(cluster, 1_000);
  assert.equal(await ask(cluster, outsider, ["SET", "k", value], { keyspace }), "OK");
  const asked = t.mock.method(ForwardedCommand.prototype, "start").mock;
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
  const underWay = await underWayOf(t, 20, "x".repeat(1024 * 1024));
  assert.deepEqual([underWay[0], Math.max(...underWay.slice(4))], [4, 2]);
});

test("of small values twice as many with each round", async (t) => {
  assert.ok(Math.max(...(await underWayOf(t, 500, "x"))) > 200);
});

for (const [name, ...commands] of [
  ["EXISTS", ["EXISTS", "k"]],
  ["EXISTS of several keys", ["EXISTS", "k", "a", "b", "c"]],
  ["QUERY", ["QUERY", "k.a"]],
  ["EXISTS behind a write", ["EXISTS", "k"], ["SET", "{k}other", "1"]],
] as const) {
  test(`${name} at quorum counts with the large record that it fetches`, async (t) => {
    const { cluster, keyspace } = await eventualCluster(3);
    const [node] = cluster.nodes;
    const levels = { keyspace, readLevel: "quorum", writeLevel: "all" } as const;
    await pass(cluster, 1_000);
    const document = JSON.stringify({ a: 1, b: "x".repeat(700_000) });
    assert.equal(await ask(cluster, node, ["JSON.SET", "k", "$", document], levels), "OK");
    const asked = t.mock.method(LevelRead.prototype, "start").mock;
    const context = newContext(levels);
    const [read, write] = commands;
    if (write !== undefined) cluster.submissions.submit(node, write, context, () => undefined);
    const underWay: number[] = [];
    for (let i = 0; i < 16; i += 1) {
      cluster.submissions.submit(node, read, context, (answer) => {
        assert.equal(String(answer), "1");
        underWay.push(asked.callCount() - underWay.length);
      });
    }
    await until(cluster, "all are answered", () => underWay.length === 16);
    assert.equal(Math.max(...underWay.slice(4)), 3);
  });
}

test("all start once one has run out of time, and not when a replica has too much to do", () => {
  const startedAfter = (refusal: ReturnType<typeof tooMuchToDo>): number => {
    const order = new ContextOrder();
    const sink = new ReadWindows().enter(order, { onReply: () => undefined });
    sink.onReply(refusal);
    return Array.from({ length: 100 }).filter(() => order.tryStart("wide-read")).length;
  };
  assert.deepEqual([startedAfter(tooFewAnswered("one", 3, 0)), startedAfter(tooMuchToDo())], [100, 4]);
});
