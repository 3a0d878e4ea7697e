import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { EditableTree, EMPTY_ROOT, PAGE_BYTES_MAX } from "../../../src/collections/editable-tree.js";
import { type NodeBytes, type Shape, spanOf } from "../../../src/collections/node.js";
import { Tree } from "../../../src/collections/tree.js";
import { concatBytes, latin1ToBytes } from "../../../src/core/bytes.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { MemoryPages } from "../../support/memory-pages.js";

const ORDERED: Shape = { hasKeys: true, hasValues: true, isHashed: false };
const HASHED: Shape = { ...ORDERED, isHashed: true };
const LIST: Shape = { hasKeys: false, hasValues: true, isHashed: false };

const span = (text: string) => spanOf(latin1ToBytes(text));

const inOrder = (items: readonly string[]): string[] =>
  items.toSorted((a, b) => (a.slice(0, a.indexOf("=")) < b.slice(0, b.indexOf("=")) ? -1 : 1));

/** One tree, changed again and again as commands do it. */
class Kept {
  readonly pages = new MemoryPages();
  readonly shape: Shape;
  root: NodeBytes = EMPTY_ROOT;

  constructor(shape: Shape) {
    this.shape = shape;
  }

  get tree(): Tree {
    return new Tree(this.shape, this.root, this.pages);
  }

  change<T>(run: (tree: EditableTree) => T): T {
    const tree = new EditableTree(this.shape, this.root, this.pages);
    const result = run(tree);
    this.root = tree.finish();
    return result;
  }

  items(position = 0, direction: 1 | -1 = 1): string[] {
    const found: string[] = [];
    const walk = this.tree.walk(position, direction);
    while (walk.advance()) {
      const key = walk.bytes.latin1Slice(walk.keyStart, walk.keyEnd);
      const value = walk.bytes.latin1Slice(walk.valueStart, walk.valueEnd);
      found.push(this.shape.hasKeys ? `${key}=${value}` : value);
    }
    return found;
  }

  /** No page is lost, none is left over, and none is larger than it has to be. */
  check(): void {
    assert.deepEqual(this.pages.numbers(), this.pages.below(this.root));
    assert.ok(this.root.end - this.root.start <= PAGE_BYTES_MAX);
  }
}

test("a tree with keys does what a sorted map does, whatever is put in, replaced and removed", {
  skip: IN_SHORT_RUNS,
}, () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = new SeededRandom(seed);
    const kept = new Kept(seed % 2 === 0 ? HASHED : ORDERED);
    const model = new Map<string, string>();
    const range = [40, 400, 4000][seed % 3];
    for (let step = 0; step < 1500; step += 1) {
      const count = random.below(10) === 0 ? random.below(200) : 1;
      const isRemoving = random.unit() < (step < 1000 ? 0.35 : 0.8);
      kept.change((tree) => {
        for (let i = 0; i < count; i += 1) {
          const key = `${"k".repeat(random.below(3))}${random.below(range)}`;
          if (isRemoving) {
            assert.equal(tree.remove(span(key)), model.delete(key));
            continue;
          }
          const value = "v".repeat(random.below(30) === 0 ? random.below(3000) : random.below(20));
          assert.equal(tree.put(span(key), span(value)), !model.has(key));
          model.set(key, value);
        }
      });
      if (step % 50 > 0 && step < 1490) continue;
      const sorted = inOrder([...model].map(([key, value]) => `${key}=${value}`));
      const items = kept.items();
      assert.deepEqual(kept.shape.isHashed ? inOrder(items) : items, sorted);
      assert.equal(kept.tree.size, model.size);
      assert.deepEqual(kept.items(model.size - 1, -1), items.toReversed());
      kept.check();
    }
  }
});

test("keys of any length are found: the empty one, and those whose size takes several bytes", () => {
  const keys = [0, 1, 127, 128, 250, 251, 16_384].flatMap((length) =>
    ["\0", "k"].map((one) => one.repeat(length)),
  );
  for (const shape of [HASHED, ORDERED]) {
    const kept = new Kept(shape);
    for (const key of keys) kept.change((tree) => tree.put(span(key), span(`${key}!`)));
    for (const key of keys) {
      const { bytes, start, end } = kept.tree.seek(span(key)).value;
      assert.equal(bytes.latin1Slice(start, end), `${key}!`);
      assert.equal(kept.tree.seek(span(`x${key}`)).isFound, false);
    }
    assert.equal(kept.tree.size, keys.length - 1);
  }
});

