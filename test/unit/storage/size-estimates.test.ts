/** The sizes of groups, by the numbers of their entries and a look at the first. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../../src/core/bytes.js";
import { groupOf, keyspaceId, partitionId } from "../../../src/core/ids.js";
import { type OutlinedGroup, SizeEstimates } from "../../../src/storage/size-estimates.js";

function outlined(keyspace: number, count: number, firstBytes: number): OutlinedGroup {
  const entry = ["", { bytes: EMPTY_BYTES, start: 0, end: firstBytes }] as const;
  const outline = () => ({ count, unsavedBytes: 0, entries: () => [entry] });
  return { group: groupOf(keyspaceId(keyspace), partitionId(0)), tables: [{ outline }] };
}

test("a keyspace whose first values are huge is taken for no more than all, and leaves the others their size", () => {
  const groups = [outlined(1, 1e7, 200_000), outlined(2, 1e7, 1_000)];
  const sizes = new SizeEstimates().of(groups, { bytesMin: 0, bytesMax: 1e10 });
  assert.deepEqual([...sizes.values()], [5e9, 5e9]);
});

test("values that grow are noticed, though they stay as many", () => {
  const estimates = new SizeEstimates();
  const sizeWith = (valueBytes: number) =>
    [...estimates.of([outlined(1, 1_000, valueBytes)], { bytesMin: 0, bytesMax: 1e10 }).values()][0];
  assert.equal(sizeWith(50), 50_000);
  const later = Array.from({ length: 120 }, () => sizeWith(4_000));
  assert.deepEqual([later[0], later.at(-1)], [50_000, 4_000_000]);
});
