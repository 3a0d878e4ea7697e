import assert from "node:assert/strict";
import { test } from "node:test";
import { countUpTo } from "../../../../src/core/work.js";
import { STEPS_A_TURN, TaskQueue } from "../../../../src/node/waiting/task-queue.js";

function start() {
  const timers: (() => void)[] = [];
  const tasks = new TaskQueue({
    after(_delayMs, run) {
      timers.push(run);
      return () => undefined;
    },
  });
  const done: string[] = [];
  const add = (name: string, steps: number, onStep?: () => void): void => {
    const step = (): void => {
      done.push(name);
      onStep?.();
    };
    tasks.add(countUpTo(steps, step, 1));
  };
  const turn = (): void => (timers.shift() ?? assert.fail("nothing is left"))();
  return { tasks, timers, done, add, turn };
}

test("a little work is done at once, and what it adds is done behind it", () => {
  const { timers, done, add } = start();
  add("a", 2, () => add("b", 1));
  assert.deepEqual([done, timers], [["a", "a", "b", "b"], []]);
});

test("much work takes several turns, and nothing overtakes it", () => {
  const { done, add, turn } = start();
  add("a", 2 * STEPS_A_TURN + 1);
  add("b", 1);
  assert.equal(done.length, STEPS_A_TURN);
  turn();
  assert.equal(done.length, 2 * STEPS_A_TURN);
  turn();
  assert.deepEqual(done.slice(2 * STEPS_A_TURN), ["a", "b"]);
});

test("a task queue to which more comes in each turn than a turn usually does stops growing", () => {
  const { done, add, turn } = start();
  const doneInTurn = (): number => {
    done.length = 0;
    for (let i = 0; i < 100; i += 1) add("a", 10);
    turn();
    return done.length;
  };
  for (let i = 0; i < 100; i += 1) doneInTurn();
  assert(doneInTurn() >= 990);
});

test("a burst of many small tasks is spread over short turns, each time", () => {
  const { timers, done, add, turn } = start();
  for (let burst = 0; burst < 3; burst += 1) {
    for (let i = 0; i < 10_000; i += 1) add("a", 1);
    while (timers.length > 0) {
      const before = done.length;
      turn();
      assert(done.length - before <= 4 * STEPS_A_TURN, `${done.length - before} steps in a turn`);
    }
  }
  assert.equal(done.length, 30_000);
});

test("a task that throws holds up no later one", () => {
  const { done, add, turn } = start();
  assert.throws(() => add("a", 2, () => assert.fail("broken")), /broken/);
  add("b", 1);
  turn();
  assert.deepEqual(done, ["a", "b"]);
});
