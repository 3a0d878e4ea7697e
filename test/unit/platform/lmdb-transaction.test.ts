import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { systemClock } from "../../../src/platform/clock.js";
import { COMPLETE_KEYS, type LmdbStore, loadLmdb } from "../../../src/platform/lmdb/binding.js";
import { NESTED_PAGES_MAX, type Transaction, transact } from "../../../src/platform/lmdb/transaction.js";
import { BlockPool } from "../../../src/storage/overlay/block-pool.js";
import { DELETED, type RecordBlock, Records } from "../../../src/storage/overlay/records.js";
import { layOut, storedValue } from "../../support/engine-model.js";
import { makeTempDir } from "../../support/temp-dir.js";

/** With a page each, more than LMDB keeps in memory. */
const MANY = 150_000;
const PAGE_BYTES = 512;
const FILLS_A_LEAF = "l".repeat(150);
const HAS_OWN_PAGE = "o".repeat(300);

async function openSmallPages(t: TestContext): Promise<LmdbStore> {
  const store = (await loadLmdb()).open({
    path: makeTempDir(t),
    noSubdir: false,
    encoding: "binary",
    keyEncoder: COMPLETE_KEYS,
    overlappingSync: false,
    noSync: true,
    pageSize: PAGE_BYTES,
    mapSize: 2 ** 30,
  });
  t.after(() => store.close());
  // As a new environment gets its format: the library fails in a large second commit when the first has freed no page.
  write(store, []);
  write(store, []);
  return store;
}

/** To the first `count` keys. Without a text they are deleted. */
function writesOf(count: number, text: string | undefined): readonly RecordBlock[] {
  const records = new Records(new BlockPool(systemClock()));
  const value = storedValue(text ?? "");
  const sizeBytes = value.end - value.start;
  for (let i = 0; i < count; i += 1) {
    const position = records.add(String(1_000_000 + i), sizeBytes, text === undefined ? DELETED : 0);
    layOut(records.reserve(position, sizeBytes), value);
  }
  return records.blocks;
}

function countOf(store: LmdbStore, text: string): number {
  let count = 0;
  for (const { value } of store.getRange({ start: "0", end: "9" }))
    if (value.latin1Slice() === text) count += 1;
  return count;
}

function write(store: LmdbStore, blocks: readonly RecordBlock[], nestedPagesMax = NESTED_PAGES_MAX) {
  let attempts = 0;
  const work = (transaction: Transaction): number => {
    attempts += 1;
    return transaction.apply(blocks);
  };
  return { grown: transact(store, nestedPagesMax, work), attempts };
}

function failPut(store: LmdbStore, call: number, error: Error): void {
  const put = store.put.bind(store);
  let calls = 0;
  store.put = (key, value) => {
    calls += 1;
    if (calls === call) throw error;
    return put(key, value);
  };
}

test("writes to many pages go in nested transactions, and those to few do not", async (t) => {
  const store = await openSmallPages(t);
  const { mock } = t.mock.method(store, "transactionSync");
  assert.equal(write(store, writesOf(3_000, "v")).grown, 3_000);
  assert.equal(mock.callCount(), 1);
  assert.equal(write(store, writesOf(10_000, HAS_OWN_PAGE)).grown, 7_000);
  assert.equal(mock.callCount(), 11);
  assert.equal(write(store, writesOf(6_000, undefined)).grown, -6_000);
  assert.equal(countOf(store, HAS_OWN_PAGE), 4_000);
});

test("a transaction that fails leaves none of its slices, and is not tried again", async (t) => {
  const store = await openSmallPages(t);
  write(store, writesOf(5_000, FILLS_A_LEAF));
  failPut(store, 7_000, new Error("the disk is gone"));
  const work = t.mock.fn((transaction: Transaction) => transaction.apply(writesOf(8_000, HAS_OWN_PAGE)));
  assert.throws(() => transact(store, NESTED_PAGES_MAX, work), /the disk is gone/);
  assert.equal(work.mock.callCount(), 1);
  assert.deepEqual([countOf(store, FILLS_A_LEAF), countOf(store, HAS_OWN_PAGE)], [5_000, 0]);
});

for (const [pages, text] of [
  ["leaves", FILLS_A_LEAF],
  ["large values", HAS_OWN_PAGE],
]) {
  test(`more ${pages} than nested transactions hold are made, and changed, at the first attempt`, async (t) => {
    const store = await openSmallPages(t);
    const { mock } = t.mock.method(store, "transactionSync");
    for (const [written, grown] of [
      [text, MANY],
      [text.toUpperCase(), 0],
    ] as const) {
      mock.resetCalls();
      assert.deepEqual(write(store, writesOf(MANY, written)), { grown, attempts: 1 });
      assert.ok(mock.callCount() > 50, `${mock.callCount()} transactions`);
      assert.equal(countOf(store, written), MANY);
    }
  });
}

test("a part that was committed by mistake stays marked, and nothing is written on top of it", async (t) => {
  const store = await openSmallPages(t);
  const commit = store.transactionSync.bind(store);
  const { mock } = t.mock.method(store, "transactionSync", (work: () => void) =>
    commit(() => assert.throws(work)),
  );
  failPut(store, 50, new Error("no memory"));
  write(store, writesOf(100, "v"));
  mock.restore();
  assert.throws(() => write(store, writesOf(100, "v")), /saved in part/);
});

test("a transaction is done again when a write says that it is full, as with the library's portable binaries", async (t) => {
  const store = await openSmallPages(t);
  failPut(store, 2_000, Object.assign(new Error("MDB_TXN_FULL"), { code: -30_788 }));
  assert.deepEqual(write(store, writesOf(3_000, HAS_OWN_PAGE)), { grown: 3_000, attempts: 2 });
});

test("a transaction whose pages were underestimated is done again without slices", async (t) => {
  const store = await openSmallPages(t);
  const outcome = write(store, writesOf(MANY, HAS_OWN_PAGE), Number.POSITIVE_INFINITY);
  assert.deepEqual(outcome, { grown: MANY, attempts: 2 });
  assert.equal(countOf(store, HAS_OWN_PAGE), MANY);
});
