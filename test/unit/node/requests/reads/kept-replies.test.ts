/** Answers that wait for their turn: each is what was read, and what they take is bounded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../../../sim/cluster/client.js";
import { type Reply, Slice } from "../../../../../src/commands/reply.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { KeptReplies } from "../../../../../src/node/requests/reads/kept-replies.js";
import { ReplyBudget } from "../../../../../src/node/requests/reads/reply-budget.js";

function newKept() {
  const turns: (() => void)[] = [];
  const budget = new ReplyBudget({ after: (_, run) => turns.push(run), monotonicMs: () => 0 });
  const replies: Reply[] = [];
  const sink = { onReply: (reply: Reply) => replies.push(reply) };
  return { turns, budget, kept: new KeptReplies(budget), replies, sink };
}

test("answers stay as they were read, and the same value is copied once", () => {
  const { turns, budget, kept, replies, sink } = newKept();
  const bytes = latin1ToBytes("abab");
  for (const start of [0, 2, 1]) kept.answerLater(sink, undefined, new Slice(bytes, start, start + 2), 0);
  bytes.fill(0);
  turns[0]();
  assert.deepEqual(replies.map(plain), ["ab", "ab", "ba"]);
  assert.equal(replies[0], replies[1]);
  assert.deepEqual([kept.count, budget.keptBytes], [0, 0]);
});

test("a value that is kept once counts once", () => {
  const { budget, kept, replies, sink } = newKept();
  const bytes = latin1ToBytes("x".repeat(1024 * 1024));
  for (let i = 0; i < 260; i += 1) kept.answerLater(sink, undefined, new Slice(bytes, 0, bytes.length), 0);
  assert.deepEqual([replies.length, budget.keptBytes], [0, bytes.length]);
  kept.answerAll();
  assert.deepEqual([replies.length, budget.keptBytes], [260, 0]);
});

test("beyond 256 MiB answers are not kept, and each is given once when all have to be", () => {
  const { turns, budget, kept, replies, sink } = newKept();
  const bytes = latin1ToBytes("x".repeat(1024 * 1024));
  for (let i = 0; i < 260; i += 1) {
    bytes.writeUInt32LE(i, 0);
    kept.answerLater(sink, undefined, new Slice(bytes, 0, bytes.length), 0);
  }
  assert.equal(replies.length, 4);
  kept.answerAll();
  for (const run of turns) run();
  assert.deepEqual([replies.length, budget.keptBytes], [260, 0]);
});
