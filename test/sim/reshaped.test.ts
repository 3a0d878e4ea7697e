/** Simulated clusters whose members, replicas and partitions all change in one life, under faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import type { SimulationOptions } from "../../sim/run/plan.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { simulate } from "../../sim/run/simulation.js";
import { assertKept } from "./kept.js";

for (const seed of [44, 55, 56]) {
  test(`all promises are kept while members, replicas and partitions change, seed ${seed}`, async () => {
    const options: SimulationOptions = { ...SCENARIOS["reshaped"].options, seed };
    const report = await simulate(options);
    assertKept(report, replayCommand(options));
    assert(report.writes > 0 && report.faults.size > 0, `${replayCommand(options)} has shown nothing`);
  });
}
