/** What a receiver makes of a cargo, on a draft of its own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../../../sim/cluster/client.js";
import { Slice } from "../../../../../src/commands/reply.js";
import { runCommand } from "../../../../../src/commands/run.js";
import { specOf } from "../../../../../src/commands/table.js";
import { Draft } from "../../../../../src/commands/transactions/draft.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { makeArgs, type Words } from "../../../../../src/commands/types.js";
import { TURN_WEIGHT_MAX } from "../../../../../src/commands/weight.js";
import { listOf } from "../../../../../src/core/lists.js";
import { decodeReceipt, packCargo } from "../../../../../src/node/requests/shipping/frames.js";
import { shippedCommand } from "../../../../../src/node/requests/shipping/shipped-command.js";

const LIMIT_BYTES = 1024;

/** The replies, or why there are none; and the keys that were written. `stepMs`: from one look at the clock to the next. */
function carryOut(
  commands: readonly Words[],
  { sendersLimitBytes = LIMIT_BYTES, stepMs = 0, latestMs = 1 } = {},
) {
  let nowMs = 0;
  const spec = shippedCommand({
    clock: { monotonicMs: () => (nowMs += stepMs) },
    nowMs: () => 1,
    pubsub: { receiverCount: () => 0 },
  });
  const bundled = commands
    .map((words) => makeArgs(words))
    .map((args) => ({ spec: specOf(args) ?? assert.fail(), args }));
  const args = packCargo({ valueBytesMax: sendersLimitBytes, latestMs, runs: new Map(), commands: bundled }, [
    "a",
  ]);
  const draft = new Draft({ entry: () => undefined, page: () => assert.fail() });
  const view = new StagedView({ nowMs: 1, valueBytesMax: LIMIT_BYTES }, draft);
  const reply = view.run(() => runCommand(spec, view, args));
  view.apply();
  return {
    replies:
      reply instanceof Slice ? decodeReceipt(reply)?.replies.map((one) => plain(one)) : String(plain(reply)),
    written: [...draft.writtenKeys],
  };
}

test("values are limited as on the node that the client has asked", () => {
  const append = [["APPEND", "a", "x".repeat(800)]];
  assert.deepEqual(carryOut([...append, ...append], { sendersLimitBytes: 2048 }).replies, [800, 1600]);
  assert.match(String(carryOut([...append, ...append]).replies?.[1]), /exceeds maximum allowed size/);
});

test("a shipment is not run once its clients may have been told that its outcome is unknown", () => {
  const { replies, written } = carryOut([["INCR", "a"]], { latestMs: 0 });
  assert.match(String(replies), /declined/);
  assert.deepEqual(written, []);
});

for (const [what, words, stepMs] of [
  ["is too heavy for one turn", ["SADD", "b", ...listOf(TURN_WEIGHT_MAX, String)], 0],
  ["comes when its time is over", ["INCR", "b"], 15],
  ["is not checked as a whole", ["TRANSACT.LONG", "\x00", "b"], 0],
  ["lacks an argument", ["INCRBY", "b"], 0],
] as const) {
  test(`a shipment with a command that ${what} is declined, and writes nothing`, () => {
    const { replies, written } = carryOut([["INCR", "a"], words], { stepMs });
    assert.match(String(replies), /declined/);
    assert.deepEqual(written, []);
  });
}
