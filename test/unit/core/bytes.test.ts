/** Copies of bytes, which take other ways by their size and by whether their memory is shared. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes, allocSharedBytes, copyBytes, copyInto, writeU48 } from "../../../src/core/bytes.js";

const SIZES = [0, 32, 33, 255, 256, 5_000];
const TOTAL = 5_010;
const counting = (sizeBytes: number, from: number) =>
  Array.from({ length: sizeBytes }, (_, i) => (from + i) % 251);

test("a copy has the bytes asked for, and touches no others", () => {
  for (const allocSource of [allocBytes, allocSharedBytes]) {
    const source = allocSource(TOTAL + 1).subarray(1);
    source.set(counting(TOTAL, 0));
    for (const size of SIZES) {
      // From the middle, from the beginning, and all of it.
      for (const [from, start] of [
        [source, 3],
        [source.subarray(3), 0],
        [source.subarray(3, 3 + size), 0],
      ] as const) {
        assert.deepEqual([...copyBytes(from, start, start + size)], counting(size, 3));
        for (const target of [allocBytes(TOTAL), allocSharedBytes(TOTAL)]) {
          copyInto(target, 2, from, start, start + size);
          assert.deepEqual([...target], [0, 0, ...counting(size, 3), ...new Uint8Array(TOTAL - size - 2)]);
        }
      }
    }
  }
});

test("six bytes are written as Node.js writes them", () => {
  for (const value of [
    0,
    1,
    2 ** 24 - 1,
    2 ** 24,
    2 ** 31,
    2 ** 32 + 5,
    2 ** 47 + 0x1234_5678,
    2 ** 48 - 1,
  ]) {
    const [ours, theirs] = [allocBytes(8), allocBytes(8)];
    writeU48(ours, 1, value);
    theirs.writeUIntLE(value, 1, 6);
    assert.deepEqual(ours, theirs);
  }
});
