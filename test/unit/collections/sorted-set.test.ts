import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { EMPTY_ROOT } from "../../../src/collections/editable-tree.js";
import { type NodeBytes, spanOf } from "../../../src/collections/node.js";
import {
  buildRecord,
  childPages,
  dropPages,
  itemsOfWhole,
  recordOf,
  rootsOf,
  wholeOf,
} from "../../../src/collections/record.js";
import { EditableSortedSet, readScore, SCORE_BYTES, SortedSet } from "../../../src/collections/sorted-set.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { atOnce } from "../../../src/core/work.js";
import { MemoryPages } from "../../support/memory-pages.js";

const span = (text: string) => spanOf(latin1ToBytes(text));

function entriesOf(record: NodeBytes, pages: MemoryPages): [string, number][] {
  const walk = SortedSet.read(rootsOf(record), pages).order.walk(0);
  const entries: [string, number][] = [];
  while (walk.advance()) {
    const member = walk.bytes.latin1Slice(walk.keyStart + SCORE_BYTES, walk.keyEnd);
    entries.push([member, readScore(walk.bytes, walk.keyStart)]);
  }
  return entries;
}

const inOrder = (model: ReadonlyMap<string, number>): [string, number][] =>
  [...model].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));

test("a sorted set keeps its members in the order of their scores, small and large, and back", () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    const random = new SeededRandom(seed);
    const pages = new MemoryPages();
    const model = new Map<string, number>();
    let record: NodeBytes = EMPTY_ROOT;
    const scores = [-Infinity, -2.5, -1, 0, 1e-300, 0.1, 3, 2 ** 53, Infinity];
    for (let step = 0; step < 1200; step += 1) {
      const set = new EditableSortedSet(rootsOf(record), pages);
      const isGrowing = step % 600 < 300;
      for (let i = random.below(8); i >= 0; i -= 1) {
        const member = `member ${random.below(600)}`;
        const old = set.scoreOf(span(member));
        assert.equal(old, model.get(member));
        if (random.unit() < (isGrowing ? 0.8 : 0.1)) {
          const score = random.below(3) === 0 ? scores[random.below(scores.length)] : random.below(50);
          set.put(span(member), score, old);
          model.set(member, score);
        } else if (old !== undefined) {
          set.remove(span(member), old);
          model.delete(member);
        }
      }
      record = recordOf(set.finish());
      if (step % 40 > 0) continue;
      const sorted = inOrder(model);
      assert.deepEqual(entriesOf(record, pages), sorted);
      const reachable = rootsOf(record).flatMap((root) => pages.below(root));
      assert.deepEqual(
        pages.numbers(),
        reachable.sort((a, b) => a - b),
      );
      const read = SortedSet.read(rootsOf(record), pages);
      for (const score of scores) {
        assert.equal(read.countBelow(score, false), sorted.filter(([, other]) => other < score).length);
        assert.equal(read.countBelow(score, true), sorted.filter(([, other]) => other <= score).length);
      }
    }
  }
});

test("a whole set is built in one or several parts, and its pages go with it", () => {
  const pages = new MemoryPages();
  const set = new EditableSortedSet([EMPTY_ROOT], pages);
  for (let i = 0; i < 3000; i += 1) set.put(span(`m${i}`), i % 100, undefined);
  const record = recordOf(set.finish());
  const whole = wholeOf("zset", record, pages);
  const copy = buildRecord("zset", itemsOfWhole(whole), pages);
  assert.deepEqual(entriesOf(copy, pages), entriesOf(record, pages));
  assert.equal(SortedSet.read(rootsOf(copy), pages).scoreOf(span("m2999")), 99);
  const twice = buildRecord("zset", itemsOfWhole(span("\0\x0a\xffzzzzzzz\xff9")), pages, copy);
  assert.equal(SortedSet.read(rootsOf(twice), pages).size, 3001);
  for (const gone of [record, twice]) dropPages(gone, pages);
  assert.deepEqual(pages.numbers(), []);
  assert.deepEqual(childPages(EMPTY_ROOT), []);
});

test("a range is removed from both trees of a set", () => {
  const pages = new MemoryPages();
  const set = new EditableSortedSet([EMPTY_ROOT], pages);
  for (let i = 0; i < 1000; i += 1) set.put(span(`m${i}`), i, undefined);
  atOnce(set.removingRange(10, 990));
  assert.equal(set.size, 20);
  assert.equal(set.scoreOf(span("m500")), undefined);
  assert.equal(set.scoreOf(span("m995")), 995);
  assert.equal(set.rankOf(span("m995"), 995), 15);
  const record = recordOf(set.finish());
  assert.equal(rootsOf(record).length, 1);
  assert.deepEqual(pages.numbers(), []);
});
