import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { HandOvers } from "../../../../src/node/waiting/hand-overs.js";
import { type HandOver, Line, type Waiter } from "../../../../src/node/waiting/line.js";
import { HandClock } from "../../../support/hand-clock.js";

/** Of a line whose time for hand-overs is spent. */
const TOGETHER: HandOver = { tryHold: () => false, release: () => undefined };

const waiter = (sinceMs: number, number = sinceMs, node = "n1"): Waiter => ({
  node: nodeId(node),
  number,
  sinceMs,
  count: 1,
});

const numbers = (waiters: readonly Waiter[]): number[] => waiters.map(({ number }) => number);

test("as many are called as there are elements, and whoever came first comes first", () => {
  const line = new Line(TOGETHER);
  for (const at of [20, 10, 40, 30]) line.add(waiter(at));
  assert.deepEqual(numbers(line.call(0, 0)), []);
  assert.deepEqual(numbers(line.call(2, 0)), [10, 20]);
  // Those two have been called for them.
  assert.deepEqual(numbers(line.call(2, 10)), []);
  assert.deepEqual(numbers(line.call(3, 10)), [30]);
  assert.equal(line.size, 4);
});

test("of those who came in the same moment, each node's own keep their order", () => {
  const line = new Line(TOGETHER);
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
  const line = new Line(TOGETHER);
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
  const line = new Line(TOGETHER);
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
  const line = new Line(TOGETHER);
  for (const at of [1, 2]) line.add(waiter(at));
  line.call(1, 0);
  assert.deepEqual(numbers([...line.review(999)]), []);
  assert.deepEqual(numbers(line.call(1, 999)), []);
  assert.deepEqual(numbers([...line.review(1_000)]), [1]);
  assert.deepEqual(numbers(line.call(1, 1_000)), [2]);
});

test("nobody is called for elements that one before it will take, unless that one is late or has gone", () => {
  const line = new Line(TOGETHER);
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

/** Lines with a thousand clients and an element for each, which call as `Lines` has them do. */
function fullLines() {
  const clock = new HandClock();
  const handOvers = new HandOvers(clock);
  const open = (name: string) => {
    const called: Waiter[] = [];
    const callNext = () => called.push(...line.call(line.size, clock.monotonicMs()));
    const line: Line = new Line(handOvers.forLine(name, callNext));
    for (let i = 0; i < 1_000; i += 1) line.add(waiter(i));
    callNext();
    const serve = (afterMs: number): void => {
      clock.advance(afterMs);
      line.remove(called[0]);
      called.shift();
      callNext();
    };
    return { line, called, serve };
  };
  return { clock, open };
}

test("a client is called when the one before it has been served", () => {
  const { called, serve } = fullLines().open("jobs");
  for (let i = 0; i < 100; i += 1) {
    assert.deepEqual(numbers(called), [i]);
    serve(2);
  }
});

test("a client that does not come holds the others back for 400 ms", () => {
  const { clock, open } = fullLines();
  const { called } = open("jobs");
  clock.advance(399);
  assert.equal(called.length, 1);
  clock.advance(1);
  assert.equal(called.length, 1_000);
});

test("a busy key's clients are called together until its period is over, and those of other keys are not", () => {
  const { clock, open } = fullLines();
  const { called, serve } = open("jobs");
  for (let i = 0; i < 200; i += 1) serve(2);
  assert.equal(called.length, 800);
  assert.equal(open("jobs").called.length, 1_000);
  assert.equal(open("mails").called.length, 1);
  clock.advance(10_000);
  assert.equal(open("jobs").called.length, 1);
});

test("short hand-overs add up, and the time between them does not count", () => {
  const { clock, open } = fullLines();
  for (let i = 0; i < 4; i += 1) {
    const { line, called } = open("jobs");
    assert.equal(called.length, 1);
    clock.advance(50);
    line.call(1, clock.monotonicMs());
    clock.advance(1_000);
    line.call(2, clock.monotonicMs());
    clock.advance(49);
    line.call(1, clock.monotonicMs());
  }
  const { called } = open("jobs");
  clock.advance(4);
  assert.equal(called.length, 1_000);
});

test("nothing is held back once all who waited have gone", () => {
  const clock = new HandClock();
  const line = new Line(new HandOvers(clock).forLine("jobs", () => assert.fail("nobody waits")));
  const all = [waiter(1), waiter(2)];
  for (const one of all) line.add(one);
  line.call(2, 0);
  assert.equal(clock.pendingTimers, 1);
  line.remove(all[1]);
  assert.equal(clock.pendingTimers, 0);
});

test("readers take nothing from each other, and are called together", () => {
  const { line } = fullLines().open("stream");
  assert.equal(line.callAll(0).length, 999);
});

test("a hold that runs out in the next period takes no more of that than it has lasted", () => {
  const { clock, open } = fullLines();
  const { line } = open("jobs");
  clock.advance(390);
  line.call(1, clock.monotonicMs());
  clock.advance(9_605);
  const { called } = open("jobs");
  clock.advance(399);
  assert.equal(called.length, 1);
});

test("who is held back with an element there is named once", () => {
  const line = new Line({ tryHold: () => true, release: () => undefined });
  const all = [1, 2, 3, 4, 5].map((at) => waiter(at));
  for (const one of all) line.add(one);
  const dueWith = (available: number) => [line.call(available, 0), line.newlyDue()].map(numbers);
  assert.deepEqual(dueWith(1), [[1], []]);
  assert.deepEqual(dueWith(3), [[], [2, 3]]);
  line.remove(all[0]);
  assert.deepEqual(dueWith(3), [[2], [4]]);
});

test("so is one whose node tells of it late, ahead of those who were named", () => {
  const line = new Line({ tryHold: () => true, release: () => undefined });
  for (const at of [1, 3, 4]) line.add(waiter(at));
  const dueWith = (available: number) => [line.call(available, 0), line.newlyDue()].map(numbers);
  assert.deepEqual(dueWith(4), [[1], [3, 4]]);
  line.add(waiter(2));
  assert.deepEqual(dueWith(4), [[], [2]]);
});

test("whoever has waited longest finds the place in a long line without a look at everybody", () => {
  const line = new Line(TOGETHER);
  let looks = 0;
  for (let at = 1; at <= 1_000; at += 1) {
    line.add({
      ...waiter(at),
      get sinceMs() {
        looks += 1;
        return at;
      },
    });
  }
  looks = 0;
  line.add(waiter(0));
  assert(looks < 50, `${looks} looks`);
  assert.deepEqual(numbers(line.call(2, 0)), [0, 1]);
});
