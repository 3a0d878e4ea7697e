/** A range that was read in steps is read again in one turn only where that could come to another reply. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LongList, PairsReply } from "../../../../src/commands/reply.js";
import { mayBeRefusedAtOnce } from "../../../../src/commands/transactions/exec-replies.js";

/** Each has an id, a list, and four names and values of a byte. */
const entries = (count: number) => new LongList(count, 8 * count, () => null, "list", 10 * count);

test("an XREAD is read again from as many entries on as an XRANGE", () => {
  for (const [count, isReadAgain] of [
    [1_000_000, false],
    [2_000_000, true],
  ] as const) {
    assert.equal(mayBeRefusedAtOnce(entries(count)), isReadAgain, `XRANGE of ${count}`);
    assert.equal(
      mayBeRefusedAtOnce(new PairsReply([["x", entries(count)]])),
      isReadAgain,
      `XREAD of ${count}`,
    );
  }
});
