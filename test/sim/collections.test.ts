/** Collections, scripts and blocked clients on simulated clusters under faults: short lives. `blocked` is among the regressions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import type { SimulationOptions } from "../../sim/run/plan.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { simulate } from "../../sim/run/simulation.js";
import { ShipmentCalls } from "../../src/node/requests/shipping/shipment-calls.js";
import { IN_SHORT_RUNS } from "../support/long-tests.js";
import { assertKept } from "./kept.js";

const optionsOf = (scenario: string, seed: number): SimulationOptions => ({
  ...SCENARIOS[scenario].options,
  ...{ seed, storage: "model", durationMs: 1_000, pauseMs: 150 },
});

const LIVES = [
  ["collections", 2],
  ["collections-scripts", 2],
  ["collections-backups", 2],
  ["collections-huge", 4],
  ["streams", 2],
  ["scripts-splits", 2],
  ["listings-splits", 2],
  ["blocked-splits", 2],
  ["own-writes-splits", 2],
] as const;

for (const [scenario, seed] of LIVES) {
  test(`all promises are kept in ${scenario}, seed ${seed}`, async () => {
    const options = optionsOf(scenario, seed);
    const report = await simulate(options);
    assertKept(report, replayCommand(options));
    assert(report.writes > 0 && report.untold === 0, `${replayCommand(options)} has shown nothing`);
  });
}

test("a life with scripts runs the same way twice, though all lives share one Lua", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const options = optionsOf("scripts", 2);
  const report = await simulate(options);
  assertKept(report, replayCommand(options));
  assert.equal((await simulate(options)).digest, report.digest, replayCommand(options));
});

test("so does one whose nodes ship their scripts", { skip: IN_SHORT_RUNS }, async (t) => {
  const asked = t.mock.method(ShipmentCalls.prototype, "ask").mock;
  const options = { ...optionsOf("shipments", 7), pauseMs: 5, durationMs: 2_000, faults: ["reset"] };
  const report = await simulate(options);
  assertKept(report, replayCommand(options));
  assert(asked.callCount() > 10, `${replayCommand(options)} has ${asked.callCount()} shipments`);
  assert.equal((await simulate(options)).digest, report.digest, replayCommand(options));
});

test("programs that start only for the final reads have healed connections, which carry a huge collection", async () => {
  const options = { ...SCENARIOS["collections-huge"].options, seed: 1_011_526 };
  assertKept(await simulate(options), replayCommand(options));
});
