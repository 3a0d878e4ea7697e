import assert from "node:assert/strict";
import { test } from "node:test";
import { LogPace } from "../../../../../src/node/eventual/replicas/log-pace.js";
import { HandClock } from "../../../../support/hand-clock.js";

function begin() {
  const clock = new HandClock();
  let flushes = 0;
  const pace = new LogPace(clock, () => {
    flushes += 1;
  });
  return { clock, pace, flushes: () => flushes };
}

test("while little is written, the log's next write does not wait", () => {
  const { clock, pace } = begin();
  assert.equal(pace.mustWait(), false);
  pace.onGiven(true);
  assert.equal(pace.mustWait(), false);
  assert.equal(clock.pendingTimers, 0);
});

test("while much is written, it waits for turns of the event loop, and for no time", () => {
  const { clock, pace, flushes } = begin();
  pace.onGiven(false);
  assert.equal(pace.mustWait(), true);
  assert.equal(pace.mustWait(), true);
  assert.equal(clock.pendingTimers, 1);
  assert.equal(flushes(), 0);
  clock.advance(0);
  assert.equal(flushes(), 1);
  assert.equal(pace.mustWait(), false);
  assert.equal(clock.pendingTimers, 0);
});

test("the turns count from when the log could be written again", () => {
  const { clock, pace, flushes } = begin();
  pace.onGiven(false);
  clock.advance(1_000);
  assert.equal(flushes(), 0);
  assert.equal(pace.mustWait(), true);
});

test("what is given before the turns are over lets the log wait anew, or no more", () => {
  const { clock, pace, flushes } = begin();
  pace.onGiven(false);
  assert.equal(pace.mustWait(), true);
  pace.onGiven(true);
  assert.equal(pace.mustWait(), false);
  clock.advance(0);
  assert.equal(flushes(), 1);
  assert.equal(clock.pendingTimers, 0);
});
