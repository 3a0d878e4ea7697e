/** What the leader of the cluster map makes of what the partitions of a keyspace say that is split. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../../../../src/commands/reply.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { type GroupId, keyspaceOf, META_GROUP, nodeId, partitionOf } from "../../../../../src/core/ids.js";
import { type ClusterMap, foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { splitsIn, withSplit, withTakenOver } from "../../../../../src/node/cluster/map/split-map.js";
import { SplitDriver, type SplitDriverHost } from "../../../../../src/node/cluster/splits/split-driver.js";

const members = [{ id: nodeId("n1"), peerAddress: "n1:1" }];
const founding = foundingMap({ members, replicas: 1, partitions: 2, valueBytesMax: 1 << 20 });
const splitting = withSplit(founding, "default", 4, []);

/** Returns what has the driver take a turn, a minute after the last; that resolves with the map as it is then. */
function driving(first: ClusterMap, stageOf: (group: GroupId) => Reply): () => Promise<ClusterMap> {
  let map = first;
  let nowMs = 0;
  const host = {
    clock: { monotonicMs: () => nowMs },
    logger: { debug: () => undefined, info: () => undefined, warn: () => undefined },
    groups: {
      get: (id: number) => (id === META_GROUP ? { isLeader: true, core: { canServe: true } } : undefined),
      all: () => [],
    },
    reconciler: {
      get map() {
        return map;
      },
      editor: {
        update: async (change: (map: ClusterMap) => ClusterMap) => {
          map = await Promise.resolve(change(map));
        },
      },
    },
    requestTimeoutMs: 1_000,
    requests: {
      writeOwn: (...[group, , , , sink]: Parameters<SplitDriverHost["requests"]["writeOwn"]>) =>
        sink.onReply(stageOf(group)),
    },
  } as unknown as SplitDriverHost;
  const driver = new SplitDriver(host);
  return async () => {
    nowMs += 60_000;
    driver.run();
    await new Promise(setImmediate);
    return map;
  };
}

test("a split that falls behind is given up, also while another partition has no majority", async () => {
  const noMajority = new MinikeyError("NOT_READY", "no majority");
  const turn = driving(splitting, (group) => (partitionOf(group) === 0 ? "BEHIND" : noMajority));
  assert.deepEqual((await turn()).keyspaces, founding.keyspaces);
});

test("the old partitions stay for as long as one of them is busy with transactions", async () => {
  const [{ target }] = splitsIn(splitting);
  const stages = ["SEALED", "BUSY"];
  const turn = driving(withTakenOver(splitting, target.id), (group) =>
    keyspaceOf(group) === target.id ? "OPEN" : stages[partitionOf(group)],
  );
  for (let i = 0; i < 5; i += 1) assert.equal((await turn()).keyspaces.length, 2);
  stages[1] = "SEALED";
  await turn();
  assert.deepEqual(
    (await turn()).keyspaces.map(({ id }) => id),
    [target.id],
  );
});
