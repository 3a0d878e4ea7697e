/** Ranges that a pipelined write is about to pass cannot wait. Those that do not fit its turn are read in steps, as of their places. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { Walk } from "../../../../../src/collections/tree.js";
import { listOf } from "../../../../../src/core/lists.js";
import { SteppedReads } from "../../../../../src/node/requests/reads/stepped-reads.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, mostInOneTurn, pass, startedCluster, until } from "../../scenario.js";

const ITEMS_A_MS = 1_000;
const ELEMENTS = listOf(9_000, String);

/** On the first node, time passes with the items that are walked over. */
async function clusterWithList(t: TestContext) {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  assert.equal(await ask(cluster, cluster.nodes[0], ["RPUSH", "list", ...ELEMENTS]), ELEMENTS.length);
  await pass(cluster, 1_000);
  let walked = 0;
  const advance = Reflect.get(Walk.prototype, "advance");
  Walk.prototype.advance = function (this: Walk) {
    walked += 1;
    return advance.call(this);
  };
  t.after(() => Reflect.set(Walk.prototype, "advance", advance));
  const process = cluster.nodes[0].process ?? assert.fail();
  const nowMs = process.clock.monotonicMs.bind(process.clock);
  process.clock.monotonicMs = () => nowMs() + walked / ITEMS_A_MS;
  process.turnGapMs = 1;
  return { cluster, items: { callCount: () => walked } };
}

/** So many ranges on one connection, each before a write to its first element. */
function sendRounds(cluster: SimCluster, rounds: number, length: number): Map<number, unknown> {
  const [context, ranges] = [newContext(), new Map<number, unknown>()];
  const send = (words: readonly string[], onReply: (reply: unknown) => void) =>
    cluster.submissions.submit(cluster.nodes[0], words, context, onReply);
  for (let i = 0; i < rounds; i += 1) {
    send(["LRANGE", "list", "0", `${length - 1}`], (reply) => ranges.set(i, reply));
    send(["LSET", "list", "0", `${i + 1}`], (reply) => assert.equal(reply, "OK"));
  }
  return ranges;
}

for (const [rounds, length] of [
  [100, 2_000],
  [20, 9_000],
]) {
  test(`${rounds} ranges of ${length} elements`, async (t) => {
    const { cluster, items } = await clusterWithList(t);
    const ranges = sendRounds(cluster, rounds, length);
    const [most] = await mostInOneTurn(cluster, [items], () => ranges.size === rounds);
    assert.ok(most > 0 && most <= 25 * ITEMS_A_MS, `${most} items in one turn`);
    for (const [i, range] of ranges) assert.deepEqual(range, [`${i}`, ...ELEMENTS.slice(1, length)]);
  });
}

test("no more of them are in steps than may be in memory together: the others are read at once", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const large = "x".repeat(1_000_000);
  for (let i = 0; i < 9; i += 1) await ask(cluster, cluster.nodes[0], ["RPUSH", "large", large]);
  const begun = t.mock.method(SteppedReads.prototype, "begin").mock;
  for (let round = 0; round < 2; round += 1) {
    begun.resetCalls();
    const lengths: number[] = [];
    const context = newContext();
    for (let i = 0; i < 20; i += 1) {
      const onRange = (range: unknown) => lengths.push((range as unknown[]).length);
      cluster.submissions.submit(cluster.nodes[0], ["LRANGE", "large", "0", "-1"], context, onRange);
    }
    cluster.submissions.submit(cluster.nodes[0], ["SET", "k", "v"], context, (reply) =>
      assert.equal(reply, "OK"),
    );
    await until(cluster, "all are answered", () => lengths.length === 20);
    assert.deepEqual([new Set(lengths), begun.callCount()], [new Set([9]), 15]);
  }
});

test("they take no permits from others, whose long ranges show what there was when they came", async (t) => {
  const { cluster } = await clusterWithList(t);
  const [node, other] = cluster.nodes;
  const ranges = sendRounds(cluster, 20, 9_000);
  await until(cluster, "the first is answered", () => ranges.size > 0);
  const range = ask(cluster, node, ["LRANGE", "list", "0", "-1"], { readLevel: "stale" });
  cluster.submissions.submit(other, ["RPOP", "list"], newContext(), (reply) => assert.equal(reply, "8999"));
  assert.equal(((await range) as unknown[]).length, ELEMENTS.length);
});
