/** The ranges that an etcd is asked for, against a sorted list that counts as etcd does. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { KeyRanges, OPEN } from "../../../../src/cli/import/etcd/key-ranges.js";

const KEYS = 200_000;

/** Keys have a character a byte. */
function positionOf(keys: readonly string[], bound: Buffer): number {
  const sought = bound.toString("latin1");
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle] < sought) low = middle + 1;
    else high = middle;
  }
  return low;
}

function walk(keys: readonly string[], prefix: string, pageKeys: number) {
  const ranges = new KeyRanges(Buffer.from(prefix, "latin1"));
  const found: string[] = [];
  let [counted, requests] = [0, 0];
  while (!ranges.isOver) {
    const start = positionOf(keys, ranges.first);
    const count = (ranges.end.equals(OPEN) ? keys.length : positionOf(keys, ranges.end)) - start;
    const page = keys.slice(start, start + Math.min(count, pageKeys));
    found.push(...page);
    counted += count;
    requests += 1;
    if (count <= pageKeys) ranges.widen();
    else ranges.goOn(Buffer.from(page[0], "latin1"), Buffer.from(page[pageKeys - 1], "latin1"), count);
  }
  return { found, counted, requests };
}

const hashed = (i: number): Buffer => createHash("sha1").update(String(i)).digest();

const SHAPES: Readonly<Record<string, (i: number) => string>> = {
  "padded numbers": (i) => `key:${String(i).padStart(12, "0")}`,
  "numbers, some the beginnings of others": (i) => String(i),
  paths: (i) => `/registry/pods/space-${i % 7}/app-${hashed(i).toString("hex")}`,
  "the highest and the lowest byte": (i) =>
    `\xff${i.toString(2).replaceAll("0", "\0").replaceAll("1", "\xff")}`,
};

for (const [shape, keyOf] of Object.entries(SHAPES)) {
  test(`all keys come once, and etcd counts each a few times: ${shape}`, () => {
    const keys = Array.from({ length: KEYS }, (_, i) => keyOf(i)).sort();
    const pageKeys = 200;
    const { found, counted, requests } = walk(keys, "", pageKeys);
    assert.ok(found.length === KEYS && found.every((key, i) => key === keys[i]), "these are other keys");
    // To the last key each time, it would be 500 times.
    assert.ok(counted < 80 * KEYS, `each is counted ${counted / KEYS} times`);
    assert.ok(requests < (2 * KEYS) / pageKeys, `${requests} requests`);
  });
}

test("only the keys with a prefix come, also in pages of one", () => {
  const keys = ["a", "a\xff", "b"]
    .flatMap((start) => Array.from({ length: 25_000 }, (_, i) => `${start}${i}`))
    .sort();
  for (const prefix of ["a", "a\xff", "b1", "c"]) {
    const wanted = keys.filter((key) => key.startsWith(prefix));
    for (const pageKeys of [1, 1_000]) assert.deepEqual(walk(keys, prefix, pageKeys).found, wanted, prefix);
  }
});
