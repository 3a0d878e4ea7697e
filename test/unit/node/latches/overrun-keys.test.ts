import assert from "node:assert/strict";
import { test } from "node:test";
import { OverrunKeys } from "../../../../src/node/latches/overrun-keys.js";

function overrun() {
  let nowMs = 0;
  const keys = new OverrunKeys(() => nowMs);
  return (atMs: number): OverrunKeys => {
    nowMs = atMs;
    return keys;
  };
}

const ALL = ["a", "b", "c"];

test("keys are noted once rounds have been losing for half a second", () => {
  const at = overrun();
  at(1_000).onLost(["a"]);
  at(1_499).onLost(["b"]);
  assert.deepEqual(at(1_499).among(ALL), []);
  at(1_500).onLost(["c"]);
  assert.deepEqual(at(1_500).among(ALL), ["c"]);
});

test("nodes forget their keys at the same moment, whenever they noted them, and each gives the others time again", () => {
  for (const sinceMs of [10_000, 19_000]) {
    const at = overrun();
    at(sinceMs).onLost(["a"]);
    at(sinceMs + 500).onLost(["a"]);
    assert.deepEqual(at(19_999).among(ALL), ["a"]);
    assert.deepEqual(at(20_000).among(ALL), []);
    at(20_001).onLost(["a"]);
    assert.deepEqual(at(20_001).among(ALL), []);
  }
});

test("while nodes take turns no key is noted, and those from before are forgotten", () => {
  const at = overrun();
  for (const atMs of [1_000, 1_500]) at(atMs).onLost(["a"]);
  at(2_000).onWaited();
  for (const atMs of [2_100, 2_999]) at(atMs).onLost(["b"]);
  assert.deepEqual([at(2_999).isInTurns, at(2_999).among(ALL)], [true, []]);
  for (const atMs of [3_000, 3_500]) at(atMs).onLost(["c"]);
  assert.deepEqual([at(3_500).isInTurns, at(3_500).among(ALL)], [false, ["c"]]);
});
