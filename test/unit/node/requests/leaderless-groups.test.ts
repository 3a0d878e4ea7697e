import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId } from "../../../../src/core/ids.js";
import { LeaderlessGroups } from "../../../../src/node/requests/leaderless-groups.js";

const GROUP = groupId(1);

/** When a group without a leader counts as lost, for a node that looks after these pauses and then every 50 ms. */
function lostAfterMs(...pausesMs: number[]): number {
  let nowMs = 0;
  const groups = new LeaderlessGroups({ monotonicMs: () => nowMs });
  for (groups.note(GROUP, "missing"); !groups.isLost(GROUP); groups.note(GROUP, "missing"))
    nowMs += pausesMs.shift() ?? 50;
  return nowMs;
}

test("a group is lost after 1.5 s without a leader, also for a node at rest", () => {
  assert.deepEqual([lostAfterMs(), lostAfterMs(500, 500, 500)], [1_500, 1_500]);
});

test("a node that has stood still itself leaves it a second for an election", () => {
  assert.equal(lostAfterMs(2_000), 3_000);
});
