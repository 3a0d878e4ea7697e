/** A reply that is waited for, and is made of what the data has answered. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Reply, RetainedSlice } from "../../../../../src/commands/reply.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { PendingReply } from "../../../../../src/server/resp/replies/pending-reply.js";
import { ReplyCopies } from "../../../../../src/server/resp/replies/reply-copies.js";
import { RespWriter } from "../../../../../src/server/resp/replies/resp-writer.js";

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

test("a value that is retained already waits for its turn without a copy, and counts all the same", (t) => {
  const queue = { isClosed: false, runInTurn: () => assert.fail(), onReply: () => assert.fail() };
  const [pending, copies, writer] = [new PendingReply(queue, 2), new ReplyCopies(), new RespWriter(64)];
  const copied = t.mock.method(copies, "of").mock;
  assert.equal(pending.hold(new RetainedSlice(latin1ToBytes("value"), 0, 5), copies), 5);
  assert.equal(copied.callCount(), 0);
  assert.equal(pending.release(writer), 5);
  assert.equal(writer.written.latin1Slice(), "$5\r\nvalue\r\n");
});
