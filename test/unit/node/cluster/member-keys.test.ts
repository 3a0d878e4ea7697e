import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { withProofs } from "../../../../src/node/cluster/member-keys.js";

const IDS = ["n1", "n2", "n3"].map(nodeId);

/** As a node with this key and this secret proves them. */
const trustOf = (key: string, secretId = "s1") => ({
  key,
  secretId,
  proofOf: (id: string, incarnation: number, of: string) => `${secretId}(${id}.${incarnation} ${of})`,
});

const founded = (): ClusterMap =>
  foundingMap({
    members: IDS.map((id) => ({ id, peerAddress: "" })),
    replicas: 3,
    partitions: 1,
    valueBytesMax: 1024,
  });

const proveAll = (map: ClusterMap, secretId: string, incarnation = 1): ClusterMap =>
  IDS.reduce((so, id) => withProofs(so, id, incarnation, trustOf(`key of ${id}`, secretId)), map);

describe("the keys of members in the cluster map", () => {
  it("are each written by its member, and the last names the secret", () => {
    const [n1, n2, n3] = IDS;
    const one = withProofs(founded(), n1, 1, trustOf("key of n1"));
    assert.deepEqual(one.members[0].keys, [
      { incarnation: 1, key: "key of n1", proof: "s1(n1.1 key of n1)" },
    ]);
    const two = withProofs(one, n2, 1, trustOf("key of n2"));
    assert.equal(two.secretId, undefined);
    const three = withProofs(two, n3, 1, trustOf("key of n3"));
    assert.equal(three.secretId, "s1");
    for (const id of IDS)
      assert.equal(withProofs(three, id, 1, trustOf(`key of ${id}`)), three, "nothing new");
  });

  it("name another secret once all have that one", () => {
    const before = proveAll(founded(), "s1");
    const [n1, n2, n3] = IDS;
    let map = withProofs(before, n2, 1, trustOf("key of n2", "s2"));
    map = withProofs(map, n1, 1, trustOf("key of n1", "s2"));
    assert.equal(map.secretId, "s1");
    assert.equal(withProofs(map, n3, 1, trustOf("key of n3", "s2")).secretId, "s2");
  });

  it("do not name the first secret while nodes may go back to version 0.1.0, which knows none", () => {
    const held = proveAll({ ...founded(), formatsMax: 1 }, "s1");
    assert.equal(held.secretId, undefined);
    const { formatsMax: _, ...finished } = held;
    assert.equal(proveAll(finished, "s1").secretId, "s1");
  });

  it("stay with the disks that a member has lost; a new one proves anew", () => {
    const before = proveAll(founded(), "s1");
    const [n1, n2] = IDS;
    const members = before.members.map((member) =>
      member.id === n2 ? { ...member, incarnation: 2 } : member,
    );
    const replaced = { ...before, members };
    assert.equal(withProofs(replaced, n2, 1, trustOf("key of n2")), replaced, "the old disk writes nothing");
    const map = withProofs(replaced, n2, 2, trustOf("another key"));
    assert.deepEqual(
      map.members[1].keys?.map(({ incarnation, key }) => [incarnation, key]),
      [
        [2, "another key"],
        [1, "key of n2"],
      ],
    );
    assert.equal(withProofs(map, n1, 1, trustOf("key of n1")), map);
  });

  it("are not believed without a proof by the same secret", () => {
    const [n1, n2, n3] = IDS;
    let map = withProofs(founded(), n1, 1, trustOf("key of n1", "wrong"));
    map = withProofs(map, n2, 1, trustOf("key of n2"));
    assert.equal(withProofs(map, n3, 1, trustOf("key of n3")).secretId, undefined);
  });
});