test("one edit adds thousands at the end of a list, and takes some away there in between", () => {
  const kept = new Kept(LIST);
  const model: string[] = [];
  kept.change((tree) => {
    for (let i = 1; i <= 20_000; i += 1) {
      tree.insertAt(tree.size, { value: span(`${i}`.padEnd(40)) });
      model.push(`${i}`.padEnd(40));
      if (i % 1_000 > 0) continue;
      tree.removeRange(tree.size - 300, tree.size);
      model.length -= 300;
    }
  });
  assert.deepEqual(kept.items(), model);
  kept.check();
});

test("a list does what an array does, at its ends and within", () => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const random = new SeededRandom(seed);
    const kept = new Kept(LIST);
    const model: string[] = [];
    for (let step = 0; step < 1500; step += 1) {
      const value = `${step}${"x".repeat(random.below(40) === 0 ? 3000 : random.below(30))}`;
      const at = [0, model.length, random.below(model.length + 1)][random.below(3)];
      const kind = random.unit();
      if (kind < 0.6) {
        kept.change((tree) => tree.insertAt(at, { value: span(value) }));
        model.splice(at, 0, value);
      } else if (kind < 0.7 && at < model.length) {
        kept.change((tree) => tree.replaceAt(at, { value: span(value) }));
        model[at] = value;
      } else {
        const to = Math.min(model.length, at + (random.below(20) === 0 ? random.below(600) : 1));
        kept.change((tree) => tree.removeRange(at, to));
        model.splice(at, to - at);
      }
      if (step % 50 > 0) continue;
      assert.deepEqual(kept.items(), model);
      kept.check();
    }
  }
});

test("a whole collection is built from its items in a row, and gives them back", () => {
  for (const count of [0, 1, 30, 5000]) {
    const first = new Kept(HASHED);
    first.change((tree) => {
      for (let i = 0; i < count; i += 1) tree.put(span(String(i).padStart(6, "0")), span(`value ${i}`));
    });
    const items = [...first.tree.leaves()].map(({ bytes, start, end }) => bytes.subarray(start, end));
    const second = new Kept(HASHED);
    second.root = spanOf(concatBytes([EMPTY_ROOT.bytes.subarray(0, 1), ...items]));
    second.change(() => undefined);
    assert.deepEqual(inOrder(second.items()), inOrder(first.items()));
    second.check();
    assert.equal(second.tree.seek(span("000029")).isFound, count > 29);
  }
});

test("what is added at one end again and again leaves full pages behind", () => {
  const kept = new Kept(LIST);
  for (let i = 0; i < 20_000; i += 1) kept.change((tree) => tree.insertAt(i, { value: span("0123456789") }));
  assert.ok(kept.pages.numbers().length <= 1.1 * (220_000 / PAGE_BYTES_MAX));
});

test("a root that was read before a change still shows what was there, while its pages are kept", () => {
  const kept = new Kept(HASHED);
  kept.change((tree) => {
    for (let i = 0; i < 1000; i += 1) tree.put(span(`key ${i}`), span("old"));
  });
  kept.pages.keepsDropped = true;
  const before = kept.tree;
  kept.change((tree) => {
    tree.removeRange(0, 500);
    tree.put(span("key 999"), span("new"));
  });
  assert.equal(before.size, 1000);
  const { value } = before.seek(span("key 999"));
  assert.equal(value.bytes.latin1Slice(value.start, value.end), "old");
});

test("a scan finds what is there all along, whatever changes between its steps", () => {
  const kept = new Kept(HASHED);
  const random = new SeededRandom(1);
  kept.change((tree) => {
    for (let i = 0; i < 3000; i += 1) tree.put(span(`stays ${i}`), span(""));
  });
  const found = new Set<string>();
  let cursor = 0;
  let steps = 0;
  do {
    cursor = kept.tree.scan(
      cursor,
      () => true,
      (item, bytes) => found.add(bytes.latin1Slice(item.keyStart, item.keyEnd)),
    );
    steps += 1;
    kept.change((tree) => {
      for (let i = 0; i < 40; i += 1) {
        const passing = span(`passes ${random.below(2000)}`);
        if (steps % 40 < 20) tree.put(passing, span("x".repeat(50)));
        else tree.remove(passing);
      }
    });
  } while (cursor !== 0);
  assert.ok(steps > 20);
  assert.equal([...found].filter((key) => key.startsWith("stays")).length, 3000);
});

test("a key that is sought and then put reads each page on its way once", () => {
  const kept = new Kept(HASHED);
  kept.change((tree) => {
    for (let i = 0; i < 5_000; i += 1) tree.put(span(`key ${i}`), span("v".repeat(20)));
  });
  const { reads } = kept.pages;
  kept.change((tree) => {
    const key = span("new");
    assert.equal(tree.seek(key).isFound, false);
    tree.put(key, span("1"));
  });
  assert.deepEqual([kept.root.bytes[kept.root.start], kept.pages.reads - reads], [2, 2]);
  kept.check();
});

