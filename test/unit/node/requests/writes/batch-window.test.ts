import assert from "node:assert/strict";
import { test } from "node:test";
import { BatchWindow } from "../../../../../src/node/requests/writes/batch-window.js";
import type { Batch } from "../../../../../src/node/requests/writes/write-batch.js";

test("large replies fill the window, unless they have come, or may wait for a replica that is down", () => {
  const large = { isDone: false, level: "majority", replyBytes: 5_000_000 } as Batch;
  const hasRoomBehind = (other: Partial<Batch>) => new BatchWindow().hasRoom([large, { ...large, ...other }]);
  const others: Partial<Batch>[] = [{}, { isDone: true }, { level: "all" }];
  assert.deepEqual(others.map(hasRoomBehind), [false, true, true]);
});
