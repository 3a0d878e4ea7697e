/** Who belongs to a cluster, as its map has it. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { keyspaceId, type NodeId, nodeId } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundersIn, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import {
  disksGone,
  hasLeft,
  partitionsOf,
  withDraining,
  withMember,
  withoutMember,
} from "../../../../../src/node/cluster/map/members.js";
import {
  firstNodesOf,
  holdersIn,
  withArrived,
  withPlacement,
} from "../../../../../src/node/cluster/map/moved-partitions.js";

const [N1, N2, N3] = ["n1", "n2", "n3"].map(nodeId);
const THREE = mapOf(3, 3);
const DEFAULT = keyspaceId(0);

function mapOf(nodes: number, replicas: number): ClusterMap {
  const members = [N1, N2, N3].slice(0, nodes).map((id) => ({ id, peerAddress: `${id}:1` }));
  return foundingMap({ members, replicas, partitions: 4, valueBytesMax: 1 });
}

const join = (map: ClusterMap, id: string, disk = `disk of ${id}`): ClusterMap =>
  withMember(map, { id, disk, peerAddress: `${id}:1` });
const numbersIn = ({ members }: ClusterMap) => members.map(({ id, number }) => `${id}=${number}`);
const votersOf = holdersIn;
const all = { isForced: false, isActive: () => true, isFilled: () => true, votersOf };
const DRAIN = { isDraining: true, isForced: false, isActive: () => true };
const forced = { ...all, isForced: true };
const without = (...down: NodeId[]) => ({ ...forced, isActive: (id: NodeId) => !down.includes(id) });

describe("a member enters", () => {
  it("with the next number, which nobody has had, also under a name that was used before", () => {
    const four = join(THREE, "n4");
    assert.deepEqual(numbersIn(four), ["n1=1", "n2=2", "n3=3", "n4=4"]);
    const left = withoutMember(four, nodeId("n4"), all);
    assert.deepEqual(numbersIn(join(left, "n4")), ["n1=1", "n2=2", "n3=3", "n4=5"]);
    const founderLeft = withoutMember(THREE, N3, forced);
    assert.deepEqual(numbersIn(join(founderLeft, "n3")), ["n1=1", "n2=2", "n3=4"]);
    assert.equal(foundersIn(join(founderLeft, "n4")), 3);
  });

  it("once for each disk, however often it asks", () => {
    const four = join(THREE, "n4", "D");
    assert.equal(join(four, "n4", "D"), four);
    assert.equal(join(four, "", "D"), four);
    assert.throws(() => join(four, "n5", "D"), /has entered as n4: start it with --id n4/);
  });

  it("under the next free name when it has none", () => {
    assert.deepEqual(numbersIn(join(join(THREE, "n4"), "", "D")).at(-1), "n5=5");
    assert.deepEqual(numbersIn(join(join(THREE, "n5"), "", "D")).at(-1), "n6=5");
  });

  it("not under a name that is taken or none, nor without an address", () => {
    assert.throws(() => join(THREE, "n2"), /has a member n2 already: choose another --id/);
    assert.throws(() => join(THREE, "n 2"), /'n 2' is no name/);
    assert.throws(() => withMember(THREE, { id: "n4", disk: "D", peerAddress: "" }), /--advertise/);
  });
});

describe("a member leaves", () => {
  it("after it was drained, as long as enough nodes are left", () => {
    assert.throws(
      () => withDraining(THREE, N3, DRAIN),
      /'default' has 3 replicas, and 2 nodes would be left/,
    );
    const draining = withDraining(THREE, N3, { ...DRAIN, isForced: true });
    assert.equal(draining.members[2]?.isDraining, true);
    assert.deepEqual(withDraining(draining, N3, { ...DRAIN, isDraining: false }), THREE);
    const four = join(THREE, "n4");
    assert.ok(withDraining(four, N3, DRAIN) !== four);
    assert.throws(() => withDraining(mapOf(2, 3), N2, DRAIN), /has 3 replicas, and 1 node would be left/);
  });

  it("not when one of those that would be left is away", () => {
    const four = join(THREE, "n4");
    const rules = { ...DRAIN, isActive: (id: NodeId) => id !== N2 };
    assert.throws(() => withDraining(four, N3, rules), /3 nodes would be left, but nothing is heard of n2/);
    assert.notEqual(withDraining(four, N2, rules), four);
  });

  it("not while it holds replicas, unless that is wanted", () => {
    assert.throws(() => withoutMember(THREE, N3, all), /n3 still holds 4 replicas: `minikey node drain n3`/);
    const two = withoutMember(THREE, N3, forced);
    assert.deepEqual(partitionsOf(two, N3), []);
    assert.deepEqual(
      two.removed?.map(({ id, number }) => [id, number]),
      [[N3, 3]],
    );
    // Its group began with it all the same.
    assert.ok(firstNodesOf(two.keyspaces[0], 0).includes(N3));
    assert.deepEqual(
      [1, 2, 3, 4].map((number) => hasLeft(two, number)),
      [false, false, true, false],
    );
  });

  it("and its keys are remembered, to be refused", () => {
    const keys = [{ secret: "of the secret", key: "of n3" }];
    const members = THREE.members.map((member) =>
      member.id === N3 ? Object.assign({ keys }, member) : member,
    );
    assert.deepEqual(withoutMember({ ...THREE, members }, N3, forced).removed?.[0].keys, keys);
  });

  it("never when a partition could not go on, nor as the last", () => {
    assert.throws(() => withoutMember(THREE, N3, without(N2, N3)), /partition 0 .* cannot go on without n3/);
    assert.throws(() => withoutMember(mapOf(3, 1), N3, forced), /cannot go on without n3/);
    assert.throws(() => withoutMember(mapOf(1, 1), N1, forced), /the last node cannot be removed/);
    assert.throws(
      () => withoutMember(THREE, nodeId("n9"), forced),
      /no member n9: its members are n1, n2, n3/,
    );
  });

  it("never while only it has the data, however many others are to get them", () => {
    assert.throws(
      () => withoutMember(THREE, N1, { ...forced, votersOf: () => [N1] }),
      /cannot go on without n1/,
    );
    assert.equal(withoutMember(THREE, N1, forced).members.length, 2);
  });

  it("when it is the last with an eventual keyspace that others have taken over from", () => {
    const map = mapOf(3, 1);
    const eventual = (hidden: { readonly hidden?: "replaced" }): ClusterMap => ({
      ...map,
      keyspaces: [{ ...map.keyspaces[0], consistency: "eventual", ...hidden }],
    });
    assert.throws(() => withoutMember(eventual({}), N3, without(N3)), /cannot go on without n3/);
    assert.equal(withoutMember(eventual({ hidden: "replaced" }), N3, without(N3)).members.length, 2);
  });

  it("when it is gone before it had the data, though half of the replicas go with it", () => {
    const two = mapOf(2, 2);
    assert.throws(() => withoutMember(two, N2, without(N2)), /cannot go on without n2/);
    assert.equal(withoutMember(two, N2, { ...without(N2), votersOf: () => [N1] }).members.length, 1);
  });

  it("not while another replica of an eventual partition can still be filled from it", () => {
    const map: ClusterMap = { ...THREE, keyspaces: [{ ...THREE.keyspaces[0], consistency: "eventual" }] };
    const isFilled = (_keyspace: unknown, _partition: number, node: NodeId) => node !== N1;
    assert.throws(() => withoutMember(map, N2, { ...forced, isFilled }), /cannot go on without n2/);
    assert.equal(withoutMember(map, N2, { ...without(N2), isFilled }).members.length, 2);
  });

  it("never while the replicas of an eventual partition that would be left are being filled", () => {
    const { keyspaces, ...map } = mapOf(2, 1);
    const keyspace = { ...keyspaces[0], consistency: "eventual", partitions: 1, placement: [[N1]] } as const;
    const moving = withPlacement({ ...map, keyspaces: [keyspace] }, DEFAULT, 0, [N2]);
    assert.throws(() => withoutMember(moving, N1, forced), /cannot go on without n1/);
    const arrived = withArrived(moving, DEFAULT, 0, N2);
    assert.equal(withoutMember(arrived, N1, forced).members.length, 1);
  });
});

describe("disks that are gone", () => {
  it("are those of members that were removed or have another one, and none of a newcomer", () => {
    const members = THREE.members.map((one) => (one.id === N2 ? { ...one, incarnation: 2 } : one));
    const replaced = { ...THREE, members };
    assert.equal(disksGone(THREE, join(THREE, "n4")), 0);
    assert.equal(disksGone(THREE, replaced), 1);
    assert.equal(disksGone(THREE, withoutMember(replaced, N3, forced)), 2);
  });
});
