/** Lives of scenarios that seeds alone seldom come to: all promises are kept. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import type { SimulationOptions } from "../../sim/run/plan.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { simulate } from "../../sim/run/simulation.js";
import { assertKept } from "./kept.js";

const FAR_DURATION_MS = 8_000;

for (const seed of [1, 2, 3, 4]) {
  test(`nodes far apart, under faults that last, keep their promises, the same way twice, seed ${seed}`, async () => {
    const options: SimulationOptions = { ...SCENARIOS["far"].options, seed, durationMs: FAR_DURATION_MS };
    const replay = replayCommand(options);
    const report = await simulate(options);
    assertKept(report, replay);
    const again = await simulate(options);
    assert.equal(again.digest, report.digest, `${replay} runs another way the second time`);
  });
}

test("what nodes have begun before all of them die is finished over bad lines, the same way twice", async () => {
  const options: SimulationOptions = { ...SCENARIOS["blackout"].options, seed: 3 };
  const replay = replayCommand(options);
  const report = await simulate(options);
  assertKept(report, replay);
  assert.equal(report.faults.get("blackout"), 1);
  const again = await simulate(options);
  assert.equal(again.digest, report.digest, `${replay} runs another way the second time`);
});

for (const name of [
  "catching-up",
  "clocks-ahead",
  "congestion",
  "reconnects",
  "stops",
  "messages",
  "operators",
  "budgets",
  "budgets-splits",
  "compressed",
  "compressed-splits",
]) {
  test(`a life of the scenario ${name} keeps its promises`, async () => {
    const options: SimulationOptions = { ...SCENARIOS[name].options, seed: 2 };
    assertKept(await simulate(options), replayCommand(options));
  });
}
