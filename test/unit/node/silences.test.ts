/** When a node takes another for suspect, inactive, or gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimNode } from "../../../sim/cluster/cluster.js";
import { nodeId } from "../../../src/core/ids.js";
import { Absences } from "../../../src/node/cluster/absences.js";
import { pass, startedCluster } from "./scenario.js";

const statesOn = ({ node }: SimNode) => node?.status().members.map(({ state }) => state);

test("a node that stands still is suspect and inactive after the times that were set, and suspects nobody itself", async () => {
  const silences = { suspectAfterMs: 4_000, inactiveAfterMs: 8_000 };
  const cluster = await startedCluster({ nodes: 3, partitions: 1, silences });
  const [first, , third] = cluster.nodes;
  third.process?.pause();
  for (const state of ["active", "suspect", "inactive"]) {
    await pass(cluster, 3_000);
    assert.deepEqual(statesOn(first), ["active", "active", state]);
  }
  assert.deepEqual(statesOn(third), ["active", "active", "active"]);
});

test("the time in which a node has stood still counts for nobody's absence", () => {
  let nowMs = 0;
  const absences = new Absences({ monotonicMs: () => nowMs });
  const other = nodeId("n2");
  for (const stepMs of [500, 3_600_000, 500]) {
    nowMs += stepMs;
    absences.look([other], () => false);
  }
  assert.equal(absences.silentMs(other), 2_000);
});
