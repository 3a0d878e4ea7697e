/** What a node tells of its replicas and of the other members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberInfos, partitionInfos } from "../../../src/node/status.js";
import { LoneReplica } from "./replication/lone-replica.js";
import { N1, N2, N3, report, sourceOf } from "./status-source.js";

test("roles and lags are told as the leader sees them", async () => {
  const source = await sourceOf(await new LoneReplica().start());
  report(source.view, 7);
  const [{ leader, replicas }] = partitionInfos(source);
  assert.equal(leader, N2);
  const byNode = new Map(replicas.map(({ node, role, lag }) => [node, [role, lag]]));
  assert.deepEqual(byNode.get(N1), ["follower", 4]);
  assert.deepEqual(byNode.get(N2), ["leader", 0]);
  assert.deepEqual(byNode.get(N3), ["follower", -1]);
});

test("a member is active while it is heard from, then suspect, then inactive", async () => {
  const replica = await new LoneReplica().start();
  const source = await sourceOf(replica);
  const states = () => memberInfos(source).map(({ state }) => state);
  assert.deepEqual(states(), ["active", "inactive", "inactive"]);
  source.view.onHeard(N2);
  assert.deepEqual(states(), ["active", "active", "inactive"]);
  // As a node that runs: it looks twice a second.
  const listen = async (timeMs: number) => {
    for (let leftMs = timeMs; leftMs > 0; leftMs -= 500) await replica.pass(500).then(states);
  };
  await listen(1_500);
  assert.deepEqual(states(), ["active", "active", "inactive"]);
  await listen(1_000);
  assert.deepEqual(states(), ["active", "suspect", "inactive"]);
  await listen(3_000);
  assert.deepEqual(states(), ["active", "inactive", "inactive"]);
});

test("a node whose connection broke is missed at once, until it is heard again", async () => {
  const source = await sourceOf(await new LoneReplica().start());
  const states = (): string[] => memberInfos(source).map(({ state }) => state);
  report(source.view, 3);
  assert.deepEqual(states(), ["active", "active", "inactive"]);
  source.view.onLost(N2);
  assert.deepEqual(states(), ["active", "suspect", "inactive"]);
  source.view.onHeard(N2);
  assert.deepEqual(states(), ["active", "active", "inactive"]);
});
