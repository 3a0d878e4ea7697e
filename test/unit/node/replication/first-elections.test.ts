/** The first elections of a new keyspace's partitions, in a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { META_GROUP } from "../../../../src/core/ids.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import { outcomeOf, startedCluster, until } from "../scenario.js";

test("a first election is not given up for the next while slow disks write its votes", async () => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const cluster = await startedCluster({ seed, partitions: 1 });
    const [{ node }] = cluster.nodes;
    assert(node !== undefined);
    // A vote and its answer, each behind another write, are within the shortest election time-out.
    for (const { durable } of cluster.nodes) {
      durable.slowMs = 140;
      durable.slowUntilMs = Number.POSITIVE_INFINITY;
    }
    const terms = new Set<number>();
    cluster.world.network.observers.push((_from, bytes) => {
      const frame = decodeFrame(bytes);
      if (frame.type !== "raft" || frame.group === META_GROUP) return;
      if (frame.message.type === "vote" && !frame.message.pre) terms.add(frame.message.term);
    });
    const options = { name: "new", consistency: "strong", storage: "disk", partitions: 12 } as const;
    await outcomeOf(cluster, "it is made", node.createKeyspace(options));
    const led = () => node.status().partitions.filter(({ keyspace, leader }) => keyspace > 0 && leader);
    await until(cluster, "all have leaders", () => led().length === 12);
    assert.deepEqual([...terms], [1], `seed ${seed}`);
  }
});
