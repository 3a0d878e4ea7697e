/** What a node tells the cluster map of an eventual keyspace that is split, and when the new partitions take over. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { addKeyspace } from "../../../../../src/node/cluster/map/new-keyspace.js";
import { splitsIn, withSplit } from "../../../../../src/node/cluster/map/split-map.js";
import {
  EventualSplitDriver,
  type EventualSplitDriverHost,
} from "../../../../../src/node/cluster/splits/eventual-split-driver.js";

const [N1, N2] = ["n1", "n2"].map(nodeId);
type Nodes = readonly (typeof N1)[];

/** A keyspace of two partitions, on these nodes, is being split. The driver is that of the first node. */
function splitting(placement: readonly Nodes[], isLeader: boolean) {
  const members = [N1, N2].map((id) => ({ id, peerAddress: `${id}:1` }));
  const founded = foundingMap({ members, replicas: 2, partitions: 3, valueBytesMax: 1 });
  const seen = {
    name: "seen",
    consistency: "eventual",
    storage: "disk",
    replicas: 2,
    partitions: 2,
  } as const;
  const made = addKeyspace(founded, seen, { nodesWithout: [] });
  const keyspaces = made.keyspaces.map((one) => (one.name === "seen" ? { ...one, placement } : one));
  const reconciler = {
    map: withSplit({ ...made, keyspaces }, "seen", 4, []),
    editor: {
      update: async (change: (map: ClusterMap) => ClusterMap) => {
        reconciler.map = await Promise.resolve(change(reconciler.map));
      },
    },
  };
  const state = { nowMs: 0, isReady: true, isFarBehind: false };
  const driver = new EventualSplitDriver({
    self: N1,
    clock: { monotonicMs: () => state.nowMs },
    logger: { info: () => undefined },
    transport: { isUp: () => false },
    groups: { get: () => ({ isLeader, core: { canServe: true } }) },
    reconciler,
    splitReplicas: {
      run: () => undefined,
      isReady: () => state.isReady,
      isFarBehind: () => state.isFarBehind,
      isOver: () => false,
    },
  } as unknown as EventualSplitDriverHost);
  const run = async () => {
    state.nowMs += 1_000;
    driver.run();
    await new Promise(setImmediate);
    return splitsIn(reconciler.map)[0];
  };
  return { state, run };
}

test("a node that begins to copy again, as after a restart, takes back that it was ready", async () => {
  const { state, run } = splitting(
    [
      [N1, N2],
      [N1, N2],
    ],
    false,
  );
  const copied = async () => (await run())?.target.copied;
  assert.deepEqual(await copied(), [N1]);
  state.isReady = false;
  assert.deepEqual(await copied(), [N1], "some more changes are no matter");
  state.isFarBehind = true;
  assert.deepEqual(await copied(), []);
  assert.deepEqual(await copied(), []);
  Object.assign(state, { isReady: true, isFarBehind: false });
  assert.deepEqual(await copied(), [N1]);
});

test("a node that is away is not waited for, unless nobody else has what it has", async () => {
  const shared = splitting(
    [
      [N1, N2],
      [N1, N2],
    ],
    true,
  );
  const apart = splitting([[N1], [N2]], true);
  for (let i = 0; i < 5; i += 1) assert.equal((await shared.run())?.isTakenOver, false);
  for (let i = 0; i < 20; i += 1) await Promise.all([shared.run(), apart.run()]);
  assert.deepEqual([(await shared.run())?.isTakenOver, (await apart.run())?.isTakenOver], [true, false]);
});
