/** When a leader hands its group to the node that is to lead it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId, replicaId } from "../../../../src/core/ids.js";
import type { Groups } from "../../../../src/node/replication/groups.js";
import { balanceLeadership } from "../../../../src/node/replication/leadership.js";

const NODES = ["n1", "n2", "n3"].map(nodeId);

/** Whether n1 hands over to n2, where the clients are, while the third replica is like that. */
function handsOver(third: { readonly state: string; readonly recentlyActive: boolean }): boolean {
  let isHandedOver = false;
  const core = {
    configuration: { voters: [1, 2, 3] },
    lastIndex: 1_000,
    matchOf: () => 1_000,
    status: () => ({ progress: [{ state: "replicate", recentlyActive: true }, third] }),
    transferLeadership: () => {
      isHandedOver = true;
    },
  };
  balanceLeadership({
    self: NODES[0],
    groups: { get: () => ({ core, isLeader: true }), wake: () => undefined } as unknown as Groups,
    keyspace: { id: keyspaceId(0), placement: [NODES] },
    available: new Set(NODES),
    home: NODES[1],
    hasEarlierNodes: false,
    leaderOf: () => NODES[0],
    replicaOn: (node) => replicaId(NODES.indexOf(node) + 1),
  });
  return isHandedOver;
}

test("a leader keeps its group until the snapshot that it sends has arrived", () => {
  assert(!handsOver({ state: "snapshot", recentlyActive: true }));
  assert(handsOver({ state: "replicate", recentlyActive: true }));
});

test("a replica that needs a snapshot and is away holds no hand-over up", () => {
  assert(handsOver({ state: "snapshot", recentlyActive: false }));
});
