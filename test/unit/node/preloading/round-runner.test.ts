import assert from "node:assert/strict";
import { test } from "node:test";
import { RoundRunner } from "../../../../src/node/preloading/round-runner.js";
import type { Rounds } from "../../../../src/node/preloading/rounds.js";
import { NOTHING_TO_PRELOAD } from "../../../../src/ports/preloader.js";

function newRunner() {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const after = (_delayMs: number, run: () => void) => {
    timers.push(run);
    return () => undefined;
  };
  const preloader = {
    isCold: true,
    holds: () => true,
    lacks: () => false,
    preload: () => NOTHING_TO_PRELOAD,
  };
  const runner = new RoundRunner(preloader, { after, monotonicMs: () => nowMs });
  function* working(timeMs: number): Rounds {
    for (let left = timeMs; left > 0; left -= 0.25) {
      nowMs += 0.25;
      yield [];
    }
  }
  const done: object[] = [];
  const start = (owner: object, timeMs: number): void => {
    if (runner.start(working(timeMs), owner, () => done.push(owner)).isDone) done.push(owner);
  };
  /** Ends the turn and all that follow; returns how long each took. */
  const turns = (): number[] => {
    const timesMs = [nowMs];
    while (timers.length > 0) {
      const beganMs = nowMs;
      for (const run of timers.splice(0)) run();
      timesMs.push(nowMs - beganMs);
    }
    return timesMs;
  };
  return { preloader, start, turns, done };
}

for (const timeMs of [0.5, 10]) {
  test(`a hundred preloads of ${timeMs} ms share a few milliseconds a turn, and another owner's passes them`, () => {
    const { start, turns, done } = newRunner();
    const [busy, other] = [{}, {}];
    for (let i = 0; i < 100; i += 1) start(busy, timeMs);
    start(other, 0.5);
    assert(Math.max(...turns()) <= 5);
    assert.equal(done.length, 101);
    assert(done.indexOf(other) < 10);
  });
}

test("they end when the store is warm", () => {
  const { preloader, start, turns, done } = newRunner();
  start({}, 100);
  preloader.isCold = false;
  assert.deepEqual([turns(), done.length], [[1, 0], 1]);
});
