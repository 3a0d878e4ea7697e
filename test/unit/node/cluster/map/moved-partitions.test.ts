import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, type NodeId, nodeId } from "../../../../../src/core/ids.js";
import {
  type ClusterMap,
  foundingMap,
  type Keyspace,
  partitionReplica,
} from "../../../../../src/node/cluster/map/cluster-map.js";
import {
  firstNodesOf,
  holdersIn,
  withDeleted,
  withLeft,
  withPlacement,
} from "../../../../../src/node/cluster/map/moved-partitions.js";

const DEFAULT = keyspaceId(0);
const nodes = (text: string): NodeId[] => text.split(" ").filter(Boolean).map(nodeId);

function fourNodes(): ClusterMap {
  const members = nodes("n1 n2 n3 n4").map((id) => ({ id, peerAddress: `${id}:1` }));
  const map = foundingMap({ members, replicas: 3, partitions: 2, valueBytesMax: 1024 });
  return { ...map, keyspaces: [{ ...map.keyspaces[0], placement: [nodes("n1 n2 n3"), nodes("n2 n3 n4")] }] };
}

const idOf = (map: ClusterMap, id: string, partition = 0): number =>
  partitionReplica(
    map.members.find((member) => member.id === id) ?? assert.fail(`no ${id}`),
    map.keyspaces[0],
    partition,
  );

const show = ({ placement, moved }: Keyspace): unknown => [
  placement[0].join(" "),
  moved?.[0]?.leaving.join(" "),
  moved?.[0]?.left.join(" "),
];

test("a node that is to hold a partition no more counts until its group does without it, and comes back as another", () => {
  const before = fourNodes();
  const wanted = withPlacement(before, DEFAULT, 0, nodes("n1 n2 n4"));
  assert.deepEqual(show(wanted.keyspaces[0]), ["n1 n2 n4", "n3", ""]);
  assert.deepEqual(holdersIn(wanted.keyspaces[0], 0), nodes("n1 n2 n4 n3"));
  assert.deepEqual(firstNodesOf(wanted.keyspaces[0], 0), nodes("n1 n2 n3"));
  assert.deepEqual(holdersIn(wanted.keyspaces[0], 1), nodes("n2 n3 n4"));

  const left = withLeft(wanted, DEFAULT, 0, nodes("n3"));
  assert.deepEqual(show(left.keyspaces[0]), ["n1 n2 n4", "", "n3"]);
  assert.deepEqual(holdersIn(left.keyspaces[0], 0), nodes("n1 n2 n4"));
  assert.throws(() => withPlacement(left, DEFAULT, 0, nodes("n1 n2 n3")));

  const deleted = withDeleted(left, DEFAULT, 0, nodeId("n3"));
  assert.deepEqual(show(deleted.keyspaces[0]), ["n1 n2 n4", "", ""]);
  const back = withPlacement(deleted, DEFAULT, 0, nodes("n1 n2 n3"));
  assert.deepEqual(firstNodesOf(back.keyspaces[0], 0), nodes("n1 n2 n3"));
  assert.equal(idOf(back, "n3"), idOf(before, "n3") + 1);
  assert.equal(idOf(back, "n3", 1), idOf(before, "n3", 1));
});

test("a node that has not left yet can be wanted again, as who it was", () => {
  const before = fourNodes();
  const moving = withPlacement(before, DEFAULT, 0, nodes("n1 n2 n4"));
  const back = withPlacement(moving, DEFAULT, 0, nodes("n1 n2 n3"));
  assert.deepEqual(show(back.keyspaces[0]), ["n1 n2 n3", "n4", ""]);
  assert.equal(idOf(back, "n3"), idOf(before, "n3"));
});

test("what changes nothing gives the same map", () => {
  const map = fourNodes();
  assert.equal(withPlacement(map, DEFAULT, 0, nodes("n1 n2 n3")), map);
  assert.equal(withLeft(map, DEFAULT, 0, nodes("n3")), map);
  assert.equal(withDeleted(map, DEFAULT, 0, nodeId("n3")), map);
  assert.equal(withPlacement(map, keyspaceId(9), 0, nodes("n1")), map);
});
