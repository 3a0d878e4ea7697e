/** Who votes about the cluster map. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberNumberOf, nodeId, type ReplicaId, replicaOf } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { metadataMembers, metadataMembersIn } from "../../../../../src/node/cluster/map/wanted-members.js";
import { LogVersions, MOVES } from "../../../../../src/node/replication/log-versions.js";

interface Scene {
  /** A letter for each member. */
  readonly zones?: string;
  readonly draining?: readonly number[];
  readonly gone?: readonly number[];
  readonly votersNow?: readonly number[];
}

function mapOf(count: number): ClusterMap {
  const members = Array.from({ length: count }, (_, i) => ({ id: nodeId(`n${i + 1}`), peerAddress: "" }));
  return foundingMap({ members, replicas: 3, partitions: 1, valueBytesMax: 1024 });
}

/** The numbers of those that are to vote. */
function votersOf(count: number, { draining = [], gone = [], votersNow = [], zones }: Scene = {}): number[] {
  const founding = mapOf(count);
  const zoneOf = (number: number) => (zones === undefined ? {} : { zone: zones[number - 1] });
  const map: ClusterMap = {
    ...founding,
    members: founding.members.map((member) =>
      Object.assign(
        { ...member, ...zoneOf(member.number) },
        draining.includes(member.number) ? { isDraining: true as const } : {},
      ),
    ),
  };
  const isGone = (node: string) => gone.includes(Number(node.slice(1)));
  const current: ReplicaId[] = votersNow.map((number) => replicaOf(number, 1));
  const { voters, learners } = metadataMembers(map, current, { isGone, isActive: (node) => !isGone(node) });
  assert.equal(new Set([...voters, ...learners]).size, count, "there is a replica on every member");
  return voters.map(memberNumberOf);
}

test("up to three members all vote, and an odd number of more, at most five", () => {
  const counts = [1, 2, 3, 4, 5, 6, 9].map((count) => votersOf(count).length);
  assert.deepEqual(counts, [1, 2, 3, 3, 5, 5, 5]);
});

test("who votes goes on as long as it can, and is replaced when it drains or is gone", () => {
  assert.deepEqual(votersOf(7, { votersNow: [3, 4, 5, 6, 7] }), [3, 4, 5, 6, 7]);
  assert.deepEqual(votersOf(7, { votersNow: [3, 4, 5, 6, 7], draining: [4], gone: [6] }), [1, 2, 3, 5, 7]);
  assert.deepEqual(votersOf(4, { votersNow: [1, 2, 3], gone: [3] }), [1, 2, 4]);
  assert.deepEqual(votersOf(3, { votersNow: [1, 2, 3], gone: [3] }), [1, 2, 3], "nobody can take its place");
  assert.deepEqual(votersOf(2, { draining: [1, 2] }), [1, 2], "somebody has to");
});

test("no zone has a majority of the votes when others could have them", () => {
  const spread = votersOf(9, { zones: "aaabbbccc" });
  assert.deepEqual(spread, [1, 2, 4, 5, 7]);
  assert.deepEqual(votersOf(9, { zones: "aaabbbccc", votersNow: spread }), spread);
  assert.deepEqual(votersOf(9, { zones: "aaabbbccc", votersNow: [1, 2, 3, 4, 5] }), [1, 2, 4, 5, 7]);
  assert.deepEqual(votersOf(4, { zones: "aaab", gone: [4] }), [1, 2, 3], "one that is gone is worse");
  assert.deepEqual(
    votersOf(5, { zones: "aaabc" }),
    [1, 4, 5],
    "three votes that are apart are better than five",
  );
  assert.deepEqual(votersOf(5, { zones: "aaabb" }), [1, 2, 3, 4, 5], "of two zones one has a majority");
});

test("nobody gets or loses a vote before it is known what all nodes run", () => {
  const map = mapOf(5);
  const up = new Set(["n2", "n3"]);
  let nowMs = 0;
  const versions = new LogVersions({
    self: nodeId("n1"),
    clock: { monotonicMs: () => nowMs },
    transport: { isUp: (node) => up.has(node) },
    map: () => ({ ...map, epoch: 1 }),
    founders: () => 4,
  });
  const states = { isGone: () => false, isActive: () => true };
  const four = { ...map, members: map.members.slice(0, 4) };
  const voters = (...now: number[]) => {
    const current = now.map((number) => replicaOf(number, 1));
    const wanted = metadataMembersIn(versions, four, current, states);
    assert.equal(wanted.voters.length + wanted.learners.length, 4);
    return wanted.voters.map(memberNumberOf);
  };
  for (const node of up) versions.onTold(nodeId(node), MOVES);
  assert.deepEqual(voters(1, 2), [1, 2], "those that are away may be on their way");
  nowMs = 10_000;
  assert.deepEqual(voters(1, 2), [1, 2, 3]);
  up.add("n5");
  assert.deepEqual(voters(1, 2), [1, 2], "one has just joined");
  versions.onTold(nodeId("n5"), 1);
  assert.deepEqual(voters(1, 2), [1, 2, 3, 4], "nodes of the first release vote");
  versions.onTold(nodeId("n5"), MOVES);
  assert.deepEqual(voters(1, 2), [1, 2, 3]);
});
