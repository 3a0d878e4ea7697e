import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { listOf } from "../../../src/core/lists.js";
import { systemClock } from "../../../src/platform/clock.js";
import { COMPLETE_KEYS, type LmdbStore } from "../../../src/platform/lmdb/binding.js";
import { JobWrites } from "../../../src/platform/lmdb/job-writes.js";
import { FORMAT_KEY } from "../../../src/platform/lmdb/layout.js";
import { openEnvironment } from "../../../src/platform/lmdb/open-environment.js";
import { DataFile } from "../../../src/platform/lmdb/preload/data-file.js";
import { SlicedCommits } from "../../../src/platform/lmdb/sliced-commits.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { BlockPool } from "../../../src/storage/overlay/block-pool.js";
import { DELETED, Records } from "../../../src/storage/overlay/records.js";
import { layOut, storedValue } from "../../support/engine-model.js";
import { auditPages } from "../../support/lmdb-pages.js";
import { makeTempDir } from "../../support/temp-dir.js";

/** A real store, on a clock that only rests and the model of a disk move. */
async function open(t: TestContext, path = makeTempDir(t)) {
  const { store } = await openEnvironment(path, COMPLETE_KEYS, silentLogger);
  const file = new DataFile(path);
  t.after(() => {
    file.close();
    return store.close();
  });
  const disk = {
    nowMs: 0,
    commitMs: (_writes: number, _at: number) => 0,
    writesLeft: Number.POSITIVE_INFINITY,
  };
  const rests = { isHurried: false, take: (ms: number) => (disk.nowMs += rests.isHurried ? 0 : ms) };
  const sliced = new SlicedCommits({
    store,
    file,
    rests,
    onProgress: () => undefined,
    clock: { monotonicMs: () => disk.nowMs },
  });
  let slices: number[] = [];
  const transact = store.transactionSync.bind(store);
  store.transactionSync = (work) => {
    const at = slices.push(0) - 1;
    const result = transact(work);
    disk.nowMs += disk.commitMs(slices[at], at);
    return result;
  };
  const beforeWrite = (): void => {
    if ((disk.writesLeft -= 1) < 0) throw new Error("the disk is gone");
    slices[slices.length - 1] += 1;
  };
  /** To the first `count` keys, which are deleted without a text. Returns the writes of each commit. */
  const write = (count: number, text: string | undefined, overMs = 0): number[] => {
    const parts = { store, scope: { tree: 0 }, beforeWrite, afterAll: () => undefined };
    slices = [];
    sliced.run(new JobWrites(parts, [[0, recordsOf(count, text).blocks]]), overMs);
    return slices;
  };
  return { path, store, disk, rests, write };
}

function recordsOf(count: number, text: string | undefined): Records {
  const records = new Records(new BlockPool(systemClock()));
  const value = storedValue(text ?? "");
  const sizeBytes = value.end - value.start;
  for (let i = 0; i < count; i += 1) {
    const position = records.add(String(1_000_000 + i), sizeBytes, text === undefined ? DELETED : 0);
    layOut(records.reserve(position, sizeBytes), value);
  }
  return records;
}

const valuesOf = (store: LmdbStore): string[] =>
  Array.from(store.getRange({ start: "0", end: "9" }), ({ value }) => value.latin1Slice());

/** Leaves a store in which a job has failed after some commits. */
function leaveMarked(opened: Awaited<ReturnType<typeof open>>) {
  opened.disk.writesLeft = 900;
  assert.throws(() => opened.write(1_000, "v"), /the disk is gone/);
  return opened;
}

for (const [what, text] of [
  ["small values", "s".repeat(300)],
  ["large values", "l".repeat(5_000)],
  ["deletes", undefined],
]) {
  test(`a job of ${what} that ends after any of its commits is undone at the next start, with its free pages`, async (t) => {
    let opened = await open(t);
    for (let writes = 0; writes < 3_000; writes += 300) {
      const old = String(writes).repeat(100);
      opened.write(2_500, old);
      opened.disk.nowMs += 60_000;
      opened.disk.writesLeft = writes;
      const { write, store, path } = opened;
      assert.throws(() => write(3_000, text), /the disk is gone/);
      assert.equal(valuesOf(store).filter((value) => value === old).length < 2_500, writes > 0);
      await store.close();
      opened = await open(t, path);
      assert.deepEqual(
        valuesOf(opened.store),
        listOf(2_500, () => old),
      );
      assert.deepEqual(auditPages(path), { twice: 0, lost: 0 });
    }
  });
}

