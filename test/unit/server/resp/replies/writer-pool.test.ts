/** Writers are used again, within a bound. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes } from "../../../../../src/core/bytes.js";
import { WriterPool } from "../../../../../src/server/resp/replies/writer-pool.js";

/** How many of so many writers that have held so much are given out again, empty. */
function keptOf(count: number, sizeBytes: number): number {
  const pool = new WriterPool();
  const first = new Set(Array.from({ length: count }, () => pool.take()));
  for (const writer of first) {
    writer.raw(allocBytes(sizeBytes), 0, sizeBytes);
    pool.give(writer);
  }
  return Array.from(first, () => pool.take()).filter((writer) => first.has(writer) && writer.length === 0)
    .length;
}

test("a message to thousands of subscribers needs no new memory the second time", () => {
  assert.equal(keptOf(10_000, 100), 10_000);
});

test("16 MiB are kept at most, and none of what a long reply has made large", () => {
  assert.deepEqual([keptOf(100, 256 * 1024), keptOf(1, 1024 * 1024)], [64, 0]);
});
