import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { Line, type Waiter } from "../../../../src/node/waiting/line.js";

const waiter = (sinceMs: number, number = sinceMs, node = "n1"): Waiter => ({
  node: nodeId(node),
  number,
  sinceMs,
  count: 1,
});

const numbers = (waiters: readonly Waiter[]): number[] => waiters.map(({ number }) => number);

test("as many are called as there are elements, and whoever came first comes first", () => {
  const line = new Line();
  for (const at of [20, 10, 40, 30]) line.add(waiter(at));
  assert.deepEqual(numbers(line.call(0, 0)), []);
  assert.deepEqual(numbers(line.call(2, 0)), [10, 20]);
  // Those two have been called for them.
  assert.deepEqual(numbers(line.call(2, 10)), []);
  assert.deepEqual(numbers(line.call(3, 10)), [30]);
  assert.equal(line.size, 4);
});

test("of those who came in the same moment, each node's own keep their order", () => {
  const line = new Line();
  for (const [number, node] of [
    [2, "n2"],
    [7, "n1"],
    [1, "n2"],
    [6, "n1"],
  ] as const) {
    line.add(waiter(5, number, node));
  }
  assert.deepEqual(numbers(line.call(4, 0)), [6, 7, 1, 2]);
});

test("whoever finds nothing has its old place again", () => {
  const line = new Line();
  const all = [1, 2, 3].map((at) => waiter(at));
  for (const one of all) line.add(one);
  line.call(2, 0);
  line.takeBack(all[0]);
  assert.deepEqual(numbers(line.call(2, 0)), [1]);
  // Nobody is taken back who has not been called.
  line.takeBack(all[2]);
  assert.equal(line.size, 3);
});

test("whoever goes makes room for the next, called or not", () => {
  const line = new Line();
  const all = Array.from({ length: 100 }, (_, i) => waiter(i));
  for (const one of all) line.add(one);
  assert.deepEqual(numbers(line.call(1, 0)), [0]);
  line.remove(all[0]);
  for (let i = 2; i < 98; i += 1) line.remove(all[i]);
  assert.deepEqual(numbers(line.call(9, 0)), [1, 98, 99]);
  for (const one of all) line.remove(one);
  assert.deepEqual([line.size, line.hasCalled], [0, false]);
});

test("one who does not come when called does not keep up the others, and is called again", () => {
  const line = new Line();
  for (const at of [1, 2]) line.add(waiter(at));
  line.call(1, 0);
  assert.deepEqual(numbers([...line.review(999)]), []);
  assert.deepEqual(numbers(line.call(1, 999)), []);
  assert.deepEqual(numbers([...line.review(1_000)]), [1]);
  assert.deepEqual(numbers(line.call(1, 1_000)), [2]);
});

test("nobody is called for elements that one before it will take, unless that one is late or has gone", () => {
  const line = new Line();
  const [first, second, third] = [1, 2, 3].map((since) => Object.assign(waiter(since), { count: 10 }));
  for (const each of [first, second, third]) line.add(each);
  assert.deepEqual(numbers(line.call(10, 0)), [1]);
  assert.deepEqual(numbers(line.call(11, 500)), [2]);
  line.review(1_000);
  line.review(1_001);
  assert.deepEqual(numbers(line.call(10, 1_001)), []);
  line.remove(first);
  assert.deepEqual(numbers(line.call(10, 1_001)), []);
  line.remove(second);
  assert.deepEqual(numbers(line.call(1, 1_001)), [3]);
});
