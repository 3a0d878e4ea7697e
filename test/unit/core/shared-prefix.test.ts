import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { sharedPrefix } from "../../../src/core/shared-prefix.js";

const tail = fc
  .array(fc.constantFrom("\0", "a", "b", "\xff"), { maxLength: 5 })
  .map((codes) => codes.join(""));

test("it is the longest prefix of all keys", () => {
  fc.assert(
    fc.property(tail, tail, fc.array(tail, { minLength: 1, maxLength: 4 }), (prefix, middle, ends) => {
      const keys = ends.map((end) => prefix + middle + end).toSorted();
      let expected = keys[0];
      for (const key of keys) while (!key.startsWith(expected)) expected = expected.slice(0, -1);
      assert.equal(
        sharedPrefix(prefix, keys[0], (start) => keys.find((key) => key >= start)),
        expected,
      );
    }),
    { numRuns: 3_000 },
  );
});

test("it takes a dozen seeks at most, however the keys are nested", () => {
  const keys = Array.from({ length: 400 }, (_, i) => `${"p".repeat(200)}${"a/".repeat(i)}x`).toSorted();
  let seeks = 0;
  const shared = sharedPrefix("", keys[0], (start) => {
    seeks += 1;
    return keys.find((key) => key >= start);
  });
  assert.deepEqual([shared, seeks <= 12], ["p".repeat(200), true]);
});
