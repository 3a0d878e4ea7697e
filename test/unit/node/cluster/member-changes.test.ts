/** Removing a member takes a while: what others do to the cluster map meanwhile stays. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { type NodeId, nodeId } from "../../../../src/core/ids.js";
import { type ClusterMap, foundingMap, memberReplica } from "../../../../src/node/cluster/map/cluster-map.js";
import { FilledReplicas } from "../../../../src/node/cluster/map/filled-replicas.js";
import { withMember, withoutMember } from "../../../../src/node/cluster/map/members.js";
import { MemberChanges, type MemberChangesParts } from "../../../../src/node/cluster/member-changes.js";

const [N1, N2, N3] = ["n1", "n2", "n3"].map(nodeId);
const RULES = { isForced: true, isActive: () => true, isFilled: () => true, votersOf: () => [N1, N2] };

const join = (map: ClusterMap, id: NodeId, disk: string): ClusterMap =>
  withMember(map, { id, disk, peerAddress: `${id}:1` });

function clusterOfThree() {
  const members = [N1, N2].map((id) => ({ id, peerAddress: `${id}:1` }));
  const first = join(foundingMap({ members, replicas: 2, partitions: 1, valueBytesMax: 1 }), N3, "first");
  const reconciler = {
    map: first,
    /** As the metadata group has it. */
    newest: first,
    editor: {
      update: async (make: (map: ClusterMap) => ClusterMap) => {
        await Promise.resolve();
        reconciler.newest = make(reconciler.newest);
        reconciler.map = reconciler.newest;
      },
    },
  };
  const configuration = { voters: first.members.map(memberReplica), votersOutgoing: [] };
  const waiting: (() => void)[] = [];
  const time = { nowMs: 0 };
  const changes = new MemberChanges({
    self: N1,
    clock: { monotonicMs: () => time.nowMs, after: (_: number, run: () => void) => waiting.push(run) },
    groups: { get: () => ({ machine: { configuration } }) },
    view: { filled: new FilledReplicas(), stateOf: () => "active", led: () => undefined },
    versions: { olderThan: () => [], unawareOf: () => [] },
    reconciler,
  } as unknown as MemberChangesParts);
  /** Somebody else has removed the third node, and another has come under its name. */
  const replaceThird = (): ClusterMap => {
    reconciler.newest = join(withoutMember(reconciler.newest, N3, RULES), N3, "second");
    return reconciler.newest;
  };
  return { changes, reconciler, waiting, time, configuration, replaceThird };
}

it("a removal that ends late does not meet the node that has joined under the name since", async () => {
  const { changes, reconciler, waiting, replaceThird } = clusterOfThree();
  const removed = changes.remove(N3, false);
  await new Promise(setImmediate);
  const second = replaceThird();
  reconciler.map = second;
  for (const look of waiting) look();
  await removed;
  assert.deepEqual(reconciler.newest, second);
});

it("nor does one that begins late", async () => {
  const { changes, reconciler, replaceThird } = clusterOfThree();
  const removed = changes.remove(N3, false);
  const second = replaceThird();
  await assert.rejects(removed, /another has joined under its name/);
  assert.deepEqual(reconciler.newest, second);
});

const lookAgain = async (waiting: (() => void)[]): Promise<void> => {
  await new Promise(setImmediate);
  for (const look of waiting.splice(0)) look();
  await new Promise(setImmediate);
};

it("one that is refused in the end leaves the node as it was", async () => {
  const { changes, reconciler, waiting, time } = clusterOfThree();
  const before = reconciler.newest;
  const removed = assert.rejects(changes.remove(N3, false), /n3 still votes on the cluster map/);
  await new Promise(setImmediate);
  assert.equal(reconciler.newest.members[2]?.isDraining, true);
  time.nowMs = 60_000;
  await lookAgain(waiting);
  await removed;
  assert.deepEqual(reconciler.newest, before);
});

it("and one that was draining before goes on with that", async () => {
  const { changes, reconciler, waiting, time } = clusterOfThree();
  await changes.drain(N3, { isDraining: true, isForced: false });
  const before = reconciler.newest;
  const removed = assert.rejects(changes.remove(N3, false), /n3 still votes/);
  await new Promise(setImmediate);
  time.nowMs = 60_000;
  await lookAgain(waiting);
  await removed;
  assert.deepEqual(reconciler.newest, before);
});

it("waits for a partition that was given to the node at the last moment", async () => {
  const { changes, reconciler, waiting, configuration } = clusterOfThree();
  const removed = changes.remove(N3, false);
  await new Promise(setImmediate);
  const { keyspaces } = reconciler.newest;
  const [keyspace] = keyspaces;
  reconciler.newest = { ...reconciler.newest, keyspaces: [{ ...keyspace, placement: [[N1, N3]] }] };
  configuration.voters.pop();
  await lookAgain(waiting);
  assert.equal(reconciler.newest.members.length, 3);
  reconciler.newest = { ...reconciler.newest, keyspaces };
  await lookAgain(waiting);
  await removed;
  assert.equal(reconciler.newest.members.length, 2);
});
