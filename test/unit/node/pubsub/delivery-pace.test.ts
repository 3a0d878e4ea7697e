/** When those who hand out messages wait for another turn. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DeliveryPace, WORK_A_TURN } from "../../../../src/node/pubsub/delivery-pace.js";

const LONG_BYTES = 1024 * 1024;

function newPace() {
  const time = { nowMs: 0, turns: [] as (() => void)[] };
  const after = (_delayMs: number, run: () => void) => {
    time.turns.push(run);
    return () => undefined;
  };
  return { time, pace: new DeliveryPace({ after, monotonicMs: () => time.nowMs }) };
}

test("publishers who each fill a turn have one in turns", () => {
  const { time, pace } = newPace();
  const published: string[] = [];
  for (const name of ["a", "b", "c"]) {
    const goOn = (): void => {
      while (!pace.mustWait(goOn)) {
        published.push(name);
        pace.note(LONG_BYTES, WORK_A_TURN);
      }
    };
    goOn();
  }
  const byTurn = Array.from({ length: 7 }, () => {
    const inTurn = published.splice(0).join();
    time.turns.shift()?.();
    return inTurn;
  });
  assert.deepEqual(byTurn, ["a", "a", "b", "c", "a", "b", "c"]);
});

test("nobody waits where as many messages come over a long time", () => {
  const { time, pace } = newPace();
  for (let i = 0; i < 2 * WORK_A_TURN; i += 1) {
    time.nowMs += 1;
    pace.note(10, 1);
  }
  assert.deepEqual(time.turns, []);
});
