import assert from "node:assert/strict";
import { test } from "node:test";
import { atOnce } from "../../../../src/core/work.js";
import { Backlog } from "../../../../src/node/waiting/backlog.js";
import { GATHERING_MS, Gathering } from "../../../../src/node/waiting/gathering.js";
import { HandClock } from "../../../support/hand-clock.js";

for (const [waits, forMs, lastsMs] of [
  [10, 10_000, 100],
  [1_000, 500, 600],
  [1_000, 10_000, 3_000],
]) {
  test(`a leader that hears of ${waits} waits a round for ${forMs} ms gathers for ${lastsMs} ms`, () => {
    const clock = new HandClock();
    const gathering = new Gathering(clock, new Backlog(clock));
    const beganMs = clock.monotonicMs();
    const ends: number[] = [];
    gathering.begin(() => ends.push(clock.monotonicMs() - beganMs));
    for (let ms = 0; ms < 10_000; ms += GATHERING_MS) {
      for (let i = 0; ms < forMs && i < waits; i += 1) gathering.noteRetold();
      clock.advance(GATHERING_MS);
    }
    assert.deepEqual(ends, [lastsMs]);
  });
}

test("the time that a round's end spends in the backlog counts towards the 3 s", () => {
  const clock = new HandClock();
  const gathering = new Gathering(clock, { add: (work) => clock.after(400, () => atOnce(work)) });
  const beganMs = clock.monotonicMs();
  const ends: number[] = [];
  gathering.begin(() => ends.push(clock.monotonicMs() - beganMs));
  for (let ms = 0; ms < 20_000; ms += GATHERING_MS) {
    for (let i = 0; i < 1_000; i += 1) gathering.noteRetold();
    clock.advance(GATHERING_MS);
  }
  assert.deepEqual(ends, [3_000]);
});
