/**
 * The lives of whole clusters from their seeds, some of them twice: all promises are kept, and the second life is the first
 * in every event. Replay one with `npm run simulate -- --seed N --duration 4`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { replayCommand } from "../../sim/command/shrink.js";
import { planLife } from "../../sim/run/plan.js";
import { type SimulationReport, simulate } from "../../sim/run/simulation.js";
import { assertKept } from "./kept.js";

/**
 * Of the first fifty those that are needed for all that the fifty try, with the lives of sim/regressions.ts: every kind of
 * fault with every workload, storage and kind of client that it meets there.
 */
const SEEDS = [
  ...[1, 4, 5, 6, 10, 11, 12, 15, 16, 17, 19, 20, 21, 22, 23, 24],
  ...[25, 26, 28, 29, 30, 31, 34, 35, 38, 39, 40, 41, 44, 45, 48, 50],
];
const DURATION_MS = 4_000;

const reports: SimulationReport[] = [];

for (const seed of SEEDS) {
  const isTwice = seed % 10 === 1;
  const twice = isTwice ? ", the same way twice" : "";
  test(`a simulated cluster under faults keeps its promises${twice}, seed ${seed}`, async () => {
    const options = { seed, durationMs: DURATION_MS };
    const replay = replayCommand(options);
    const report = await simulate(options);
    assertKept(report, replay);
    reports.push(report);
    if (!isTwice) return;
    const again = await simulate(options);
    assert.equal(again.digest, report.digest, `${replay} runs another way the second time`);
  });
}

/** Of all lives together, about half of what they had when this was written. */
const FLOORS = { reads: 12_000, writes: 18_000, terms: 150, told: 120, events: 700_000 } as const;
const FAULTS_FLOOR = 120;
/** Kinds of faults that strike in some life. */
const KINDS_FLOOR = 18;
const UNTOLD_SHARE_MAX = 0.05;
/** Of simulated time to processor time, on whatever this runs on. */
const RATIO_FLOOR = 5;

test("the lives together hold enough faults, elections, reads and writes to prove something", (t) => {
  const total = (name: "untold" | keyof typeof FLOORS): number =>
    reports.reduce((sum, report) => sum + report[name], 0);
  for (const name of Object.keys(FLOORS) as (keyof typeof FLOORS)[]) {
    t.diagnostic(`${name}: ${total(name)}`);
    assert(total(name) >= FLOORS[name], `${name}: ${total(name)} of at least ${FLOORS[name]}`);
  }
  const struck = reports.flatMap(({ faults }) => Array.from(faults));
  const faults = struck.reduce((sum, [, count]) => sum + count, 0);
  const kinds = new Set(struck.map(([name]) => name));
  t.diagnostic(`faults: ${faults}, of ${kinds.size} kinds`);
  assert(faults >= FAULTS_FLOOR && kinds.size >= KINDS_FLOOR, `${faults} faults: ${[...kinds].join(", ")}`);
  const untold = total("untold");
  const share = untold / (total("told") + untold);
  assert(share <= UNTOLD_SHARE_MAX, `${untold} histories took too long to judge`);
});

test("simulated time is several times faster than time", async (t) => {
  const { user: before } = process.cpuUsage();
  const { simulatedMs } = await simulate({ seed: 1, durationMs: DURATION_MS });
  const ratio = (1_000 * simulatedMs) / (process.cpuUsage().user - before);
  t.diagnostic(`${ratio.toFixed(1)} times`);
  assert(ratio >= RATIO_FLOOR, `${ratio} times`);
});

test("another seed is another life, and a part that is fixed leaves the others as they are", () => {
  const [one, other] = [planLife({ seed: 1 }), planLife({ seed: 2 })];
  assert.notDeepEqual(one.faults, other.faults);
  const fixed = planLife({ seed: 1, workloads: ["registers"] });
  assert.deepEqual(fixed.faults, one.faults);
  const shorter = planLife({ seed: 1, durationMs: one.durationMs / 2 });
  assert.deepEqual(shorter.faults, one.faults.slice(0, shorter.faults.length));
});
