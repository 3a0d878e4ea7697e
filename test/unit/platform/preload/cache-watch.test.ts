import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { CacheWatch } from "../../../../src/platform/lmdb/preload/cache-watch.js";

function watched(sizeBytes: number) {
  const file = { sizeBytes, takeSlowReads: () => 0 };
  const counters = { majorFaults: 0, readBytes: 0 };
  const watch = new CacheWatch(file, { fileBytesMin: 10, roomBytes: 100 }, () => ({ ...counters }));
  const isColdAfter = (lookups: number, { faults = 0, pages = 0, slowReads = 0 } = {}): boolean => {
    watch.noteSlowReads(slowReads);
    counters.majorFaults += faults;
    counters.readBytes += 4_096 * pages;
    for (let i = 0; i < lookups; i += 1) watch.noteLookup();
    return watch.isCold;
  };
  return { file, watch, isColdAfter };
}

test("a store begins cold, and stays so for as long as its own reads come from the disk", () => {
  for (const quiet of [
    { pages: 15, slowReads: 1_000 },
    { pages: 1_000, slowReads: 15 },
  ]) {
    const { isColdAfter } = watched(50);
    const busy = { pages: 16, slowReads: 16 };
    assert.deepEqual(
      [isColdAfter(0), isColdAfter(4_096, busy), isColdAfter(4_096, quiet)],
      [true, true, false],
    );
  }
});

test("page faults make it cold soon; rare ones and other reads do not", () => {
  const { isColdAfter } = watched(50);
  isColdAfter(4_096);
  for (let i = 0; i < 3; i += 1) assert.equal(isColdAfter(4_096, { faults: 15, pages: 1_000 }), false);
  assert.equal(isColdAfter(32, { faults: 16 }), true);
});

test("a small store is never cold, and one that grows gets beyond memory", () => {
  const { file, watch, isColdAfter } = watched(5);
  const states = [5, 50, 500].map((sizeBytes) => {
    file.sizeBytes = sizeBytes;
    return `${isColdAfter(4_096, { faults: 100 })} ${watch.isBeyondMemory}`;
  });
  assert.deepEqual(states, ["false false", "true false", "true true"]);
});

test("in a container, a file has no more room than the process leaves", {
  skip: process.platform !== "linux",
}, (t) => {
  const taken = Buffer.alloc(200e6, 1);
  const file = { sizeBytes: 100e6, takeSlowReads: () => 0 };
  const states = [1.4, 10].map((times) => {
    t.mock.method(process, "constrainedMemory", () => times * taken.length);
    return new CacheWatch(file).isBeyondMemory;
  });
  assert.deepEqual(states, [true, false]);
});

test("it is judged also when no file can be opened", (t) => {
  const reads = t.mock.method(fs, "readFileSync", () => assert.fail("EMFILE")).mock;
  syncBuiltinESMExports();
  t.after(() => {
    reads.restore();
    syncBuiltinESMExports();
  });
  const watch = new CacheWatch({ sizeBytes: 100, takeSlowReads: () => 0 }, { fileBytesMin: 0 });
  assert.deepEqual([watch.isCold, reads.callCount()], [true, 1]);
});
