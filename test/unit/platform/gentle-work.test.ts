/** The rests of the thread that writes, and what ends them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { closeGate, newGate, waitersAt } from "../../../src/platform/lmdb/gate.js";
import { GentleWork, hurry } from "../../../src/platform/lmdb/gentle-work.js";

/** Works for 10 ms, and stands still before; returns for how long the thread would have been blocked. */
function restOf(t: TestContext, waiters: Int32Array, stillMs = 0): number {
  let [nowMs, restedMs] = [0, 0];
  t.mock.method(performance, "now", () => nowMs);
  t.mock.method(Atomics, "wait", (words: Int32Array, i: number, value: number, forMs: number) => {
    if (words[i] !== value) return "not-equal";
    [nowMs, restedMs] = [nowMs + forMs, restedMs + forMs];
    return "timed-out";
  });
  const work = new GentleWork(waiters);
  nowMs += stillMs;
  for (let i = 0; i < 1280; i += 1) {
    nowMs += 1 / 128;
    work.step();
  }
  t.mock.restoreAll();
  return restedMs;
}

test("gentle work takes a fifth of the time, and all of it as long as anybody waits", (t) => {
  const waiters = waitersAt(newGate());
  assert.equal(restOf(t, waiters), 40);
  const [first, second] = [hurry(waiters), hurry(waiters)];
  first();
  assert.equal(restOf(t, waiters), 0);
  second();
  assert.equal(restOf(t, waiters), 40);
});

test("a process that exits does not wait for rests", (t) => {
  const gate = newGate();
  closeGate(gate, 0);
  assert.equal(restOf(t, waitersAt(gate)), 0);
});

test("a process that has stood still does not rest for that", (t) => {
  assert.ok(restOf(t, waitersAt(newGate()), 30_000) < 100);
});
