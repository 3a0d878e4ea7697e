import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId } from "../../../../../src/core/ids.js";
import { ConfirmedCommits } from "../../../../../src/node/requests/transactions/confirmed-commits.js";
import { HandClock } from "../../../../support/hand-clock.js";

const [A, B, C] = [0, 1, 2].map(groupId);

function start() {
  const clock = new HandClock();
  const told: string[] = [];
  const commits = new ConfirmedCommits(clock, (id, group) => told.push(`${id} in ${group}`));
  const pass = (timeMs: number): void => {
    for (let i = 0; i < timeMs; i += 1) clock.advance(1);
  };
  return { commits, told, pass };
}

test("among transactions on changing partitions, no commit is forgotten in a round of its own", () => {
  const { commits, told, pass } = start();
  for (let i = 0; i < 60; i += 1) {
    const groups = [A, i % 2 === 0 ? B : C];
    for (const group of groups) commits.forgetIn(group);
    assert.equal(told.splice(0).length, Math.min(i, 2));
    commits.add(`t${i}`, groups);
    pass(15);
    assert.equal(told.length, 0);
  }
});

test("a partition that gets no further transaction is told once, within 100 ms", () => {
  const { commits, told, pass } = start();
  for (let i = 0; i < 2; i += 1) {
    commits.add("t", [A, B]);
    commits.add("u", [B]);
    pass(100);
    assert.deepEqual(told.splice(0), ["t in 0", "t in 1", "u in 1"]);
    pass(500);
  }
});
