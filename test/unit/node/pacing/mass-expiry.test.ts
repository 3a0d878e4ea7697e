import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { EventualState } from "../../../../src/node/eventual/replicas/state.js";
import { StoreView } from "../../../../src/node/partition/store-view.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { mostInOneTurn, until } from "../scenario.js";

/** A node whose keys are all due in a second. `callCount`: how many it has found so. */
async function startWithDueKeys(t: TestContext, kind: string) {
  const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1, storage: "model" });
  const [sim] = cluster.nodes;
  const dueKeys = t.mock.method(StoreView.prototype, "dueKeys").mock;
  const expire = t.mock.method(EventualState.prototype, "expire").mock;
  const callCount = () =>
    dueKeys.calls.reduce((sum, { result = [] }) => sum + result.length, 0) +
    expire.calls.reduce((sum, { result }) => sum + (result?.count ?? 0), 0);
  // A key takes 20 µs.
  const { clock } = sim.process!;
  const monotonicMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => monotonicMs() + callCount() / 50;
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
  ["strong", 494],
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
