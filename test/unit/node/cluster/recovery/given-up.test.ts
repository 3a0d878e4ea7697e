import assert from "node:assert/strict";
import { test } from "node:test";
import { MapDisk } from "../../../../../sim/disk/map-disk.js";
import { nodeId } from "../../../../../src/core/ids.js";
import { foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { GivenUp } from "../../../../../src/node/cluster/recovery/given-up.js";

const CLUSTER = "c";
const member = (number: number) => ({ id: nodeId(`n${number}`), number });
const map = foundingMap({
  members: [{ id: nodeId("n1"), peerAddress: "n1:1" }],
  replicas: 1,
  partitions: 1,
  valueBytesMax: 1,
});

/** Who is given up, also after a restart. */
async function namesIn(disk: MapDisk, givenUp: GivenUp): Promise<string[]> {
  const restarted = new GivenUp(disk);
  await restarted.load(CLUSTER);
  assert.deepEqual(restarted.names, givenUp.names);
  return [...givenUp.names];
}

test("members that were given up are heard of no more until the map is without them", async () => {
  const disk = new MapDisk();
  const givenUp = new GivenUp(disk);
  await givenUp.add(CLUSTER, [member(1)]);
  const record = async () => await Promise.resolve();
  await givenUp.lift(map, record);
  assert.deepEqual(await namesIn(disk, givenUp), ["n1"]);
  await givenUp.lift({ ...map, members: [] }, record);
  assert.deepEqual(await namesIn(disk, givenUp), []);
});

test("two may give up members at once", async () => {
  const disk = new MapDisk();
  const givenUp = new GivenUp(disk);
  await Promise.all([2, 3, 2].map(async (number) => await givenUp.add(CLUSTER, [member(number)])));
  assert.deepEqual(await namesIn(disk, givenUp), ["n2", "n3"]);
});

test("whoever is given up while others are being forgotten stays so", async () => {
  const disk = new MapDisk();
  const givenUp = new GivenUp(disk);
  await givenUp.add(CLUSTER, [member(2)]);
  await givenUp.lift(map, async () => await givenUp.add(CLUSTER, [member(1)]));
  assert.deepEqual(await namesIn(disk, givenUp), ["n2", "n1"]);
});
