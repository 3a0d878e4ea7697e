import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { DoubleReply, OK, PairsReply, type Reply, SetReply, Slice } from "../../../../src/commands/reply.js";
import { allocBytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { BatchReplies, newReadRetainer, retainReply } from "../../../../src/node/partition/retain-reply.js";
import { plain } from "../../../support/commands.js";
import { valueText } from "../../../support/engine-model.js";

test("a reply that is kept does not change with the memory that it was read from, however deep its values lie", () => {
  const memory = latin1ToBytes("value");
  const value = new Slice(memory, 0, memory.length);
  const replies: Reply[] = [value, [1, value], [OK, [[value]]], [null, new SetReply([value])]];
  const expected = replies.map((reply) => plain(reply));
  const batch = new BatchReplies();
  const kept = [...replies.map(retainReply), ...replies.map((reply) => batch.retain(reply))];
  memory.fill(0);
  assert.deepEqual(
    kept.map((reply) => plain(reply)),
    [...expected, ...expected],
  );
});

test("the replies of a batch share few pieces of memory, of at most four times their size", () => {
  for (const count of [1, 2, 6, 200]) {
    const batch = new BatchReplies();
    const memory = allocBytes(310);
    const texts = Array.from({ length: count }, (_, i) => "".padEnd(300, `${i},`));
    const kept = texts.map(
      (text) => batch.retain(new Slice(memory, 10, 10 + memory.latin1Write(text, 10))) as Slice,
    );
    memory.fill(0);
    assert.deepEqual(kept.map(valueText), texts);
    const pieces = [...new Set(kept.map(({ bytes }) => bytes.buffer))];
    assert.ok(pieces.length <= 5, `${pieces.length} pieces`);
    assert.ok(pieces.reduce((sum, { byteLength }) => sum + byteLength, 0) <= 4 * 300 * count);
  }
});

test("a list of large values is copied once, and keeps little more memory than they take", (t) => {
  const secondCopies = t.mock.method(ByteWriter.prototype, "toBytes").mock;
  const memory = latin1ToBytes("x".repeat(100_000));
  const value = new Slice(memory, 0, memory.length);
  const [first] = retainReply([value, value]) as Slice[];
  assert.equal(secondCopies.callCount(), 0);
  // The text is more than was made room for.
  const [other] = retainReply([value, value, "t".repeat(100)]) as Slice[];
  memory.fill(0);
  for (const kept of [first, other]) {
    assert.equal(valueText(kept), "x".repeat(100_000));
    assert.ok(kept.bytes.buffer.byteLength < 201_000);
  }
});

test("a large value is copied by the first who keeps it, and not by the next", () => {
  const memory = latin1ToBytes("x".repeat(100_000));
  const kept = retainReply(new Slice(memory, 0, memory.length)) as Slice;
  memory.fill(0);
  assert.equal(valueText(kept), "x".repeat(100_000));
  assert.equal(retainReply(kept), kept);
  assert.equal(new BatchReplies().retain(kept), kept);
});

test("a list without values is kept as it is", () => {
  const reply = [1, OK, null, "text", new DoubleReply(0.5)];
  assert.equal(retainReply(reply), reply);
});

test("the replies to one read share a limit, towards which pairs count once", () => {
  const value = new Slice(latin1ToBytes("x".repeat(400)), 0, 400);
  const retain = newReadRetainer(1_000);
  assert(retain(new PairsReply([["key", value]])) instanceof PairsReply);
  assert(Array.isArray(retain([value])));
  assert.match(String(plain(retain([value]))), /^-VALUE_TOO_LARGE/);
});
