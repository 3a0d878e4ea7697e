import assert from "node:assert/strict";
import { test } from "node:test";
import { OK, type Reply, SetReply, Slice } from "../../../../src/commands/reply.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { retainReply } from "../../../../src/node/partition/retain-reply.js";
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
