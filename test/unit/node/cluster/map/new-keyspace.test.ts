/** Which id, number and name a new keyspace gets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { type NodeId, nodeId } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundingMap, numberOf } from "../../../../../src/node/cluster/map/cluster-map.js";
import * as newKeyspace from "../../../../../src/node/cluster/map/new-keyspace.js";

const FOUNDING = foundingMap({
  members: ["n1", "n2", "n3"].map((id) => ({ id: nodeId(id), peerAddress: `${id}:1` })),
  replicas: 3,
  partitions: 4,
  valueBytesMax: 100,
});

const addKeyspace = (map: ClusterMap, one: newKeyspace.NewKeyspace, nodesWithout: readonly NodeId[] = []) =>
  newKeyspace.addKeyspace(map, one, { nodesWithout });
const addOnDemand = (map: ClusterMap, number: number, nodesWithout: readonly NodeId[] = []) =>
  newKeyspace.addOnDemand(map, number, { nodesWithout });

const wanted = (name: string, number?: number): newKeyspace.NewKeyspace => ({
  ...{ name, number, consistency: "eventual", storage: "memory", replicas: 2, partitions: 1 },
});

function drop(map: ClusterMap, name: string): ClusterMap {
  return { ...map, keyspaces: map.keyspaces.filter((keyspace) => keyspace.name !== name) };
}

/** Of each keyspace its name, number and id. */
const facts = ({ keyspaces }: ClusterMap) => keyspaces.map((one) => [one.name, numberOf(one), one.id]);

function assertRefused(make: () => unknown, code: string): void {
  assert.throws(make, (error: unknown) => error instanceof MinikeyError && error.code === code);
}

test("a keyspace gets the lowest free number, also that of one that was dropped, and an id of its own", () => {
  let map = addKeyspace(addKeyspace(FOUNDING, wanted("a")), wanted("b"));
  map = addKeyspace(drop(map, "a"), wanted("c"));
  map = addKeyspace(drop(map, "c"), wanted("d"));
  assert.deepEqual(facts(map), [
    ["default", 0, 0],
    ["b", 2, 2],
    ["d", 1, 4],
  ]);
});

test("a number may be chosen, and no later id is a number that was given", () => {
  const map = addKeyspace(addKeyspace(FOUNDING, wanted("far", 500)), wanted("next"));
  assert.deepEqual(facts(map).slice(1), [
    ["far", 500, 500],
    ["next", 1, 501],
  ]);
  assertRefused(() => addKeyspace(map, wanted("other", 500)), "KEYSPACE_EXISTS");
  assertRefused(() => addKeyspace(map, wanted("next", 7)), "KEYSPACE_EXISTS");
  for (const number of [0, -1, 1.5, 1024]) {
    assertRefused(() => addKeyspace(FOUNDING, wanted("x", number)), "BAD_REQUEST");
  }
});

test("a keyspace without a number, of release 0.1.0, has its id for one", () => {
  const { number: _, ...old } = addKeyspace(FOUNDING, wanted("old")).keyspaces[1];
  const map = { ...FOUNDING, nextKeyspace: 2, keyspaces: [...FOUNDING.keyspaces, old] };
  assert.deepEqual(facts(addKeyspace(map, wanted("new"))).slice(1), [
    ["old", 1, 1],
    ["new", 2, 2],
  ]);
  assert.equal(addOnDemand(map, 1), map);
});

test("while a node goes by ids alone, a keyspace has the same number, and others are refused with the node's name", () => {
  const old = [nodeId("n3")];
  let map = drop(addKeyspace(addKeyspace(FOUNDING, wanted("a")), wanted("b")), "a");
  map = addKeyspace(map, wanted("next"), old);
  map = addOnDemand(addKeyspace(map, wanted("chosen", 9), old), 12, old);
  assert.deepEqual(facts(map), [
    ["default", 0, 0],
    ["b", 2, 2],
    ["next", 3, 3],
    ["chosen", 9, 9],
    ["db12", 12, 12],
  ]);
  const isRefusal = {
    code: "UNSUPPORTED",
    message: /number 1 while nodes run version 0\.1\.0: upgrade n3 first/,
  };
  assert.throws(() => addKeyspace(map, wanted("x", 1), old), isRefusal);
  assert.throws(() => addOnDemand(map, 1, old), isRefusal);
  assert.deepEqual(facts(addOnDemand(map, 1)).at(-1), ["db1", 1, 13]);
});

test("a keyspace that is made on demand is like the default one, under a free name", () => {
  const map = addOnDemand(addKeyspace(FOUNDING, wanted("db5")), 5);
  const { name, number, consistency, storage, replicas, partitions } = map.keyspaces[2];
  assert.deepEqual([name, number, consistency, storage], ["db5-2", 5, "strong", "disk"]);
  assert.deepEqual([replicas, partitions], [3, 4]);
  assert.equal(addOnDemand(map, 5), map, "there is one now");
});

test("a cluster has 1,024 keyspaces at most, and makes far more in its life", () => {
  const many = Array.from({ length: 1023 }, (_, i) => ({
    ...FOUNDING.keyspaces[0],
    name: `k${i}`,
    number: i + 1,
  }));
  const full = { ...FOUNDING, keyspaces: [...FOUNDING.keyspaces, ...many] };
  assertRefused(() => addKeyspace(full, wanted("one more")), "BAD_REQUEST");
  assertRefused(() => addKeyspace(full, wanted("more")), "BAD_REQUEST");
  assert.equal(addKeyspace({ ...FOUNDING, nextKeyspace: 65_534 }, wanted("last")).keyspaces[1].id, 65_534);
  assertRefused(() => addKeyspace({ ...FOUNDING, nextKeyspace: 65_535 }, wanted("x")), "BAD_REQUEST");
});
