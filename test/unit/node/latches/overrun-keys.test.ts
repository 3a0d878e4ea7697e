import assert from "node:assert/strict";
import { test } from "node:test";
import { OverrunKeys } from "../../../../src/node/latches/overrun-keys.js";

function overrun() {
  let nowMs = 0;
  const keys = new OverrunKeys({ monotonicMs: () => nowMs }, () => nowMs);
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

test("losses that are far apart do not add up", () => {
  const at = overrun();
  for (const atMs of [1_000, 2_001, 3_002]) at(atMs).onLost(["a"]);
  assert.deepEqual(at(3_002).among(ALL), []);
});

test("a round that takes turns with other nodes notes no key, and one on other keys does", () => {
  const at = overrun();
  at(2_000).onWaited(["a"]);
  for (const atMs of [2_100, 2_900]) {
    at(atMs).onLost(["a", "b"]);
    at(atMs).onLost(["c"]);
  }
  assert.deepEqual([at(2_999).isInTurns, at(2_999).among(ALL)], [true, ["c"]]);
  for (const atMs of [5_000, 5_500]) at(atMs).onLost(["a", "b"]);
  assert.deepEqual([at(5_500).isInTurns, at(5_500).among(ALL)], [false, ALL]);
});
