/** What is left of many deleted keys goes a little at a time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { GroupId } from "../../../../../src/core/ids.js";
import { EventualReplica } from "../../../../../src/node/eventual/replicas/replica.js";
import { ask, keysApart, mostInOneTurn } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

test("partitions take turns to drop their tombstones where that takes long", async (t) => {
  const { cluster, keyspace } = await eventualCluster(1, { nodes: 1, replicas: 1 });
  const [sim] = cluster.nodes;
  assert(sim.process !== undefined);
  const { clock } = sim.process;
  const monotonicMs = clock.monotonicMs.bind(clock);
  const groups: GroupId[] = [];
  // Each time takes 20 ms, and there are always more.
  t.mock.method(clock, "monotonicMs", () => monotonicMs() + 20 * groups.length);
  const { mock } = t.mock.method(
    EventualReplica.prototype,
    "dropTombstones",
    function (this: EventualReplica) {
      groups.push(this.group);
      return true;
    },
  );
  const keys = keysApart(3, 3);
  await ask(cluster, sim, ["MSET", ...keys.flatMap((key) => [key, "value"])], { keyspace });
  assert.equal(await ask(cluster, sim, ["DEL", ...keys], { keyspace }), 3);
  assert.deepEqual(await mostInOneTurn(cluster, [mock], () => groups.length >= 12), [1]);
  assert.equal(new Set(groups.slice(-3)).size, 3);
});
