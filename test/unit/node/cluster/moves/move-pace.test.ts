/** How long moves will take. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../../src/core/ids.js";
import { MovePace } from "../../../../../src/node/cluster/moves/move-pace.js";
import type { RebalancePace } from "../../../../../src/node/protocol/database.js";

const MIB = 1 << 20;

test("the time left goes by what was copied since the pace was changed", () => {
  let nowMs = 0;
  const moves = new MovePace({ monotonicMs: () => nowMs });
  const secondsLeft = (atSeconds: number, copiedMib: number, pace: RebalancePace) => {
    nowMs = 1_000 * atSeconds;
    const copy = { keyspace: keyspaceId(0), partition: 0, to: nodeId("n2"), state: "copying" } as const;
    const copies = [{ ...copy, bytes: 1_000 * MIB, copiedBytes: copiedMib * MIB }];
    moves.look(copies, pace);
    return moves.secondsFor(copies);
  };
  assert.equal(secondsLeft(0, 0, "gentle"), undefined);
  assert.equal(secondsLeft(100, 100, "gentle"), 901);
  assert.equal(secondsLeft(100, 100, "fast"), undefined);
  assert.equal(secondsLeft(110, 200, "fast"), 81);
  assert.equal(secondsLeft(120, 0, "fast"), undefined, "the copy begins anew");
  assert.equal(secondsLeft(130, 100, "fast"), 91);
});
