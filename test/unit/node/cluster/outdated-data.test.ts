/** What proves that a node's data is an older copy, and what does not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MapDisk } from "../../../../sim/disk/map-disk.js";
import { groupOf, keyspaceId, logIndex, nodeId, partitionId } from "../../../../src/core/ids.js";
import type { Identity } from "../../../../src/node/cluster/identity.js";
import { isMarkedOutdated, OutdatedData } from "../../../../src/node/cluster/outdated-data.js";
import { silentLogger } from "../../../../src/platform/logger.js";
import { waitFor } from "../../../support/wait.js";

const IDENTITY: Identity = {
  nodeId: nodeId("n2"),
  clusterId: "a1b2c3",
  memberNumber: 2,
  incarnation: 0,
  disk: "k3j4",
  stage: "formed",
};

test("only three heartbeats in a row that commit beyond one group's log end the node, and mark its disk", async (t) => {
  const disk = new MapDisk();
  const onFatal = t.mock.fn();
  const outdated = new OutdatedData({ disk, logger: silentLogger, identity: () => IDENTITY, onFatal });
  const hear = (partition: number, ...commits: number[]): void => {
    const group = groupOf(keyspaceId(0), partitionId(partition));
    for (const commit of commits) outdated.onHeartbeat(nodeId("n1"), group, logIndex(commit), logIndex(10));
  };
  hear(0, 11, 11, 10, 11, 11);
  hear(1, 11, 11);
  assert.equal(outdated.isProven, false);
  hear(0, 11, 11);
  assert.equal(outdated.isProven, true);
  await waitFor("the node ends", () => onFatal.mock.callCount() > 0);
  assert.equal(onFatal.mock.callCount(), 1);
  assert.equal(await isMarkedOutdated(disk, IDENTITY), true);
  assert.equal(await isMarkedOutdated(disk, { ...IDENTITY, disk: "rebuilt" }), false);
});
