/** The map for keys that come and go, beside a `Map`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ChurnMap } from "../../../src/core/churn-map.js";

function filled(count: number): ChurnMap<number, number> {
  const map = new ChurnMap<number, number>();
  for (let key = 0; key < count; key += 1) map.set(key, key);
  return map;
}

test("it holds what a Map holds, whether it is small or large", () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(9)), { maxLength: 60, size: "max" });
  fc.assert(
    fc.property(fc.constantFrom(0, 300), steps, (count, all) => {
      const map = filled(count);
      const model = new Map([...map.keys()].map((key) => [key, key]));
      for (const [value, [isSet, key]] of all.entries()) {
        for (const each of [map, model]) {
          if (isSet) each.set(key, value);
          else each.delete(key);
        }
        assert.deepEqual(
          [map.size, map.has(key), map.get(key)],
          [model.size, model.has(key), model.get(key)],
        );
      }
      const values = [...map.values()];
      assert.deepEqual(new Map([...map.keys()].map((key, i) => [key, values[i]])), model);
    }),
  );
});

test("every key comes once while they are deleted, and no entry is left", (t) => {
  const map = filled(1_000);
  const deletions = t.mock.method(Map.prototype, "delete").mock;
  let visited = 0;
  for (const key of map.keys()) {
    visited += 1;
    map.delete(key);
  }
  assert.deepEqual([visited, map.size, deletions.callCount()], [1_000, 0, 1_000]);
});
