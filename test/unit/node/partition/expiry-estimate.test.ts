import assert from "node:assert/strict";
import { test } from "node:test";
import type { Key } from "../../../../src/core/bytes.js";
import { averageTimeToLive, typicalTables } from "../../../../src/node/partition/expiry-estimate.js";
import { expiryKey } from "../../../../src/node/partition/expiry-table.js";
import type { GroupStore, StoredValue } from "../../../../src/ports/storage-engine.js";

const NOW_MS = 1_800_000_000_000;
const NOTHING = { bytes: Buffer.alloc(0), start: 0, end: 0 } as unknown as StoredValue;

/** An `expiry` table with keys that live so long, which counts what is read of it. */
function tableOf(timesMs: readonly number[]): Pick<GroupStore, "count" | "range"> & { reads: number } {
  const keys = timesMs.map((timeMs, i) => expiryKey(NOW_MS + timeMs, `k${i}`)).sort();
  return {
    reads: 0,
    count: () => keys.length,
    *range(_table, options): IterableIterator<[Key, StoredValue]> {
      const start = options?.start ?? "";
      let at = keys.findIndex((key) => key >= start);
      for (; at >= 0 && at < keys.length; at += 1) {
        this.reads += 1;
        yield [keys[at], NOTHING];
      }
    },
  };
}

const KEYS = 20_000;
const times = (timeOf: (i: number) => number): number[] => Array.from({ length: KEYS }, (_, i) => timeOf(i));

test("the average time to live is that of the keys, whether they lie evenly or in heaps, for a few hundred reads", () => {
  const cases: readonly (readonly [name: string, timesMs: readonly number[]])[] = [
    ["one", [5_000]],
    ["a few", [10, 1_000, 1_000_000]],
    ["an hour each, written through an hour", times((i) => (i * 3_600_000) / KEYS)],
    ["an hour each, written at once", times(() => 3_600_000)],
    ["minutes and days", times((i) => (i % 2 === 0 ? 60_000 : 86_400_000))],
  ];
  for (const [name, timesMs] of cases) {
    const table = tableOf(timesMs);
    const realMs = timesMs.reduce((sum, timeMs) => sum + timeMs, 0) / timesMs.length;
    const ratio = averageTimeToLive(table, NOW_MS) / realMs;
    assert.ok(ratio > 0.7 && ratio < 1.4, `${name}: ${ratio} of what it is`);
    assert.ok(table.reads < 400, `${name}: ${table.reads} reads`);
  }
  assert.equal(averageTimeToLive(tableOf([]), NOW_MS), 0);
});

test("of large tables the median is read, and of small ones several, whatever one tag has filled", () => {
  const sampled = (counts: readonly number[]) => {
    const tables = counts.map((length) => tableOf(Array.from({ length }, (_, i) => i + 1)));
    return typicalTables(tables).map((table) => table.count("expiry"));
  };
  assert.deepEqual(sampled([900, 310, 300, 320]), [310]);
  assert.deepEqual(sampled([0, 900, 20, 21, 22, 23]), [900, 20, 21, 22]);
});
