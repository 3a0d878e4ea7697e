/** Inner pages that are read often are read from copies. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { InnerPageRoom } from "../../../../src/node/partition/inner-pages.js";
import { StorePages } from "../../../../src/node/partition/store-pages.js";
import { storedValue, valueText } from "../../../support/engine-model.js";
import { newStore } from "./partition-fixture.js";

const [LEAF, INNER] = ["\x00items", "\x01children"];

async function newPages(t: TestContext, room?: InnerPageRoom) {
  const store = await newStore();
  const pages = new StorePages(store, room);
  const gets = t.mock.method(store, "get").mock;
  const add = (text: string): number => {
    pages.write(pages.newPage(), storedValue(text));
    return pages.made;
  };
  /** How often five reads ask the store. */
  const asksFor = (page: number, text: string): number => {
    gets.resetCalls();
    for (let i = 0; i < 5; i += 1) assert.equal(valueText(pages.read(page)), text);
    return gets.callCount();
  };
  return { store, pages, add, asksFor };
}

test("an inner page is read from the store twice, a leaf and a large page each time", async (t) => {
  const { add, asksFor } = await newPages(t);
  const texts = [INNER, LEAF, INNER.padEnd(2_000)];
  assert.deepEqual(
    texts.map((text) => asksFor(add(text), text)),
    [2, 5, 5],
  );
});

test("no copy outlives the state that its number belongs to", async (t) => {
  const { store, pages, add, asksFor } = await newPages(t);
  asksFor(add(INNER), INNER);
  store.clear("meta");
  pages.resumeAt(0);
  assert.equal(asksFor(add(`${INNER} of another state`), `${INNER} of another state`), 2);
});

test("partitions have 8,192 copies together at most, not counting pages and partitions that are gone", async (t) => {
  const room = new InnerPageRoom();
  const { pages, add, asksFor } = await newPages(t, room);
  const other = await newPages(t, room);
  const first = add(INNER);
  asksFor(first, INNER);
  for (let i = 0; i < 9_000; i += 1) {
    asksFor(add(INNER), INNER);
    pages.drop(pages.made);
  }
  const closed = await newPages(t, room);
  closed.pages.read(closed.add(INNER));
  closed.pages.close();
  for (let i = 1; i < 8_192; i += 1) other.pages.read(other.add(INNER));
  assert.equal(asksFor(first, INNER), 0);
  other.pages.read(other.add(INNER));
  assert.equal(asksFor(first, INNER), 2);
});

test("a copy stays as it is when the engine uses its memory again", async (t) => {
  const { store, pages, add } = await newPages(t);
  const page = add(INNER);
  const lent = storedValue(INNER);
  t.mock.method(store, "get", () => lent);
  for (let i = 0; i < 2; i += 1) pages.read(page);
  lent.bytes.fill(0xff);
  assert.equal(valueText(pages.read(page)), INNER);
});

test("the copies of a collection go when it is swept away, or all are", async (t) => {
  const { pages, add, asksFor } = await newPages(t);
  const childless = "\x01";
  pages.resumeAt(2 ** 40);
  const [swept, cleared] = [add(childless), add(childless)];
  for (const page of [swept, cleared]) asksFor(page, childless);
  pages.dropTree(swept);
  pages.sweep(10);
  assert.throws(() => pages.read(swept), /is missing/);
  pages.clear();
  assert.throws(() => pages.read(cleared), /is missing/);
});
