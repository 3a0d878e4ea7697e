import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import type { Stamp } from "../../../src/core/hybrid-clock.js";
import { BatchReader, BatchWriter } from "../../../src/eventual/batch.js";
import { type OwnRange, RecentWrites } from "../../../src/eventual/recent-writes.js";
import { ORIGINS } from "./record-generators.js";

const [SELF] = ORIGINS;

/** Writes of `keys`, one number each. */
function rangeOf(after: number, keys: readonly string[], value = "v"): OwnRange {
  const writer = new BatchWriter();
  const bytes = latin1ToBytes(value);
  const upTo = after + keys.length;
  for (const [i, key] of keys.entries()) {
    writer.plain(key, "string", 1_000 as Stamp, SELF, after + i + 1, 0, bytes, 0, bytes.length);
  }
  writer.advance(SELF, after, upTo);
  return { after, upTo, batch: writer.take() };
}

function contentOf({ batch }: OwnRange): { keys: string[]; advances: number[][] } {
  const reader = new BatchReader(batch);
  const keys: string[] = [];
  while (reader.next()) keys.push(reader.key);
  const advances = Array.from({ length: reader.advances }, (_, i) => [reader.after(i), reader.upTo(i)]);
  return { keys, advances };
}

test("what was written since something left goes as one range", () => {
  const recent = new RecentWrites();
  recent.add(rangeOf(4, ["a", "b"]));
  recent.add(rangeOf(6, ["a", "c", "d"]));
  const taken = recent.take(SELF, 4);
  assert.ok(taken !== undefined);
  assert.deepEqual([taken.after, taken.upTo], [4, 9]);
  assert.deepEqual(contentOf(taken), { keys: ["a", "b", "a", "c", "d"], advances: [[4, 9]] });
});

test("what has been taken is gone, and the next writes go on from there", () => {
  const recent = new RecentWrites();
  recent.add(rangeOf(0, ["a"]));
  assert.ok(recent.take(SELF, 0) !== undefined);
  assert.equal(recent.take(SELF, 0), undefined);
  assert.equal(recent.take(SELF, 1), undefined);
  recent.add(rangeOf(1, ["b"]));
  const next = recent.take(SELF, 1);
  assert.ok(next !== undefined);
  assert.deepEqual(contentOf(next), { keys: ["b"], advances: [[1, 2]] });
});

test("a range is only of all that is asked for", () => {
  const recent = new RecentWrites();
  recent.add(rangeOf(3, ["a"]));
  assert.equal(recent.take(SELF, 2), undefined, "writes before are missing");
  recent.add(rangeOf(4, ["b"]));
  recent.add(rangeOf(9, ["c"]));
  assert.equal(recent.take(SELF, 4), undefined, "writes between have left, and are not here");
});

test("more than a little is not kept, until it has been asked for", () => {
  const recent = new RecentWrites();
  const large = "x".repeat(40_000);
  recent.add(rangeOf(0, ["a"], large));
  recent.add(rangeOf(1, ["b"], large));
  recent.add(rangeOf(2, ["c"]));
  assert.equal(recent.take(SELF, 0), undefined);
  recent.add(rangeOf(3, ["d"]));
  assert.ok(recent.take(SELF, 3) !== undefined);
});

test("a replica that is far behind leaves them to one that has got the first of them otherwise", () => {
  const recent = new RecentWrites();
  recent.add(rangeOf(5, ["a"]));
  recent.add(rangeOf(6, ["b"]));
  assert.equal(recent.take(SELF, 1), undefined);
  assert.deepEqual(contentOf(recent.take(SELF, 6) ?? assert.fail()), { keys: ["b"], advances: [[6, 7]] });
});
