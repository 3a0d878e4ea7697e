/** Lives with an eventual keyspace: all promises are kept. The first of each scenario is lived twice, the same in every event. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import { SCENARIOS, type Scenario } from "../../sim/run/scenarios.js";
import { simulate } from "../../sim/run/simulation.js";

const SEEDS = [1, 2, 3];
const DURATION_MS = 3_000;
const NAMES = ["eventual", "eventual-clocks", "eventual-away", "eventual-far", "eventual-races"];

/** Long enough for a split, and dear: once. */
const SPLITS = { name: "eventual-splits", seed: 5, durationMs: 5_000 };

/** Few writes, with long waits between them. */
const STALLS = { name: "eventual-stalls", seed: 2, durationMs: 16_000 };
const REPAIRS = { name: "eventual-repairs", seed: 1, durationMs: 30_000 };

const LIVES = NAMES.flatMap((name) => SEEDS.map((seed) => ({ name, seed, durationMs: DURATION_MS })));

for (const { name, seed, durationMs } of [...LIVES, STALLS, REPAIRS, SPLITS]) {
  const isTwice = seed === SEEDS[0] || name === SPLITS.name;
  const twice = isTwice ? ", the same way twice" : "";
  test(`an eventual keyspace keeps its promises${twice}, ${name}, seed ${seed}`, async () => {
    const scenario: Scenario = SCENARIOS[name];
    const options = { ...scenario.options, seed, durationMs };
    const { violation, digest, writes } = await simulate(options);
    assert.equal(violation, undefined, `${violation?.message}\nreplay: ${replayCommand(options)}`);
    assert(writes > 10, `only ${writes} writes`);
    if (!isTwice) return;
    const again = await simulate(options);
    assert.equal(again.digest, digest, `${replayCommand(options)} runs another way the second time`);
  });
}
