import assert from "node:assert/strict";
import { test } from "node:test";
import { CheckpointSpacing } from "../../../../src/node/replication/checkpoint-spacing.js";

const MIB = 1024 * 1024;

test("a node is busy until one fill takes ten seconds, and a burst after that is saved as usual", () => {
  const spacing = new CheckpointSpacing(512 * MIB);
  const allowedAfter = (fills: number, sinceMs: number): number => {
    spacing.onBegun({ dirtyBytes: fills * 32 * MIB, writtenBytes: fills * 64 * MIB }, sinceMs);
    return spacing.fillsAllowed(0);
  };
  assert.deepEqual(
    [allowedAfter(2, 500), allowedAfter(2, 500), allowedAfter(1.5, 10_100), allowedAfter(1, 10_100)],
    [1, 3, 3, 1],
  );
  assert.equal(allowedAfter(3, 500), 1);
});
