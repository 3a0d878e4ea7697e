/** What waits for the round of writes before it, and what does not. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId } from "../../../../src/core/ids.js";
import type { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { Rounds } from "../../../../src/node/requests/rounds.js";
import { type Awaited } from "../../../../src/node/requests/turn-work.js";
import { HandClock } from "../../../support/hand-clock.js";

/** After a round of so many writes has left, which is not applied yet. */
function afterRound(writes: number, isLeader = true) {
  const clock = new HandClock();
  const replica = { isLeader, core: { lastIndex: 1 }, machine: { appliedIndex: 0 } };
  const flushed: string[] = [];
  let isTurnDue = false;
  const rounds = new Rounds({
    clock,
    replica: () => replica as unknown as GroupReplica,
    scheduleTurn: () => {
      isTurnDue = true;
    },
  });
  const work = (name: string, pending = 1, waitsFor: Awaited[] = []) => ({
    ...{ group: groupId(1), isAwake: false, pending, waitsFor },
    mayWaitFor: (awaited: Awaited) => waitsFor.includes(awaited),
    flush: () => void flushed.push(name),
  });
  /** What leaves at the end of the turn, if one was asked for. */
  const turn = (writes = 0, reads = 0): string[] => {
    if (!isTurnDue) return [];
    isTurnDue = false;
    rounds.flush((withReads) => writes + (withReads ? reads : 0));
    return flushed.splice(0);
  };
  rounds.wakeWriter(work("first", writes), false);
  assert.deepEqual(turn(), ["first"]);
  return { clock, replica, rounds, work, turn, flushed };
}

test("many writes wait until the round before is applied, with the reads of their connections", () => {
  const { replica, rounds, work, turn } = afterRound(100);
  rounds.wakeWriter(work("write"), false);
  rounds.wakeReader(work("read behind a write", 1, ["round"]));
  rounds.wakeReader(work("other read"));
  assert.deepEqual(turn(), ["other read"]);
  replica.machine.appliedIndex = 1;
  rounds.onApplied();
  assert.deepEqual(turn(), ["read behind a write", "write"]);
});

test("reads that wait leave when one joins them that must not", () => {
  const { rounds, work, turn } = afterRound(100);
  const reads = work("reads", 1, ["round"]);
  rounds.wakeReader(reads);
  assert.deepEqual(turn(), []);
  reads.waitsFor.pop();
  rounds.wakeReader(reads);
  assert.deepEqual(turn(), ["reads"]);
});

test("a round that is never applied keeps others up for 10 ms", () => {
  const { clock, rounds, work, turn } = afterRound(100);
  rounds.wakeWriter(work("write"), false);
  assert.deepEqual(turn(), []);
  clock.advance(9);
  assert.deepEqual(turn(), []);
  clock.advance(1);
  assert.deepEqual(turn(), ["write"]);
});

test("few writes wait for nothing, nor do those behind a round that others lead", () => {
  for (const { rounds, work, turn } of [afterRound(5), afterRound(100, false)]) {
    rounds.wakeWriter(work("write"), false);
    assert.deepEqual(turn(), ["write"]);
  }
});

test("the step of a transaction leaves at once, and takes along what waits", () => {
  const { rounds, work, turn } = afterRound(100);
  rounds.wakeWriter(work("write"), false);
  assert.deepEqual(turn(), []);
  rounds.wakeWriter(work("step"), true);
  assert.deepEqual(turn(), ["step", "write"]);
});

/** Rounds of a hundred commands have been usual, and the last has just been answered; one write and its reads have come since. */
function amongMany() {
  const { clock, replica, rounds, work, turn } = afterRound(1);
  replica.machine.appliedIndex = 1;
  const count = (commands: number) => {
    for (let i = 0; i < commands; i += 1) rounds.count("write");
  };
  for (let round = 0; round < 30; round += 1) {
    count(100);
    turn(100);
    clock.advance(3);
  }
  count(3);
  rounds.wakeWriter(work("write"), false);
  rounds.wakeReader(work("read of a busy connection", 1, ["company"]));
  rounds.wakeReader(work("read of another"));
  assert.deepEqual(turn(3), ["read of another"]);
  return { rounds, work, turn, count };
}

test("a round waits for the commands that usually come, with the reads of busy connections", () => {
  const { turn, count } = amongMany();
  count(90);
  assert.deepEqual(turn(93), ["read of a busy connection", "write"]);
});

test("it does not wait for commands that wait for it, nor with the step of a transaction", () => {
  const causes: ((busy: ReturnType<typeof amongMany>) => void)[] = [
    ({ rounds }) => rounds.hurry(),
    ({ rounds, work }) => rounds.wakeWriter(work("step"), true),
  ];
  for (const cause of causes) {
    const busy = amongMany();
    cause(busy);
    assert.equal(busy.turn(4).at(-1), "write");
  }
});

test("a write waits for no reads that cannot go with it, however many are under way", () => {
  const { replica, rounds, work, turn } = afterRound(1);
  replica.machine.appliedIndex = 1;
  for (let round = 0; round < 200; round += 1) {
    rounds.count("write");
    rounds.wakeWriter(work("write"), false);
    assert.deepEqual(turn(1, 100), ["write"]);
  }
});

test("a round that yields to answers asks for another turn, and leaves in that", () => {
  const { rounds, work, turn } = afterRound(1);
  rounds.wakeWriter(work("commit"), true);
  rounds.yieldToAnswers();
  assert.deepEqual([turn(), turn()], [[], ["commit"]]);
});
