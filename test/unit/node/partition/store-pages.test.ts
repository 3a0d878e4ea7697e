/** Dropped pages go, whenever they were dropped. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { spanOf } from "../../../../src/collections/node.js";
import { allocBytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { StorePages, SWEPT_BYTES_MAX } from "../../../../src/node/partition/store-pages.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { newStore } from "./partition-fixture.js";

/** Pages that are dropped while somebody reads them. */
function dropKept(pages: StorePages, count: number): void {
  const release = pages.keep();
  for (let i = 0; i < count; i += 1) {
    const page = pages.newPage();
    pages.write(page, spanOf(latin1ToBytes("page")));
    pages.drop(page);
  }
  release();
}

test("the store is not searched for pages that were dropped since it was opened", async (t) => {
  const store = await newStore();
  const pages = new StorePages(store);
  pages.sweep(1);
  const ranges = t.mock.method(store, "range").mock;
  for (let i = 0; i < 10; i += 1) {
    dropKept(pages, 5);
    pages.sweep(8);
  }
  assert.deepEqual([store.count("meta"), ranges.callCount()], [0, 0]);
});

test("pages go that were dropped before a restart, or are more than is remembered", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const store = await newStore();
  const before = new StorePages(store);
  dropKept(before, 10);
  const pages = new StorePages(store);
  pages.resumeAt(before.made);
  for (let i = 0; i < 4; i += 1) pages.sweep(3);
  assert.equal(store.count("meta"), 0);
  dropKept(pages, 70_000);
  pages.sweep(70_000);
  assert.equal(store.count("meta"), 0);
});

test("pages of large items go a few megabytes at a time, and use up what the sweep was allowed", async () => {
  const store = await newStore();
  const pages = new StorePages(store);
  for (let i = 0; i < 7; i += 1) {
    const page = pages.newPage();
    pages.write(page, spanOf(allocBytes(SWEPT_BYTES_MAX / 2)));
    pages.dropTree(page);
  }
  // A page and its mark.
  const left = () => store.count("meta") / 2;
  assert.deepEqual([pages.removeDropped(512), left()], [512, 4]);
  for (let i = 0; i < 3; i += 1) pages.removeDropped(512);
  assert.equal(left(), 0);
});

test("a page that is stored ahead is found by nobody until it is adopted", async () => {
  const pages = new StorePages(await newStore());
  pages.storeAhead(1, spanOf(latin1ToBytes("page")));
  assert.equal(pages.find(1), undefined);
  pages.adoptAhead(1, 4);
  assert.notEqual(pages.find(1), undefined);
});

test("a reader gets copies of the pages that were there when it had its records, and the store keeps none for it", async () => {
  const store = await newStore();
  const pages = new StorePages(store);
  const write = (): number => {
    const page = pages.newPage();
    pages.write(page, spanOf(latin1ToBytes("\0")));
    return page;
  };
  const [alone, tree, late] = [write(), write(), write()];
  const copies = pages.copyWhatGoes();
  const early = write();
  copies.limitToPresent();
  pages.drop(early);
  pages.drop(write());
  pages.drop(alone);
  pages.dropTree(tree);
  pages.sweep(8);
  copies.close();
  pages.drop(late);
  assert.deepEqual([[...copies.pages.keys()], store.count("meta")], [[early, alone, tree], 0]);
});

test("a reader gets no copy of a page that was dropped before it began, and kept for another", async () => {
  const pages = new StorePages(await newStore());
  dropKept(pages, 5);
  const copies = pages.copyWhatGoes();
  assert.deepEqual([pages.removeDropped(8), copies.pages.size], [5, 0]);
});

test("a page that is not adopted goes with the entry", async () => {
  const store = await newStore();
  const pages = new StorePages(store);
  pages.storeAhead(1, spanOf(latin1ToBytes("page")));
  pages.sweep(1);
  assert.equal(store.count("meta"), 0);
});

test("between two entries dropped pages go, but none that is kept for a reader or stored ahead", async () => {
  const pages = new StorePages(await newStore());
  dropKept(pages, 5);
  pages.storeAhead(6, spanOf(latin1ToBytes("page")));
  const release = pages.keep();
  assert.equal(pages.removeDropped(3), 0);
  release();
  assert.deepEqual([pages.removeDropped(3), pages.removeDropped(3), pages.removeDropped(3)], [3, 2, 0]);
  pages.adoptAhead(6, 4);
  assert.notEqual(pages.find(6), undefined);
});
