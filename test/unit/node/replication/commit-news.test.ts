/** When followers hear that entries are committed, if no later entry tells them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { META_GROUP } from "../../../../src/core/ids.js";
import { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { WAITS_MS_MAX } from "../../../../src/ports/transport.js";
import { ask, neverByChance, pass, startedCluster, until } from "../scenario.js";

/** From the leader's applying of a write to the first follower's. */
async function lagMsAfterWrite(t: TestContext, valueBytes: number): Promise<number> {
  neverByChance(t);
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 1_000);
  const applied: { readonly isLeader: boolean; readonly atMs: number }[] = [];
  const original = Object.getOwnPropertyDescriptors(GroupReplica.prototype).applyUntil.value;
  t.mock.method(GroupReplica.prototype, "applyUntil", function (this: GroupReplica, endMs: number) {
    if (this.id !== META_GROUP) applied.push({ isLeader: this.isLeader, atMs: cluster.world.nowMs });
    original?.call(this, endMs);
  });
  const leader = cluster.nodes.find(({ id, node }) => node?.status().partitions[0].leader === id);
  assert(leader !== undefined);
  await ask(cluster, leader, ["SET", "key", "x".repeat(valueBytes)]);
  await until(cluster, "a follower applies it", () => applied.length > 1);
  assert.deepEqual([applied[0].isLeader, applied[1].isLeader], [true, false]);
  return applied[1].atMs - applied[0].atMs;
}

test("news of a small commit waits for another message", async (t) => {
  const lagMs = await lagMsAfterWrite(t, 100);
  assert(lagMs >= WAITS_MS_MAX, `${lagMs} ms`);
});

test("followers hear of a large commit at once, and apply it while the leader does", async (t) => {
  const lagMs = await lagMsAfterWrite(t, 10_000);
  assert(lagMs < WAITS_MS_MAX / 2, `${lagMs} ms`);
});
