import assert from "node:assert/strict";
import { test } from "node:test";
import type { Key } from "../../../../src/core/bytes.js";
import { type SampledKey, sampleKeys } from "../../../../src/node/partition/key-sample.js";
import { measureIn } from "../../../../src/node/partition/record-size.js";
import type { GroupStore, StoredValue } from "../../../../src/ports/storage-engine.js";
import { Seeded } from "../../../support/seeded.js";
import { apply, machineOn, newStore } from "./partition-fixture.js";

/** A `data` table, which counts what is read of it. */
function tableOf(sizes: ReadonlyMap<Key, number>): Pick<GroupStore, "range"> & { reads: number } {
  const keys = [...sizes.keys()].sort();
  const indexOf = (start: Key): number => {
    let [low, high] = [0, keys.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (keys[middle] < start) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  return {
    reads: 0,
    *range(_table, { prefix = "", start = "" } = {}): IterableIterator<[Key, StoredValue]> {
      for (let at = indexOf(start < prefix ? prefix : start); keys[at]?.startsWith(prefix); at += 1) {
        this.reads += 1;
        yield [keys[at], { start: 0, end: sizes.get(keys[at]) } as unknown as StoredValue];
      }
    },
  };
}

const sumOf = (keys: readonly SampledKey[], prefix: string): number =>
  keys
    .filter(({ key }) => key.startsWith(prefix))
    .reduce((sum, { sizeBytes, standsFor }) => sum + sizeBytes * standsFor, 0);

test("a sample tells what share of the room each folder takes, for few reads", () => {
  const sizes = new Map<Key, number>();
  for (let i = 0; i < 60_000; i += 1) sizes.set(`user:${i}:name`, 100);
  for (let i = 0; i < 20_000; i += 1) sizes.set(`photo:${(i * 2654435761) >>> 0}`, 1000);
  for (let i = 0; i < 5; i += 1) sizes.set(`lonely${i}`, 100);
  const table = tableOf(sizes);
  const random = new Seeded(7);
  const rounds = 48;
  const keys = Array.from({ length: rounds }, () => sampleKeys(table, random)).flat();
  assert.ok(table.reads < 1_000 * rounds, `${table.reads} reads`);
  for (const [prefix, realBytes] of [
    ["user:", 60_000 * 115],
    ["photo:", 20_000 * 1015],
  ] as const) {
    const scale = sizes.size / keys.reduce((sum, { standsFor }) => sum + standsFor, 0);
    const ratio = (scale * sumOf(keys, prefix)) / realBytes;
    assert.ok(ratio > 0.7 && ratio < 1.4, `${prefix} ${ratio} of what it is`);
  }
});

test("a small partition is told as it is", () => {
  const table = tableOf(
    new Map([
      ["a", 1],
      ["a:b", 2],
      ["c", 3],
    ]),
  );
  assert.deepEqual(sampleKeys(table, new Seeded(1)), [
    { key: "a", sizeBytes: 2, standsFor: 1 },
    { key: "a:b", sizeBytes: 5, standsFor: 1 },
    { key: "c", sizeBytes: 4, standsFor: 1 },
  ]);
  assert.deepEqual(sampleKeys(tableOf(new Map()), new Seeded(1)), []);
});

test("the pages that a sample reads of collections count as read, and none is read to find a branch", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  const element = "x".repeat(200_000);
  const commands = Array.from({ length: 64 }, (_, i) => [
    "RPUSH",
    String.fromCharCode(48 + i),
    element,
    element,
  ]);
  apply(machine, { session: 1, sequence: 1, commands });
  let readBytes = 0;
  const read = (page: number) => {
    const node = machine.view.pages.read(page);
    readBytes += node.end - node.start;
    return node;
  };
  const measure = measureIn({ read });
  sampleKeys(store, new Seeded(1), measure);
  assert.ok(readBytes > 0 && readBytes < 40_000_000, `${readBytes} bytes of pages were read`);
  let toldBytes = 0;
  readBytes = 0;
  measure(store.get("data", "0")!, (sizeBytes) => {
    toldBytes += sizeBytes;
  });
  assert.equal(toldBytes, readBytes);
  const costly = sampleKeys(store, new Seeded(1), (_, onRead) => {
    onRead(4_000_000);
    return 1;
  });
  assert.equal(costly.length, 16, "the walk ends with the first neighbours");
});

test("keys with a long prefix in common take no more reads for it", () => {
  const table = tableOf(new Map(Array.from({ length: 100 }, (_, i) => [`${"p".repeat(980)}${i}`, 10])));
  assert.ok(sampleKeys(table, new Seeded(1)).length > 0);
  assert.ok(table.reads < 200, `${table.reads} reads`);
});
