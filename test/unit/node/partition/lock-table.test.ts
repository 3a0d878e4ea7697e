import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../sim/world/random.js";
import { listOf } from "../../../../src/core/lists.js";
import { type LockHolder, LockTable } from "../../../../src/node/partition/lock-table.js";

test("each key has its holder, however seldom anybody asks", () => {
  const random = new SeededRandom(1);
  const keys = listOf(12, String);
  const table = new LockTable();
  const holders: LockHolder[] = [];
  const holderOf = (key: string) => holders.find(({ locked }) => locked.includes(key))?.id;
  for (let step = 0; step < 5_000; step += 1) {
    const [leaving] = holders.splice(random.below(4), 1) as (LockHolder | undefined)[];
    if (leaving === undefined) {
      const wanted = listOf(random.below(4), () => keys[random.below(keys.length)]);
      const holder = { id: `t${step}`, locked: wanted.filter((key) => holderOf(key) === undefined) };
      holders.push(holder);
      table.lock(holder);
    } else table.unlock(leaving);
    assert.equal(
      table.isEmpty,
      holders.every(({ locked }) => locked.length === 0),
    );
    if (random.below(5) === 0) for (const key of keys) assert.equal(table.holderOf(key), holderOf(key));
  }
});
