import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import {
  type RestoredKeyspace,
  withoutRestores,
  withRestored,
  withRestoring,
} from "../../../../../src/node/cluster/map/restore-map.js";
import {
  isPublic,
  splitsIn,
  withoutOrphans,
  withSplit,
} from "../../../../../src/node/cluster/map/split-map.js";

const [N1, N2] = ["n1", "n2"].map(nodeId);

const MAP = foundingMap({
  members: [N1, N2].map((id) => ({ id, peerAddress: `${id}:1` })),
  replicas: 2,
  partitions: 3,
  valueBytesMax: 1_000,
});

const keyspace = (name: string, number: number): RestoredKeyspace => ({
  name,
  number,
  consistency: "strong",
  storage: "memory",
  replicas: 3,
  partitions: 8,
});

const shownIn = (map: ClusterMap) =>
  map.keyspaces
    .filter(isPublic)
    .map(({ name, number, partitions, storage }) => ({ name, number, partitions, storage }));

test("restored keyspaces are hidden until all are whole, and then shown at once", () => {
  const begun = withRestoring(MAP, [keyspace("default", 0), keyspace("cart", 4)], "r1", N1);
  assert.deepEqual(shownIn(begun), shownIn(MAP));
  assert.equal(withoutOrphans(begun), begun, "they belong to no split, and stay");
  assert.deepEqual(splitsIn(begun), []);
  const restored = withRestored(begun, "r1");
  assert.deepEqual(shownIn(restored), [
    { name: "default", number: 0, partitions: 3, storage: "disk" },
    { name: "cart", number: 4, partitions: 8, storage: "memory" },
  ]);
  assert.deepEqual(
    splitsIn(restored).map(({ source, target, isTakenOver }) => [source.id, target.name, isTakenOver]),
    [[0, "default", true]],
    "a write to the empty keyspace that comes late is not lost",
  );
});

test("a keyspace whose number is taken gets another", () => {
  const first = withRestored(withRestoring(MAP, [keyspace("cart", 1)], "r1", N1), "r1");
  const second = withRestored(withRestoring(first, [keyspace("cart-old", 1)], "r2", N1), "r2");
  assert.deepEqual(
    shownIn(second).map(({ name, number }) => [name, number]),
    [
      ["default", undefined],
      ["cart", 1],
      ["cart-old", 2],
    ],
  );
});

test("but not that of another one in the backup", () => {
  const first = withRestored(withRestoring(MAP, [keyspace("db1", 1)], "r1", N1), "r1");
  const wanted = [keyspace("cart", 1), keyspace("sessions", 2)];
  const shown = shownIn(withRestored(withRestoring(first, wanted, "r2", N1), "r2"));
  const numbers = wanted.map(({ name }) => shown.find((one) => one.name === name)?.number);
  assert.deepEqual(numbers, [3, 2]);
});

test("a restore that begins anew ends the one before, and what nobody carries out goes", () => {
  const first = withRestoring(MAP, [keyspace("cart", 1)], "r1", N1);
  const second = withRestoring(first, [keyspace("cart", 1)], "r2", N2);
  assert.throws(() => withRestored(second, "r1"), /the restore was given up/);
  assert.deepEqual(
    shownIn(withRestored(second, "r2")).map(({ name }) => name),
    ["default", "cart"],
  );
  assert.deepEqual(withoutRestores(second, ({ node }) => node === N2).keyspaces, MAP.keyspaces);
  assert.equal(
    withoutRestores(second, ({ node }) => node === N1),
    second,
  );
});

test("all of it, so that no part of its backup is shown", () => {
  const first = withRestoring(MAP, [keyspace("cart", 1), keyspace("sessions", 2)], "r1", N1);
  const second = withRestoring(first, [keyspace("cart", 1)], "r2", N2);
  assert.throws(() => withRestored(second, "r1"), /the restore was given up/);
});

test("a keyspace that has come since the restore began stays as it is", () => {
  const begun = withRestoring(MAP, [keyspace("cart", 1)], "r1", N1);
  const [other] = withRestoring(MAP, [keyspace("other", 1)], "r2", N1).keyspaces.slice(-1);
  const { hidden: _, restoring: __, ...shown } = other;
  const taken = { ...begun, keyspaces: [...begun.keyspaces, { ...shown, name: "cart" }] };
  assert.throws(() => withRestored(taken, "r1"), /'cart' has changed since the restore began/);
});

test("a keyspace is not split while a restore is to replace it", () => {
  const begun = withRestoring(MAP, [keyspace("default", 0)], "r1", N1);
  assert.throws(() => withSplit(begun, "default", 6, []), /'default' is being restored just now/);
  assert.equal(
    splitsIn(
      withSplit(
        withoutRestores(begun, () => true),
        "default",
        6,
        [],
      ),
    ).length,
    1,
  );
});
