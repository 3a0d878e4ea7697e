import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../../../src/core/lists.js";
import { PurgePace } from "../../../../src/node/requests/purge-pace.js";

/** Of a partition in which all keys are due. `added`: by clients, during each batch. */
function batches(pace: PurgePace<string>, isCold: boolean, added = 0): number[] {
  let expiring = 100_000;
  return listOf(4, () => {
    const keys = pace.keysMax("a", { expiring }, isCold);
    pace.onBatch("a", { expiring }, keys);
    expiring += added - keys;
    return keys;
  });
}

test("batches grow in a warm store, and begin small again when nothing was due", () => {
  const pace = new PurgePace<string>();
  assert.deepEqual(batches(pace, false), [16, 160, 448, 1_000]);
  pace.onBatch("a", { expiring: 1 }, 0);
  assert.equal(batches(pace, false)[0], 16);
});

test("partitions share a turn's work there, and take on top of it what clients add", () => {
  const pace = new PurgePace<string>();
  for (let i = 0; i < 11; i += 1) pace.onBatch(`${i}`, { expiring: 9 }, 1);
  assert.deepEqual(batches(pace, false), [12, 35, 81, 128]);
  assert.deepEqual(batches(pace, false, 500).slice(1), [628, 628, 628]);
});

test("in a cold one they stay ahead of the clients", () => {
  assert.deepEqual(batches(new PurgePace(), true, 500), [16, 628, 628, 628]);
});

test("keys whose purge has failed do not count as added", () => {
  const pace = new PurgePace<string>();
  pace.onBatch("a", { expiring: 9 }, 1);
  pace.onFailed("a");
  assert.equal(pace.keysMax("a", { expiring: 9 }, true), 128);
});

test("partitions share them, as long as they are purged here", () => {
  const pace = new PurgePace<string>();
  for (const other of "bcd") pace.onBatch(other, { expiring: 9 }, 1);
  assert.deepEqual(batches(pace, true), [16, 32, 32, 32]);
  pace.keepOnly((partition) => partition === "b");
  assert.deepEqual(batches(pace, true), [16, 64, 64, 64]);
});
