import assert from "node:assert/strict";
import { test } from "node:test";
import { Slice } from "../../../../../src/commands/reply.js";
import { allocBytes } from "../../../../../src/core/bytes.js";
import { BatchWindow } from "../../../../../src/node/requests/writes/batch-window.js";
import type { Batch } from "../../../../../src/node/requests/writes/write-batch.js";

test("large replies fill the window, unless they have come, or may wait for a replica that is down", () => {
  const large = { isDone: false, level: "majority", replyBytes: 5_000_000 } as Batch;
  const hasRoomBehind = (other: Partial<Batch>) => new BatchWindow().hasRoom([large, { ...large, ...other }]);
  const others: Partial<Batch>[] = [{}, { isDone: true }, { level: "all" }];
  assert.deepEqual(others.map(hasRoomBehind), [false, true, true]);
});

test("what is expected counts by the share that the latest such batch has answered", () => {
  const window = new BatchWindow();
  const large = { isDone: false, level: "majority", replyBytes: 5_000_000 } as Batch;
  const hasRoomAfter = (sizeBytes: number): boolean => {
    window.onReplies(large, [new Slice(allocBytes(sizeBytes), 0, sizeBytes)]);
    return window.hasRoom([large, large]);
  };
  assert.deepEqual([1, 5_000_000].map(hasRoomAfter), [true, false]);
});
