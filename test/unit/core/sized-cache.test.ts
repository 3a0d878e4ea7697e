import assert from "node:assert/strict";
import { test } from "node:test";
import { SizedCache } from "../../../src/core/sized-cache.js";

test("a cache forgets what was not used for longest, keeps the newest whatever its size, and tells of all that goes", () => {
  const forgotten: string[] = [];
  const cache = new SizedCache<number, string>({
    sizeBytesMax: 6,
    sizeOf: ({ length }) => length,
    onForgotten: (value) => forgotten.push(value),
  });
  for (const [key, value] of ["aa", "bb", "cc"].entries()) cache.add(key, value);
  cache.use(0);
  cache.add(1, "other");
  cache.add(3, "d");
  assert.deepEqual([cache.values(), forgotten], [["aa", "bb", "d"], ["cc"]]);
  cache.add(4, "far too long");
  assert.deepEqual(cache.values(), ["far too long"]);
  cache.clear();
  assert.deepEqual([cache.has(4), forgotten.length], [false, 5]);
});