test("a store whose mark is damaged is refused", async (t) => {
  const opened = await open(t);
  // Else the commit that damages it would overwrite the savepoint, too.
  const held = opened.store.useReadTransaction();
  const { store, path } = leaveMarked(opened);
  const [{ value: mark }] = store.getRange({ start: FORMAT_KEY, end: "0" });
  // The count of entries, which LMDB would take as it is.
  mark[mark.length - 24] ^= 1;
  store.transactionSync(() => void store.put(FORMAT_KEY, mark));
  held.done();
  await store.close();
  await assert.rejects(open(t, path), { code: "DATA_CORRUPT" });
});

test("a marked store is refused while somebody else has it open, and undone afterwards", async (t) => {
  const { store, path } = leaveMarked(await open(t));
  for (let i = 0; i < 3; i += 1) await assert.rejects(open(t, path), { code: "DATA_CORRUPT" });
  await store.close();
  assert.deepEqual(valuesOf((await open(t, path)).store), []);
});

test("a small job is one commit, and takes no rest", async (t) => {
  const { write, disk } = await open(t);
  assert.deepEqual([write(40, "v", 30_000), write(0, "v"), disk.nowMs], [[40], [0], 0]);
});

test("a job is spread evenly over its time, at a thousand writes a second or more, unless somebody waits", async (t) => {
  const { write, disk, rests } = await open(t);
  assert.deepEqual([write(2_000, "", 1_000), disk.nowMs], [listOf(20, () => 100), 950]);
  assert.deepEqual(
    write(500, "", 30_000),
    listOf(10, () => 50),
  );
  rests.isHurried = true;
  assert.deepEqual(write(500, "", 30_000), [256, 244]);
});

test("large values make slices of few writes", async (t) => {
  const { write } = await open(t);
  assert.deepEqual(write(4, "v".repeat(1024 * 1024)), [2, 2]);
});

test("slices grow on a fast disk, up to a bound, and begin small after a pause", async (t) => {
  const { write, disk } = await open(t);
  assert.equal(Math.max(...write(80_000, "")), 4_096);
  assert.deepEqual(write(300, ""), [300]);
  disk.nowMs += 60_000;
  assert.deepEqual(write(300, ""), [256, 44]);
});

test("slices shrink on a disk that takes few requests, also behind the schedule", async (t) => {
  const { write, disk } = await open(t);
  write(80_000, "");
  disk.commitMs = (writes) => 2 + writes / 3;
  const slices = write(10_000, "", 100);
  assert.ok(Math.max(...slices.slice(2)) <= 256 && slices.length < 75, slices.join());
});

test("slices are small again soon after the disk has stalled", async (t) => {
  const { write, disk } = await open(t);
  disk.commitMs = (writes, at) => (at === 1 ? 1_000 : 2 + writes / 3);
  const later = write(20_000, "").slice(12);
  assert.ok(later.length > 0 && Math.max(...later) <= 256, later.join());
});

test("slices grow where an empty commit takes nearly all of a commit's time", async (t) => {
  const { write, disk } = await open(t);
  disk.commitMs = (writes) => 24 + writes / 100;
  write(30_000, "");
  assert.ok(disk.nowMs < 2_000, `${disk.nowMs} ms`);
});

for (const [which, isSlow] of [
  ["all commits", () => true],
  ["all but one", (at: number) => at !== 6],
  ["later commits", (at: number) => at > 3],
] as const) {
  test(`where ${which} are slow whatever their size, a job takes few`, async (t) => {
    const { write, disk } = await open(t);
    disk.commitMs = (_, at) => (isSlow(at) ? 500 : 5);
    const slices = write(25_000, "", 2_500);
    assert.ok(slices.length <= 25, slices.join());
  });
}
