import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { listOf } from "../../../../src/core/lists.js";
import { EventualState } from "../../../../src/node/eventual/replicas/state.js";
import { ExpiryPasses } from "../../../../src/node/partition/expiry-passes.js";
import { StoreView } from "../../../../src/node/partition/store-view.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { mostInOneTurn, until } from "../scenario.js";

/** A pass over partitions with so many due keys each. A thousand take 10 ms. */
function startPass(due: readonly number[], lookMs = 0) {
  let nowMs = 0;
  let visited = 0;
  const timers = new Set<() => void>();
  const after = (_: number, run: () => void) => {
    timers.add(run);
    return () => timers.delete(run);
  };
  const passes = new ExpiryPasses<number>({ after, monotonicMs: () => nowMs }, (count) => {
    visited += 1;
    nowMs += lookMs + count / 100;
    return count;
  });
  passes.begin(due.values());
  /** How many it has been through after the next turn. */
  const turn = (othersMs: number): number => {
    nowMs += othersMs;
    for (const run of Array.from(timers)) if (timers.delete(run)) run();
    return visited;
  };
  return { passes, turn, atOnce: visited };
}

test("partitions with few due keys share a turn", () => {
  assert.equal(startPass(listOf(100, () => 4)).atOnce, 100);
});

test("those that are slow to look at do not, though nothing is due", () => {
  const { turn, atOnce } = startPass(
    listOf(12, () => 0),
    30,
  );
  assert.deepEqual([atOnce, turn(1)], [1, 2]);
});

test("one with many has a turn, and several do when clients have taken long", () => {
  const { turn, atOnce } = startPass(listOf(12, () => 1_000));
  assert.deepEqual([atOnce, turn(1), turn(15), turn(100), turn(1)], [1, 2, 3, 8, 9]);
});

test("no second pass begins beside the first", () => {
  const { passes, turn } = startPass(listOf(12, () => 1_000));
  passes.begin([1_000].values());
  assert.equal(turn(0), 2);
});

/** A node whose keys are all due in a second. `callCount`: how many it has found so. */
async function startWithDueKeys(t: TestContext, kind: string) {
  const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1, storage: "model" });
  const [sim] = cluster.nodes;
  const dueKeys = t.mock.method(StoreView.prototype, "dueKeys").mock;
  const expire = t.mock.method(EventualState.prototype, "expire").mock;
  const callCount = () =>
    dueKeys.calls.reduce((sum, { result = [] }) => sum + result.length, 0) +
    expire.calls.reduce((sum, { result = 0 }) => sum + result, 0);
  // An eventual key takes 20 µs.
  const { clock } = sim.process!;
  const monotonicMs = clock.monotonicMs.bind(clock);
  if (kind === "eventual") clock.monotonicMs = () => monotonicMs() + callCount() / 50;
  const context = newContext(kind === "strong" ? {} : { keyspace });
  const dueMs = `${Math.ceil(sim.node?.nowMs() ?? 0) + 1_000}`;
  for (let i = 0; i < 3_600; i += 1) {
    cluster.submissions.submit(sim, ["SET", `key${i}`, "v", "PXAT", dueMs], context, (reply) => {
      assert.equal(reply, "OK");
    });
  }
  return { cluster, callCount };
}

for (const [kind, most] of [
  ["strong", 1_000],
  ["eventual", 272],
] as const) {
  test(`keys of three ${kind} partitions that are due together go ${most} a turn`, async (t) => {
    const { cluster, callCount } = await startWithDueKeys(t, kind);
    assert.deepEqual(await mostInOneTurn(cluster, [{ callCount }], () => callCount() === 3_600), [most]);
  });
}

test("a node that stops in the middle of a pass changes no more eventual keys", async (t) => {
  const { cluster, callCount } = await startWithDueKeys(t, "eventual");
  await until(cluster, "a pass has begun", () => callCount() > 0);
  const onStopped = t.mock.fn();
  cluster.stop(cluster.nodes[0], onStopped);
  await until(cluster, "it has stopped", () => onStopped.mock.callCount() > 0);
  assert(callCount() < 3_000, `${callCount()} keys went`);
});
