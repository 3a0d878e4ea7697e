/** Seeds that have shown a fault once: the lives that they stand for keep their promises now. */
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import { REGRESSIONS } from "../../sim/regressions.js";
import type { SimulationOptions } from "../../sim/run/plan.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { simulate } from "../../sim/run/simulation.js";
import { assertKept } from "./kept.js";

for (const { seed, scenario, durationMs, workloads, clients = "nodes", about } of REGRESSIONS) {
  test(`seed ${seed} of ${scenario} does not come back: ${about}`, async () => {
    const fixed = { seed, durationMs, clients, ...(workloads === undefined ? {} : { workloads }) };
    const options: SimulationOptions = { ...SCENARIOS[scenario].options, ...fixed };
    const report = await simulate(options);
    assertKept(report, replayCommand(options));
  });
}

test("a split that is asked for as a life ends is over before its partitions are checked", async () => {
  const options: SimulationOptions = {
    ...SCENARIOS.splits.options,
    seed: 3,
    storage: "model",
    clients: "nodes",
    nodes: 3,
    faults: ["pause", "delay"],
    durationMs: 5_000,
    workloads: ["splits", "transactions", "bundles"],
  };
  assertKept(await simulate(options), replayCommand(options));
});

test("checkers know whose write it is where n4 has joined before n3", async () => {
  const options: SimulationOptions = { ...SCENARIOS.eventual.options, seed: 2 };
  assertKept(await simulate(options), replayCommand(options));
});
