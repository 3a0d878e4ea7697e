import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../sim/world/random.js";
import { listOf } from "../../../../src/core/lists.js";
import { SortedKeys } from "../../../../src/storage/overlay/sorted-keys.js";

function keysFrom(sorted: SortedKeys, start: string, exclusive: boolean): string[] {
  const keys: string[] = [];
  for (const cursor = sorted.from(start, exclusive); cursor.key !== undefined; cursor.advance())
    keys.push(cursor.key);
  return keys;
}

test("keys are listed in order from any start, while thousands come, and go in stretches", () => {
  const random = new SeededRandom(1);
  const anyKey = () => `${random.below(5_000)}`;
  const [sorted, present] = [new SortedKeys(), new Set<string>()];
  for (let round = 0; round < 200; round += 1) {
    const added = [...new Set(listOf(random.below(600), anyKey))].filter((key) => !present.has(key));
    for (const key of added) present.add(key);
    sorted.add(added);
    const prefix = round % 50 === 0 ? "" : anyKey().slice(0, 1 + random.below(3));
    for (const key of present) if (key.startsWith(prefix) && present.delete(key)) sorted.delete(key);
    for (const start of ["", anyKey(), anyKey(), "z"]) {
      const expected = [...present].filter((key) => key >= start).sort();
      assert.deepEqual(keysFrom(sorted, start, false), expected);
      assert.deepEqual(keysFrom(sorted, start, true), expected.slice(present.has(start) ? 1 : 0));
    }
  }
});
