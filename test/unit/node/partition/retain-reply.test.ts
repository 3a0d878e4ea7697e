import assert from "node:assert/strict";
import { test } from "node:test";
import { OK, PairsReply, type Reply, SetReply, Slice } from "../../../../src/commands/reply.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { newReadRetainer, retainReply } from "../../../../src/node/partition/retain-reply.js";
import { plain } from "../../../support/commands.js";

test("a reply that is kept does not change with the memory that it was read from, however deep its values lie", () => {
  const memory = latin1ToBytes("value");
  const value = new Slice(memory, 0, memory.length);
  const replies: Reply[] = [value, [1, value], [OK, [[value]]], [null, new SetReply([value])]];
  const expected = replies.map((reply) => plain(reply));
  const kept = replies.map(retainReply);
  memory.fill(0);
  assert.deepEqual(
    kept.map((reply) => plain(reply)),
    expected,
  );
});

test("a list without values is kept as it is", () => {
  const reply = [1, OK, null, "text"];
  assert.equal(retainReply(reply), reply);
});

test("the replies to one read share a limit, towards which pairs count once", () => {
  const value = new Slice(latin1ToBytes("x".repeat(400)), 0, 400);
  const retain = newReadRetainer(1_000);
  assert(retain(new PairsReply([["key", value]])) instanceof PairsReply);
  assert(Array.isArray(retain([value])));
  assert.match(String(plain(retain([value]))), /^-VALUE_TOO_LARGE/);
});
