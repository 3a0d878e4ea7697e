import assert from "node:assert/strict";
import { test } from "node:test";
import { EndingKeys } from "../../../../src/node/requests/ending-keys.js";

test("a key is had until its transaction ends, whether or not anybody has asked before", () => {
  const keys = new EndingKeys();
  const endAsked = keys.begin(["a", "b"]);
  assert.equal(keys.has("b"), true);
  const endUnasked = keys.begin(["c"]);
  endAsked();
  assert.equal(keys.isEmpty, false);
  endUnasked();
  assert.deepEqual([keys.isEmpty, keys.has("a"), keys.has("c")], [true, false, false]);
});

test("a key of two transactions is had until the first ends, when the second ends unasked", () => {
  const keys = new EndingKeys();
  const endFirst = keys.begin(["a"]);
  keys.begin(["a"])();
  assert.equal(keys.has("a"), true);
  endFirst();
  assert.equal(keys.has("a"), false);
});

test("who waits for keys goes on once, when the last of them is free", () => {
  const keys = new EndingKeys();
  const ends = [keys.begin(["a"]), keys.begin(["b"])];
  let runs = 0;
  keys.after(["a", "b"], () => (runs += 1));
  ends[0]();
  assert.equal(runs, 0);
  ends[1]();
  ends[1]();
  assert.equal(runs, 1);
});

test("who waits for the transactions that have his keys now waits for none that begins later", () => {
  const ending = new EndingKeys();
  const [endFirst, endSecond] = [ending.begin(["a"]), ending.begin(["a", "b"])];
  let calls = 0;
  ending.afterPresent(["a", "b"], () => {
    calls += 1;
  });
  ending.begin(["b"]);
  endSecond();
  assert.equal(calls, 0);
  endFirst();
  assert.equal(calls, 1);
});

test("who waits for the only transaction does not have all of its keys listed", () => {
  const ending = new EndingKeys();
  let [looks, calls] = [0, 0];
  const keys = Object.defineProperty(["a", "b"], 1, { get: () => `b${(looks += 1)}` });
  const end = ending.begin(keys);
  ending.afterPresent(["a"], () => (calls += 1));
  assert.deepEqual([looks, calls], [0, 0]);
  end();
  assert.equal(calls, 1);
});
