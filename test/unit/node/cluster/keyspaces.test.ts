/** Which nodes must be upgraded before a keyspace can be split. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { Keyspaces, type KeyspacesParts } from "../../../../src/node/cluster/keyspaces.js";
import { type ClusterMap, foundingMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { addKeyspace } from "../../../../src/node/cluster/map/new-keyspace.js";
import { splitsIn } from "../../../../src/node/cluster/map/split-map.js";
import { Router } from "../../../../src/node/cluster/router.js";
import { EVENTUAL_SPLITS } from "../../../../src/node/replication/log-versions.js";

test("a node that can split eventual keyspaces alone holds up the split of a strong one", async () => {
  const members = ["n1", "n2"].map((id) => ({ id: nodeId(id), peerAddress: `${id}:1` }));
  const founded = foundingMap({ members, replicas: 2, partitions: 3, valueBytesMax: 1 });
  const eventual = {
    name: "seen",
    consistency: "eventual",
    storage: "disk",
    replicas: 1,
    partitions: 2,
  } as const;
  let map = addKeyspace(founded, eventual, { nodesWithout: [] });
  const router = new Router();
  router.follow(map);
  const parts = {
    clock: { monotonicMs: () => 0 },
    requestTimeoutMs: 0,
    router,
    versions: { olderThan: (version: number) => (version > EVENTUAL_SPLITS ? [nodeId("n2")] : []) },
    splitRoom: { check: async () => await Promise.resolve() },
    awayNodes: () => [],
    reconciler: {
      get map() {
        return map;
      },
      editor: {
        update: async (change: (map: ClusterMap) => ClusterMap) => {
          map = { ...(await Promise.resolve(change(map))), epoch: map.epoch + 1 };
        },
      },
    },
  } as unknown as KeyspacesParts;
  const keyspaces = new Keyspaces(parts);
  await assert.rejects(keyspaces.split("default", 4), /upgrade n2 first/);
  await keyspaces.split("seen", 4);
  assert.deepEqual(
    splitsIn(map).map(({ source }) => source.name),
    ["seen"],
  );
});
