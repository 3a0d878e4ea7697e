/** How much one call of HSCAN, SSCAN and ZSCAN goes through. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { systemClock } from "../../../../src/platform/clock.js";
import { argsOf, type Plain, plain } from "../../../support/commands.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

const KINDS = [
  { name: "HSCAN", add: (item: string) => ["HSET", "c", item, "1"], width: 2 },
  { name: "SSCAN", add: (item: string) => ["SADD", "c", item], width: 1 },
  { name: "ZSCAN", add: (item: string) => ["ZADD", "c", "1", item], width: 2 },
];

const named = (count: number, sizeBytes = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${i}:`.padEnd(sizeBytes, "a"));

function filled({ name, add, width }: (typeof KINDS)[number], items: readonly string[]) {
  const database = new MemoryDatabase({ clock: systemClock() });
  for (const item of items) database.execute(argsOf(...add(item)));
  const ask = (cursor: string, ...options: string[]): Plain =>
    plain(database.execute(argsOf(name, "c", cursor, "COUNT", "100000000", ...options)));
  /** The fields or members of each call. */
  const scan = (...options: string[]): string[][] => {
    const pages: string[][] = [];
    let cursor = "0";
    do {
      const [next, page] = ask(cursor, ...options) as [string, string[]];
      assert.ok(next === "0" || Number(next) > Number(cursor), "a call gets further");
      pages.push(page.filter((_, i) => i % width === 0));
      cursor = next;
    } while (cursor !== "0");
    return pages;
  };
  return { ask, scan };
}

for (const kind of KINDS) {
  describe(`${kind.name} with a huge COUNT`, () => {
    it("gives 10,000 items in one call", () => {
      assert.deepEqual(
        filled(kind, named(10_000))
          .scan()
          .map((page) => page.length),
        [10_000],
      );
    });

    it("gives more in several calls, each once, and counts those that do not match", () => {
      const items = named(21_000);
      const { scan } = filled(kind, items);
      const pages = scan();
      assert.equal(pages.length, 3);
      assert.deepEqual(pages.flat().toSorted(), items.toSorted());
      assert.deepEqual(scan("MATCH", "none"), [[], [], []]);
    });

    it("ends a call at 4 MiB, and sooner when its pattern is costly", () => {
      const items = named(100, 100_000);
      const { scan } = filled(kind, items);
      const pages = scan();
      assert.equal(pages.length, 3);
      assert.deepEqual(pages.flat().toSorted(), items.toSorted());
      assert.ok(scan("MATCH", `*${"?".repeat(256)}*`).length >= 20);
    });

    it("searches for a literal of any length, and for 256 bytes with wildcards", () => {
      const items = named(1, 5_000);
      const { ask, scan } = filled(kind, items);
      const any = "?".repeat(1_000);
      assert.deepEqual(scan("MATCH", `${any}*${"a".repeat(1_000)}*${"?".repeat(256)}*${any}`), [items]);
      assert.match(String(ask("0", "MATCH", `*?${"a".repeat(256)}*`)), /^-BAD_REQUEST .* at most 256 bytes$/);
    });
  });
}

it("HSCAN counts the bytes of values", () => {
  const value = "v".repeat(100_000);
  const { scan } = filled({ ...KINDS[0], add: (item) => ["HSET", "c", item, value] }, named(100));
  assert.equal(scan().length, 3);
});
