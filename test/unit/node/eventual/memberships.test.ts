/** Who has a partition, as the cluster map says, and who had it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, nodeId, replicaOf } from "../../../../src/core/ids.js";
import type { ClusterMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { membershipOf } from "../../../../src/node/eventual/memberships.js";
import {
  arriving,
  deleting,
  GROUP,
  leaving,
  type MapStep,
  mapOf,
  placing,
  removing,
  replacing,
} from "./partition-map.js";

const [n1, n2, n3, n4] = ["n1", "n2", "n3", "n4"].map(nodeId);

/** `1.1 2.1`: members' numbers and incarnations. */
function show(map: ClusterMap): Readonly<Record<string, string>> {
  const { counted, wanted, retired } = membershipOf(map, GROUP) ?? assert.fail("no members");
  const text = (replicas: readonly number[]) =>
    replicas.map((replica) => `${Math.floor(replica / 65_536)}.${replica % 65_536}`).join(" ");
  return { counted: text(counted), wanted: text(wanted), retired: text(retired) };
}

const after = (...steps: readonly MapStep[]): ClusterMap =>
  steps.reduce((map, step) => step(map), mapOf([n1, n2, n3, n4] satisfies NodeId[], 3));

test("a replica counts from its arrival until it has left, and is retired from then on, whoever comes after it", () => {
  const going = [placing([n1, n2, n4])];
  assert.deepEqual(show(after(...going)), { counted: "1.1 2.1 3.1", wanted: "1.1 2.1 4.1", retired: "" });
  going.push(arriving(n4));
  assert.equal(show(after(...going))["counted"], "1.1 2.1 3.1 4.1");
  going.push(leaving(n3));
  const left = { counted: "1.1 2.1 4.1", wanted: "1.1 2.1 4.1", retired: "3.1" };
  assert.deepEqual(show(after(...going)), left);
  going.push(deleting(n3));
  assert.deepEqual(
    show(after(...going)),
    left,
    "the next one of that node is not retired before it is there",
  );
  going.push(placing([n1, n2, n3]));
  assert.deepEqual(show(after(...going)), { counted: "1.1 2.1 4.1", wanted: "1.1 2.1 3.2", retired: "3.1" });
});

test("lost disks and removed members are retired", () => {
  const changed = after(replacing(n1), placing([n1, n2, n4]), arriving(n4), removing(n3));
  // 3.2 never was, which does no harm.
  assert.deepEqual(show(changed), { counted: "1.2 2.1 4.1", wanted: "1.2 2.1 4.1", retired: "1.1 3.1 3.2" });
});

test("when all replicas that counted are gone for good, those that were to be filled count as they are", () => {
  const changed = after(placing([n4]), removing(n1), removing(n2), removing(n3));
  assert.equal(show(changed)["counted"], "4.1");
  assert.equal(membershipOf(changed, GROUP)?.counted[0], replicaOf(4, 1));
});

test("the lost disks of a member are retired, whichever disk a founder of its name had", () => {
  const map = after(replacing(n3));
  const [keyspace] = map.keyspaces;
  const founders = { ...keyspace.founders, [n3]: replicaOf(9, 3) };
  assert.equal(show({ ...map, keyspaces: [{ ...keyspace, founders }] })["retired"], "3.1");
});
