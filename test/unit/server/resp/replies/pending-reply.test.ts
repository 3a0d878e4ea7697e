/** A reply that is waited for, and is made of what the data has answered. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../../../../src/commands/reply.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { PendingReply } from "../../../../../src/server/resp/replies/pending-reply.js";

test("a command is waited for until its reply is made, and its arguments are not kept beyond that", () => {
  const replies: Reply[] = [];
  const pending = new PendingReply(
    { isClosed: false, runInTurn: () => assert.fail(), onReply: (_, reply) => void replies.push(reply) },
    2,
  );
  pending.forwarded = {
    args: makeArgs(["EXEC"]),
    // A script publishes here, and what stands behind it must not begin meanwhile.
    finish: (reply) => [reply, pending.isWaiting ? "waiting" : "over"],
    abandon: () => assert.fail("it was carried out"),
  };
  pending.onReply(7);
  assert.deepEqual(replies, [[7, "waiting"]]);
  assert.equal(pending.isWaiting, false);
  assert.equal(pending.forwarded, undefined);
});
