/** What random draws give, of few items and of so many that the reply is sent in parts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { execute } from "../../../../src/server/execute.js";
import { plain } from "../../../support/commands.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;
const SIZE = 12_000;

const TYPES = [
  { add: "SADD", item: (i: number) => [`m${i}`], draw: "SRANDMEMBER", option: [] },
  { add: "HSET", item: (i: number) => [`m${i}`, `${i}`], draw: "HRANDFIELD", option: ["WITHVALUES"] },
  { add: "ZADD", item: (i: number) => [`${i}`, `m${i}`], draw: "ZRANDMEMBER", option: ["WITHSCORES"] },
];

for (const { add, item, draw, option } of TYPES) {
  /** Returns what draws so many of `size` items. Each item's value or score is the number in its name. */
  async function filled(size: number): Promise<(count: number) => Promise<string[]>> {
    const database = new MemoryDatabase({ clock: new HandClock() });
    await execute(database, CONTEXT, [add, "k", ...listOf(size, item).flat()]);
    return async (count) => {
      const reply = await execute(database, CONTEXT, [draw, "k", `${count}`, ...option]);
      const texts = [plain(reply)].flat(2).map(String);
      if (option.length === 0) return texts;
      const names = texts.filter((_, i) => i % 2 === 0);
      assert.deepEqual(
        listOf(names.length, (i) => `m${texts[2 * i + 1]}`),
        names,
      );
      return names;
    };
  }

  test(`${draw} with a positive count gives no item twice`, async () => {
    const drawn = await filled(SIZE);
    for (const count of [1, 100, 9_000, SIZE]) assert.equal(new Set(await drawn(count)).size, count);
  });

  test(`${draw} with a negative count gives each item about as often, in no order`, async () => {
    const names = await (await filled(4))(-SIZE);
    const pairs = listOf(SIZE / 2, (i) => `${names[2 * i]} ${names[2 * i + 1]}`);
    const counts = [...new Set(pairs)].map((pair) => pairs.filter((other) => other === pair).length);
    assert.equal(counts.length, 16);
    assert.ok(Math.min(...counts) > 280 && Math.max(...counts) < 470, counts.join());
  });

  test(`${draw} with a negative count draws from all of a large collection`, async () => {
    const drawn = await filled(SIZE);
    assert.ok(new Set(await drawn(-100)).size > 90);
    // 1 − 1/e of them are expected.
    const share = new Set(await drawn(-SIZE)).size / SIZE;
    assert.ok(share > 0.6 && share < 0.66, `${share}`);
  });
}
