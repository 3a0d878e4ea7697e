/** Which partitions move next, and where to. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type GroupId, keyspaceId, type NodeId, nodeId, partitionOf } from "../../../../../src/core/ids.js";
import {
  type ClusterMap,
  foundingMap,
  type Member,
} from "../../../../../src/node/cluster/map/cluster-map.js";
import { withDeleted, withLeft } from "../../../../../src/node/cluster/map/moved-partitions.js";
import {
  isPlacementSettled,
  type PlannerView,
  planMoves,
} from "../../../../../src/node/cluster/moves/placement-planner.js";

const PARTITIONS = 24;
const DEFAULT = keyspaceId(0);

function clusterOf(count: number, replicas = 3): ClusterMap {
  const members = Array.from({ length: count }, (_, i) => ({ id: nodeId(`n${i + 1}`), peerAddress: "" }));
  return foundingMap({ members, replicas, partitions: PARTITIONS, valueBytesMax: 1024 });
}

function withMember(map: ClusterMap, id: string, change: Partial<Member>): ClusterMap {
  const known = map.members.find((member) => member.id === id);
  const member = {
    ...(known ?? { ...map.members[0], id: nodeId(id), number: map.members.length + 1 }),
    ...change,
  };
  return { ...map, members: [...map.members.filter((one) => one !== known), member] };
}

interface Scene {
  readonly silent?: readonly string[];
  readonly gone?: readonly string[];
  readonly full?: readonly string[];
  /** By partition: who has yet to catch up. */
  readonly coming?: ReadonlyMap<number, readonly NodeId[]>;
}

function viewOf({ silent = [], gone = [], full = [], coming = new Map() }: Scene = {}): PlannerView {
  return {
    isActive: (node) => !silent.includes(node) && !gone.includes(node),
    isGone: (node) => gone.includes(node),
    canMove: () => true,
    hasRoom: (node) => !full.includes(node),
    hasMostOf: () => false,
    leaderOf: () => undefined,
    comingTo: (group: GroupId) => coming.get(partitionOf(group)) ?? [],
  };
}

/** Plans and carries out what was planned until nothing is left to do. */
function settle(map: ClusterMap, scene: Scene = {}): { readonly map: ClusterMap; readonly rounds: number } {
  for (let rounds = 0; ; rounds += 1) {
    assert(rounds < 200, "the planner never comes to rest");
    let next = planMoves(map, viewOf(scene));
    if (next === map) return { map, rounds };
    for (const [name, { leaving }] of Object.entries(next.keyspaces[0].moved ?? {})) {
      next = withLeft(next, DEFAULT, Number(name), leaving);
      for (const node of leaving) next = withDeleted(next, DEFAULT, Number(name), node);
    }
    map = next;
  }
}

const held = (map: ClusterMap, node: string): number =>
  map.keyspaces[0].placement.filter((nodes) => nodes.some((one) => one === node)).length;

test("nothing moves in a cluster that stays as it is, also while some of it is silent for a moment", () => {
  const map = clusterOf(5);
  assert.equal(planMoves(map, viewOf()), map);
  assert.equal(planMoves(map, viewOf({ silent: ["n2", "n3"] })), map);
});

test("a member that drains ends with nothing, a few partitions at a time, and gets the same back", () => {
  const before = clusterOf(4);
  const first = planMoves(withMember(before, "n2", { isDraining: true }), viewOf());
  const moved = first.keyspaces[0].placement.filter((nodes, i) => nodes !== before.keyspaces[0].placement[i]);
  assert(moved.length > 0 && moved.length <= 6, `${moved.length} at once`);
  const drained = settle(withMember(before, "n2", { isDraining: true })).map;
  assert.equal(held(drained, "n2"), 0);
  assert(drained.keyspaces[0].placement.every((nodes) => nodes.length === 3));
  const { isDraining: _, ...member } = drained.members.find(({ id }) => id === "n2") ?? assert.fail();
  const back = settle({
    ...drained,
    members: [...drained.members.filter(({ id }) => id !== "n2"), member],
  }).map;
  const sorted = (map: ClusterMap) => map.keyspaces[0].placement.map((nodes) => nodes.toSorted());
  assert.deepEqual(sorted(back), sorted(before));
  assert(isPlacementSettled(back));
});

test("a cluster that began with one node gets all replicas that its keyspaces want when others come", () => {
  const one = clusterOf(1);
  const three = settle(withMember(withMember(one, "n2", {}), "n3", {})).map;
  assert(three.keyspaces[0].placement.every((nodes) => nodes.length === 3));
});

