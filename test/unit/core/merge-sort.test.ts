import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { listOf } from "../../../src/core/lists.js";
import { sortedPlaces } from "../../../src/core/merge-sort.js";
import { atOnce } from "../../../src/core/work.js";

test("any number of keys is sorted as V8 sorts them, with few ties and with many", () => {
  const random = new SeededRandom(1);
  for (const count of [0, 1, 7, 8, 9, 17, 1_000, 4_096, 4_097, 20_001]) {
    for (const kinds of [1, 10, 2 ** 30]) {
      const keys = listOf(count, () => random.pick([-1 / 0, 1 / 0, ...listOf(8, () => random.below(kinds))]));
      const ties = listOf(count, () => random.below(50));
      const compareTies = (a: number, b: number) => ties[a] - ties[b];
      const expected = [...keys.keys()].sort((a, b) =>
        keys[a] === keys[b] ? compareTies(a, b) : keys[a] - keys[b],
      );
      assert.deepEqual([...atOnce(sortedPlaces(Float64Array.from(keys), compareTies))], expected);
    }
  }
});

test("a step compares a few thousand, however many there are", () => {
  let [compared, most] = [0, 0];
  const compareTies = (a: number, b: number) => {
    compared += 1;
    return b - a;
  };
  atOnce(sortedPlaces(new Float64Array(100_000), compareTies), () => {
    most = Math.max(most, compared);
    compared = 0;
  });
  assert.ok(most > 0 && Math.max(most, compared) < 8_192, `${most} in one step`);
});
