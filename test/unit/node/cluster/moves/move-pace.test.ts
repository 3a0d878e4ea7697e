/** How long moves will take. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../../src/core/ids.js";
import { MovePace } from "../../../../../src/node/cluster/moves/move-pace.js";
import type { RebalancePace } from "../../../../../src/node/protocol/database.js";

const MIB = 1 << 20;

/** Looks at copies of 1,000 MiB each, and returns the time that is left. */
function watcher(): (
  atSeconds: number,
  copiedMib: number | number[],
  pace: RebalancePace,
) => number | undefined {
  let nowMs = 0;
  const moves = new MovePace({ monotonicMs: () => nowMs });
  return (atSeconds, copiedMib, pace) => {
    nowMs = 1_000 * atSeconds;
    const copy = { keyspace: keyspaceId(0), to: nodeId("n2"), state: "copying", bytes: 1_000 * MIB } as const;
    const copies = [copiedMib]
      .flat()
      .map((mib, partition) => Object.assign({ partition, copiedBytes: mib * MIB }, copy));
    moves.look(copies, pace);
    return moves.secondsFor(copies);
  };
}

test("the time left goes by what was copied since the pace was changed", () => {
  const secondsLeft = watcher();
  assert.equal(secondsLeft(0, 0, "gentle"), undefined);
  assert.equal(secondsLeft(100, 100, "gentle"), 901);
  assert.equal(secondsLeft(100, 100, "fast"), undefined);
  assert.equal(secondsLeft(110, 200, "fast"), 81);
  assert.equal(secondsLeft(120, 0, "fast"), undefined, "the copy begins anew");
  assert.equal(secondsLeft(130, 100, "fast"), 91);
});

test("a copy that begins anew does not hide the progress of another", () => {
  const secondsLeft = watcher();
  secondsLeft(0, [0, 0], "gentle");
  secondsLeft(100, [100, 0], "fast");
  assert.equal(secondsLeft(110, [99, 101], "fast"), 181);
  assert.equal(secondsLeft(110, [0, 101], "fast"), undefined);
  assert.equal(secondsLeft(120, [49, 152], "fast"), 180);
});