test("a large item that is only looked at during a change is not copied", (t) => {
  const kept = new Kept(ORDERED);
  kept.change((tree) => {
    for (const key of ["a", "b"]) tree.put(span(key), span("v".repeat(100_000)));
  });
  const stored = kept.tree.seek(span("b")).value;
  assert.ok(kept.change((tree) => tree.leafAt(1).leaf.bytes === stored.bytes));
  t.mock.method(kept.pages, "peek", (page: number) => kept.pages.read(page));
  assert.ok(kept.change((tree) => tree.seek(span("b")).value.bytes === stored.bytes));
});

test("what a walk has found during a change stays when the pages are written", () => {
  const kept = new Kept(LIST);
  kept.change((tree) => {
    for (let i = 0; i < 1_000; i += 1) tree.insertAt(i, { value: span(`item ${i}`) });
  });
  const { bytes, valueStart, valueEnd } = kept.change((tree) => {
    const walk = tree.walk(0);
    walk.advance();
    tree.insertAt(1_000, { value: span("last") });
    return walk;
  });
  assert.equal(bytes.latin1Slice(valueStart, valueEnd), "item 0");
});

test("a page that has become small joins its neighbour; one that is too full for that reads none", () => {
  const kept = new Kept(LIST);
  kept.change((tree) => {
    for (let i = 0; i < 100; i += 1) tree.insertAt(i, { value: span("v".repeat(99)) });
  });
  const { reads } = kept.pages;
  kept.change((tree) => tree.removeRange(50, 51));
  assert.equal(kept.pages.reads - reads, 1);
  // Ten items a page: of the first two pages two each are left.
  for (const from of [0, 2]) kept.change((tree) => tree.removeRange(from, from + 8));
  assert.equal(kept.pages.numbers().length, 9);
  kept.check();
});

test("the same key, and the size, are found anew after each kind of change", () => {
  new Kept(ORDERED).change((tree) => {
    const key = span("key");
    const now = () => {
      const { isFound, value } = tree.seek(key);
      return [tree.size, isFound && value.bytes.latin1Slice(value.start, value.end)];
    };
    assert.deepEqual(now(), [0, false]);
    tree.put(key, span("1"));
    assert.deepEqual(now(), [1, "1"]);
    tree.put(key, span("longer"));
    assert.deepEqual(now(), [1, "longer"]);
    tree.remove(key);
    assert.deepEqual(now(), [0, false]);
    tree.append(span("\x03key\x012"));
    assert.deepEqual(now(), [1, "2"]);
  });
});

test("a change that is given up leaves nothing", () => {
  const kept = new Kept(HASHED);
  kept.change((tree) => {
    for (let i = 0; i < 1000; i += 1) tree.put(span(`key ${i}`), span("old"));
  });
  const tree = new EditableTree(HASHED, kept.root, kept.pages);
  tree.removeRange(100, 900);
  tree.put(span("key 1"), span("new"));
  kept.check();
  assert.equal(kept.items().filter((item) => item.endsWith("old")).length, 1000);
});

test("keys of any length, alike for nearly all of it, are found, also when all are added at once", {
  skip: IN_SHORT_RUNS,
}, () => {
  for (const shape of [ORDERED, HASHED]) {
    for (const length of [600, 1000, 1500, 20_000]) {
      const random = new SeededRandom(length);
      const kept = new Kept(shape);
      const keys = new Set<string>();
      for (let i = 0; i < 200; i += 1) {
        const key = `${"k".repeat(length)}${random.below(1000)}`;
        keys.add(key);
        kept.change((tree) => tree.put(span(key), span("v")));
      }
      const added = new Kept(shape);
      const rows = [...kept.tree.leaves()].map(({ bytes, start, end }) => bytes.subarray(start, end));
      // As it comes in parts, too.
      for (const row of [concatBytes(rows.slice(0, 9)), concatBytes(rows.slice(9))]) {
        added.change((tree) => tree.append(spanOf(row)));
      }
      for (const { tree } of [kept, added]) {
        assert.equal(tree.size, keys.size);
        for (const key of keys) assert(tree.seek(span(key)).isFound);
        assert(!tree.seek(span("k".repeat(length))).isFound);
        assert(tree.root.bytes[tree.root.start] < 10, "higher than it must be");
      }
      for (const key of keys) assert(added.change((tree) => tree.remove(span(key))));
      assert.equal(added.tree.size, 0);
      assert.deepEqual(added.pages.numbers(), []);
    }
  }
});

test("a cursor behind all hashes is at the end", () => {
  const kept = new Kept(HASHED);
  kept.change((tree) => tree.put(span("k"), span("v")));
  for (const from of [2 ** 48, 2 ** 53 - 1])
    assert.equal(
      kept.tree.scan(from, () => true, assert.fail),
      0,
    );
});
