import assert from "node:assert/strict";
import { test } from "node:test";
import { atOnce } from "../../../../src/core/work.js";
import { GRACE_PERIOD_MS, GracePeriod } from "../../../../src/node/waiting/grace-period.js";
import { TaskQueue } from "../../../../src/node/waiting/task-queue.js";
import { HandClock } from "../../../support/hand-clock.js";

for (const [waits, forMs, lastsMs] of [
  [10, 10_000, 100],
  [1_000, 500, 600],
  [1_000, 10_000, 3_000],
]) {
  test(`a leader that hears of ${waits} waits a round for ${forMs} ms has a grace period of ${lastsMs} ms`, () => {
    const clock = new HandClock();
    const gracePeriod = new GracePeriod(clock, new TaskQueue(clock));
    const beganMs = clock.monotonicMs();
    const ends: number[] = [];
    gracePeriod.begin(() => ends.push(clock.monotonicMs() - beganMs));
    for (let ms = 0; ms < 10_000; ms += GRACE_PERIOD_MS) {
      for (let i = 0; ms < forMs && i < waits; i += 1) gracePeriod.noteRetold();
      clock.advance(GRACE_PERIOD_MS);
    }
    assert.deepEqual(ends, [lastsMs]);
  });
}

test("the time that a round's end spends in the task queue counts towards the 3 s", () => {
  const clock = new HandClock();
  const gracePeriod = new GracePeriod(clock, { add: (work) => clock.after(400, () => atOnce(work)) });
  const beganMs = clock.monotonicMs();
  const ends: number[] = [];
  gracePeriod.begin(() => ends.push(clock.monotonicMs() - beganMs));
  for (let ms = 0; ms < 20_000; ms += GRACE_PERIOD_MS) {
    for (let i = 0; i < 1_000; i += 1) gracePeriod.noteRetold();
    clock.advance(GRACE_PERIOD_MS);
  }
  assert.deepEqual(ends, [3_000]);
});
