/** A keyspace is dropped at an awkward moment: as its new partitions take over, or right before another gets its name. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../src/core/errors.js";
import type { KeyspaceId } from "../../../src/core/ids.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { outcomeOf, pass, startedCluster, until } from "./scenario.js";

const PIPELINES = [
  ["SET a 1", "MGET a b c d"],
  ["MSET a 1 b 1 c 1", "DBSIZE"],
  ["MGET a b c d"],
  ["INCR n", "SCAN 0", "RANDOMKEY"],
  ["KEYS *", "EXISTS a b c d", "DEL a b"],
];

/** Sends the pipeline again and again, until the keyspace is gone. Resolves with all errors. */
async function keepAsking(cluster: SimCluster, sim: SimNode, keyspace: KeyspaceId, lines: readonly string[]) {
  const context = Object.assign(newContext(), { keyspace });
  const send = (line: string) =>
    new Promise<unknown>((resolve) => {
      cluster.submissions.submit(sim, line.split(" "), context, resolve);
    });
  const errors: MinikeyError[] = [];
  while (!errors.some(({ code }) => code === "KEYSPACE_NOT_FOUND")) {
    for (const reply of await Promise.all(lines.map(send)))
      if (reply instanceof MinikeyError) errors.push(reply);
    await new Promise<void>((goOn) => {
      cluster.world.schedule(10, goOn);
    });
  }
  return errors;
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`all that is asked of one that is being split is answered, and no node stops: ${consistency}`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    for (let seed = 1; seed <= 8; seed += 1) {
      const cluster = await startedCluster({ seed, partitions: 1, storage: "model" });
      const node = cluster.nodes[0].node!;
      const made = node.createKeyspace({ name: "brief", consistency, storage: "disk", partitions: 3 });
      await outcomeOf(cluster, "it is made", made);
      await pass(cluster, 1_000);
      const { id } = await made;
      await outcomeOf(cluster, "its split has begun", node.splitKeyspace("brief", 6));
      const clients = Promise.all(
        cluster.nodes.flatMap((sim) => PIPELINES.map((lines) => keepAsking(cluster, sim, id, lines))),
      );
      await until(cluster, "they take over", () => node.keyspaceByName("brief")?.partitions === 6);
      assert.equal(await outcomeOf(cluster, "it is dropped", node.dropKeyspace("brief")), undefined);
      await outcomeOf(cluster, "all are told", clients);
      const others = (await clients).flat().filter(({ code }) => code === "NOT_READY");
      assert.deepEqual(others, [], `seed ${seed}`);
    }
  });
}

test("a drop succeeds also when another keyspace gets the name before its node has looked", async () => {
  const cluster = await startedCluster({ partitions: 1, storage: "model" });
  const [first, second] = cluster.nodes.map(({ node }) => node!);
  for (let distanceMs = 0; distanceMs < 4; distanceMs += 1) {
    const wanted = { name: `k${distanceMs}`, consistency: "strong", storage: "disk", partitions: 1 } as const;
    await outcomeOf(cluster, "it is made", first.createKeyspace(wanted));
    await pass(cluster, 500);
    cluster.world.network.setDistance(cluster.nodes[0].id, cluster.nodes[1].id, distanceMs);
    const dropped = second.dropKeyspace(wanted.name).catch(String);
    await until(cluster, "it is gone", () => first.keyspaceByName(wanted.name) === undefined);
    await outcomeOf(cluster, "it is made anew", first.createKeyspace(wanted));
    assert.equal(await outcomeOf(cluster, "the drop is answered", dropped), undefined);
  }
});
