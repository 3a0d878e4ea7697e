/** What waits for the round of writes before it, and what does not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId } from "../../../../src/core/ids.js";
import type { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { Rounds } from "../../../../src/node/requests/rounds.js";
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
  const work = (name: string, pending = 1, mayWait = false) => ({
    ...{ group: groupId(1), isAwake: false, pending, mayWait },
    flush: () => void flushed.push(name),
  });
  /** What leaves at the end of the turn, if one was asked for. */
  const turn = (): string[] => {
    if (!isTurnDue) return [];
    isTurnDue = false;
    rounds.flush();
    return flushed.splice(0);
  };
  rounds.wakeWriter(work("first", writes), false);
  assert.deepEqual(turn(), ["first"]);
  return { clock, replica, rounds, work, turn, flushed };
}

test("many writes wait until the round before is applied, with the reads of their connections", () => {
  const { replica, rounds, work, turn } = afterRound(100);
  rounds.wakeWriter(work("write"), false);
  rounds.wakeReader(work("read behind a write", 1, true));
  rounds.wakeReader(work("other read"));
  assert.deepEqual(turn(), ["other read"]);
  replica.machine.appliedIndex = 1;
  rounds.onApplied();
  assert.deepEqual(turn(), ["read behind a write", "write"]);
});

test("reads that wait leave when one joins them that must not", () => {
  const { rounds, work, turn } = afterRound(100);
  const reads = work("reads", 1, true);
  rounds.wakeReader(reads);
  assert.deepEqual(turn(), []);
  reads.mayWait = false;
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
