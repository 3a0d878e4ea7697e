/** Whether a member lets a node in that comes with the name of another member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId } from "../../../../../src/core/ids.js";
import { Admission, type AdmissionParts } from "../../../../../src/node/cluster/formation/admission.js";
import { type ClusterMap, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { withoutMember } from "../../../../../src/node/cluster/map/members.js";
import type { Greeting } from "../../../../../src/ports/transport.js";

const [N1, N2] = ["n1", "n2"].map(nodeId);
const MEMBERS = [N1, N2].map((id) => ({ id, peerAddress: `${id}:1` }));
const MAP = foundingMap({ members: MEMBERS, replicas: 2, partitions: 1, valueBytesMax: 1 });
const FROM: Greeting = { nodeId: N2, incarnation: 0, clusterId: "", stage: "fresh", address: "n2:9" };

function silently(): void {
  // Nobody reads it.
}

/** The member n1, which has not heard n2: what it answers to an empty disk of that name, and the changes that it makes. */
function memberWith(map: ClusterMap, monotonicMs: () => number, voters?: readonly NodeId[], reconciler = {}) {
  const changes: unknown[] = [];
  const parts: AdmissionParts = {
    clock: { monotonicMs },
    logger: { debug: silently, info: silently, warn: silently, error: silently },
    transport: {
      ask: async (address) => {
        const text = JSON.stringify({ answer: "disk", disk: "new" });
        return await Promise.resolve([{ isReached: true, address, from: FROM, text }]);
      },
    },
    view: { stateOf: () => "inactive", led: () => voters && { voters } } as unknown as AdmissionParts["view"],
    peers: { isOwn: () => false },
    versions: { olderThan: () => [] },
    reconciler: {
      map,
      replicaOn: (node: NodeId) => node,
      editor: { update: async () => await Promise.reject(new Error("it enters under its name")) },
      change: async (change: unknown) => {
        changes.push(change);
        return await Promise.resolve([2, 2]);
      },
      ...reconciler,
    } as unknown as AdmissionParts["reconciler"],
    identity: () => ({
      nodeId: N1,
      clusterId: "C",
      memberNumber: 1,
      incarnation: 1,
      disk: "first",
      stage: "formed",
    }),
  };
  const admission = new Admission(parts);
  const ask = async () =>
    await admission.onQuestion(FROM, JSON.stringify({ ask: "join", id: N2, disk: "new", address: "n2:9" }));
  return { ask, changes };
}

test("a member is not taken to be gone by a node that has just been started", async () => {
  let nowMs = 0;
  const { ask, changes } = memberWith(MAP, () => nowMs);
  assert.match(await ask(), /"refused".*it has just been started.*"isFinal":false/);
  assert.deepEqual(changes, []);
  nowMs = 6_000;
  assert.match(await ask(), /"joined".*"incarnation":2/);
  assert.equal(changes.length, 1);
});

test("the only copy of a partition is not given up for an empty disk with its member's name", async () => {
  let nowMs = 0;
  const single = foundingMap({ members: MEMBERS, replicas: 1, partitions: 4, valueBytesMax: 1 });
  // In the second map n1 is to have a copy, too, and does not vote yet.
  const members = [memberWith(single, () => nowMs), memberWith(MAP, () => nowMs, [N2])];
  nowMs = 6_000;
  for (const { ask, changes } of members) {
    assert.match(await ask(), /"refused".*n2 has the only copy of partition \d of 'default'.*node recover/);
    assert.deepEqual(changes, []);
  }
});

/** The same member, when it follows `followed` while the cluster has `newest()`, which takes no disk in the place of another. */
function laggingMember(followed: ClusterMap, newest: () => ClusterMap) {
  let nowMs = 0;
  const { ask } = memberWith(followed, () => nowMs, undefined, {
    editor: {
      update: async (make: (map: ClusterMap) => ClusterMap) => await Promise.resolve(make(newest())),
    },
    change: async () => await Promise.resolve(null),
  });
  nowMs = 6_000;
  return ask;
}

const WITHOUT_N2 = withoutMember(MAP, N2, {
  isForced: true,
  isActive: () => true,
  isFilled: () => true,
  votersOf: () => [N1],
});

test("a member that has entered a moment ago, and lost its disk, is not refused for good by a node that lags behind", async () => {
  const ask = laggingMember(WITHOUT_N2, () => MAP);
  assert.match(await ask(), /"refused".*n2 has entered a moment ago.*"isFinal":false/);
});

test("a member that was removed a moment ago is not refused for good by a node that lags behind", async () => {
  let newest = MAP;
  const ask = laggingMember(MAP, () => newest);
  assert.match(await ask(), /"refused".*to another disk.*"isFinal":true/);
  newest = WITHOUT_N2;
  assert.match(await ask(), /"refused".*n2 has just been removed.*"isFinal":false/);
});
