import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Script } from "./script.js";
import { failOverMs, type Pace } from "./timed-group.js";

const SEEDS = 50;

const longestMs = (pace: Pace): number =>
  Math.max(...Array.from({ length: SEEDS }, (_, seed) => failOverMs(pace, seed)));

describe("a fail-over", () => {
  const cases = [
    { diskMs: [2, 2], withinMs: 200 },
    { diskMs: [200, 200], withinMs: 1_000 },
    { diskMs: [2, 400], withinMs: 1_500 },
    { diskMs: [400, 400], withinMs: 2_500 },
    { diskMs: [400, 400, 400, 400], withinMs: 2_500 },
    { diskMs: [1_000, 1_000], withinMs: 8_000 },
  ];
  for (const { diskMs, withinMs } of cases) {
    it(`ends within ${withinMs} ms where writes of the logs take up to ${diskMs.join(", ")} ms`, () => {
      const tookMs = longestMs({ diskMs, networkMs: 1 });
      assert.ok(tookMs <= withinMs, `it took ${tookMs} ms`);
    });
  }

  /** Of a replica that has given its vote in so many terms. */
  function ticksUntilItRuns(terms: number, isLeaderElected: boolean): number {
    const script = new Script();
    script.run("group 3 election=12 pre-vote=off");
    for (let i = 0; i < terms; i += 1) {
      script.run("campaign 1");
      script.run("deliver 1->2");
      if (isLeaderElected && i === terms - 1) script.run("settle");
      else script.run("lose");
    }
    let ticks = 1;
    while (!script.run("tick 2").some((line) => line.startsWith("2: candidate"))) ticks += 1;
    return ticks;
  }

  it("has time-outs that grow with each term without a leader, up to a bound", () => {
    const ticks = [1, 2, 3, 4, 10].map((terms) => ticksUntilItRuns(terms, false));
    // This replica waits two tenths more than the shortest.
    assert.deepEqual(ticks, [14, 19, 38, 57, 57]);
  });

  it("has the usual time-out again once there is a leader", () => {
    assert.equal(ticksUntilItRuns(10, true), 14);
  });
});
