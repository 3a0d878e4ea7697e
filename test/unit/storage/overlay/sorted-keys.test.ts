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
    for (const key of round % 3 === 0 ? added.sort() : added) sorted.add(key);
    const prefix = round % 50 === 0 ? "" : anyKey().slice(0, 1 + random.below(3));
    for (const key of present) if (key.startsWith(prefix) && present.delete(key)) sorted.delete(key);
    for (const start of round % 4 === 0 ? [anyKey(), anyKey(), "", "z"] : [anyKey()]) {
      const expected = [...present].filter((key) => key >= start).sort();
      assert.deepEqual(keysFrom(sorted, start, false), expected);
      assert.deepEqual(keysFrom(sorted, start, true), expected.slice(present.has(start) ? 1 : 0));
    }
  }
});

function manyKeys(): SortedKeys {
  const sorted = new SortedKeys();
  for (let i = 0; i < 50_000; i += 1) sorted.add(`${100_000 + ((i * 7_919) % 50_000)}`);
  return sorted;
}

test("to find one of many new keys, few are sorted", (t) => {
  // `t.mock.method` takes no array.
  const before: unknown = Reflect.get(Array.prototype, "sort");
  t.after(() => Object.assign(Array.prototype, { sort: before }));
  let sortedKeys = 0;
  function sort(this: string[]): string[] {
    sortedKeys += this.length;
    return Object.assign(this, this.toSorted());
  }
  Object.assign(Array.prototype, { sort });
  assert.equal(manyKeys().from("125000", true).key, "125001");
  assert(sortedKeys > 0 && sortedKeys < 1_000, `${sortedKeys}`);
});

test("two cursors do not disturb each other", () => {
  const sorted = manyKeys();
  const cursors = [sorted.from("130000", false), sorted.from("", false)];
  for (let i = 0; i < 20_000; i += 1) {
    assert.deepEqual(
      cursors.map(({ key }) => Number(key)),
      [130_000 + i, 100_000 + i],
    );
    for (const cursor of cursors) cursor.advance();
  }
});