test("what a member holds is made anew elsewhere once it is gone, if there is room", () => {
  const four = settle(clusterOf(4), { gone: ["n3"] }).map;
  assert.equal(held(four, "n3"), 0);
  assert(four.keyspaces[0].placement.every((nodes) => nodes.length === 3));
  const three = clusterOf(3);
  assert.equal(planMoves(three, viewOf({ gone: ["n3"] })), three);
  // A metadata leader that has just started has not heard of it yet: that brings nothing back.
  assert.equal(planMoves(four, viewOf({ silent: ["n3"] })), four);
});

test("a copy that is lacking goes to a node with room, and to its own place when that has some", () => {
  const five = clusterOf(5);
  const healed = settle(five, { gone: ["n3"], full: ["n4"] }).map;
  assert.equal(held(healed, "n3"), 0);
  assert(held(healed, "n4") <= held(five, "n4"));
  assert(healed.keyspaces[0].placement.every((nodes) => new Set(nodes).size === 3));
  const sorted = ({ map }: { map: ClusterMap }) => map.keyspaces[0].placement.map((one) => one.toSorted());
  assert.deepEqual(sorted(settle(healed, { gone: ["n3"] })), sorted(settle(five, { gone: ["n3"] })));
});

test("a node that is drained keeps its copy while one is lacking that a full node is to get", () => {
  const { map } = settle(withMember(clusterOf(5), "n2", { isDraining: true }), {
    gone: ["n3"],
    full: ["n4"],
  });
  const ofBoth = clusterOf(5).keyspaces[0].placement.flatMap((nodes, partition) =>
    nodes.includes(nodeId("n2")) && nodes.includes(nodeId("n3"))
      ? [map.keyspaces[0].placement[partition]]
      : [],
  );
  assert(ofBoth.length > 0);
  assert(ofBoth.every((nodes) => new Set(nodes).size === 3 && !nodes.includes(nodeId("n3"))));
});

test("a drain gives up no copy for which a member that is away would be needed", () => {
  const draining = withMember(clusterOf(4), "n3", { isDraining: true });
  const { map } = settle(draining, { gone: ["n4"] });
  assert.equal(held(map, "n3"), held(draining, "n3"));
  assert(map.keyspaces[0].placement.every((nodes) => nodes.length === 3));
  assert.equal(held(settle(map).map, "n3"), 0);
});

test("a partition under way is waited for, unless who is to receive it is gone", () => {
  const draining = withMember(clusterOf(5), "n2", { isDraining: true });
  const begun = planMoves(draining, viewOf());
  const partition = Number(Object.keys(begun.keyspaces[0].moved ?? {})[0]);
  const moved = begun.keyspaces[0];
  const coming = moved.placement[partition].filter(
    (node) => !draining.keyspaces[0].placement[partition].includes(node),
  );
  const placeAfter = (scene: Scene) => planMoves(begun, viewOf(scene)).keyspaces[0].placement[partition];
  const underWay = new Map([[partition, coming]]);
  assert.deepEqual(placeAfter({ coming: underWay, silent: coming }), moved.placement[partition]);
  assert(!placeAfter({ coming: underWay, gone: coming }).includes(coming[0]));
});

test("a third copy joins a second that is on its way, unless others are to leave for it", () => {
  const one = clusterOf(1);
  const two = planMoves(withMember(one, "n2", {}), viewOf());
  const [nodes] = two.keyspaces[0].placement;
  assert.deepEqual(nodes.toSorted(), ["n1", "n2"]);
  const three = withMember(two, "n3", {});
  const leaderOf = () => nodeId("n1");
  const placeIn = (map: ClusterMap, coming: readonly string[]) =>
    planMoves(map, {
      ...viewOf({ coming: new Map([[0, coming.map(nodeId)]]) }),
      leaderOf,
    }).keyspaces[0].placement[0].toSorted();
  assert.deepEqual(placeIn(three, ["n2"]), ["n1", "n2", "n3"]);
  // Of three, one of which is on its way, there are enough.
  const [four] = [withMember(settle(three).map, "n4", {})];
  const wanted = { ...four, keyspaces: [{ ...four.keyspaces[0], replicas: 4 }] };
  assert.deepEqual(placeIn(wanted, ["n3"]), ["n1", "n2", "n3"]);
});

test("a node that has yet to delete a replica does not get the next one", () => {
  const map = clusterOf(4);
  const drained = planMoves(withMember(map, "n2", { isDraining: true }), viewOf());
  const partition = Number(Object.keys(drained.keyspaces[0].moved ?? {})[0]);
  const left = withLeft(drained, DEFAULT, partition, [nodeId("n2")]);
  const back = planMoves({ ...left, members: map.members }, viewOf());
  assert(!back.keyspaces[0].placement[partition].includes(nodeId("n2")));
  const deleted = withDeleted(left, DEFAULT, partition, nodeId("n2"));
  assert(
    settle({ ...deleted, members: map.members }).map.keyspaces[0].placement[partition].includes(nodeId("n2")),
  );
});
