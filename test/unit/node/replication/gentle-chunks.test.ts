/** The size of a paced snapshot's chunks, by how long their way takes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GentleChunks } from "../../../../src/node/replication/gentle-chunks.js";

function recordsAfter(roundsMs: readonly number[]): number[] {
  const chunks = new GentleChunks();
  return roundsMs.map((tookMs) => chunks.nextRecords(tookMs));
}

test("a node that is near gets small chunks, one that is far larger ones", () => {
  assert.deepEqual(recordsAfter([1, 3, 9]), [512, 512, 512]);
  assert.deepEqual(recordsAfter([39, 40, 60]), [512, 5120, 5120]);
});

test("a slow beginning does not keep them large", () => {
  const records = recordsAfter([5, 40, 40, 40, 40, 40, 40, 40, 40, 3]);
  assert.deepEqual(records.slice(-3), [5120, 512, 512]);
});
