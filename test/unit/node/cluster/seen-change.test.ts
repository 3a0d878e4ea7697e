/** When a change of the map is answered. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { withRebalancePace } from "../../../../src/node/cluster/map/rebalance-pace.js";
import { changeAndSee } from "../../../../src/node/cluster/seen-change.js";

const members = [{ id: nodeId("n1"), peerAddress: "" }];
const BEFORE = foundingMap({ members, replicas: 1, partitions: 1, valueBytesMax: 1_024 });

/** The node follows `map` from the moment of the change. */
async function changeWhileFollowing(map: ClusterMap): Promise<void> {
  let nowMs = 0;
  const after = (delayMs: number, run: () => void) => {
    nowMs += delayMs;
    run();
    return () => undefined;
  };
  const editor = { update: async (make: (newest: ClusterMap) => ClusterMap) => void make(BEFORE) };
  const parts = { clock: { after, monotonicMs: () => nowMs }, reconciler: { map, editor } };
  await changeAndSee(parts, (newest) => withRebalancePace(newest, "fast"));
}

test("a change is answered though somebody has undone it before the node could see it", async () => {
  await assert.doesNotReject(changeWhileFollowing({ ...BEFORE, epoch: BEFORE.epoch + 2 }));
});

test("its outcome is unknown to a node that stays with the map before", async () => {
  await assert.rejects(changeWhileFollowing(BEFORE), { code: "OUTCOME_UNKNOWN" });
});
