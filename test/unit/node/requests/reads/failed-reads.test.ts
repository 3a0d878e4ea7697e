/** A read changes nothing, so its client may always ask again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { keysApart, pass, startedCluster } from "../../scenario.js";
import { send, untilAnswered } from "../roles.js";

test("no read has an unknown outcome, whenever its node is cut off, though the writes around it have", async () => {
  const [a, b] = keysApart(3, 2);
  const reads = [`GET ${a}`, `MGET ${a} ${b}`, `EXISTS ${a} ${b}`, `SUNION {${a}}s {${b}}s`, "DBSIZE"];
  const outcomes = { reads: new Set<string>(), writes: new Set<string>() };
  for (const cutAfterMs of [0, 1, 2, 4]) {
    const cluster = await startedCluster();
    const [sim, ...others] = cluster.nodes;
    const pipelines = reads.map((read) => send(cluster, sim, `SET ${a} 1`, read, `SET ${a} 2`));
    await pass(cluster, cutAfterMs);
    for (const other of others) cluster.world.network.stall(other.id, sim.id);
    for (const answers of pipelines) {
      await untilAnswered(cluster, answers);
      const [write, read] = answers;
      if (write instanceof MinikeyError) outcomes.writes.add(write.outcome);
      if (read instanceof MinikeyError) outcomes.reads.add(read.outcome);
    }
  }
  assert(outcomes.writes.has("unknown"));
  assert.deepEqual(outcomes.reads, new Set(["not-applied"]));
});
