/** What a client has not taken holds no more memory than its limits count. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LongList } from "../../../../../src/commands/reply.js";
import { allocBytes, type Bytes, concatBytes, latin1ToBytes } from "../../../../../src/core/bytes.js";
import type { ConnectionHost } from "../../../../../src/server/resp/connection-host.js";
import { LongReply } from "../../../../../src/server/resp/replies/long-reply.js";
import { OutputBudget } from "../../../../../src/server/resp/replies/output-budget.js";
import { ReplyCopies } from "../../../../../src/server/resp/replies/reply-copies.js";
import { type Recipient, ReplyStream } from "../../../../../src/server/resp/replies/reply-stream.js";
import { WriterPool } from "../../../../../src/server/resp/replies/writer-pool.js";
import { HandClock } from "../../../../support/hand-clock.js";

const LARGE_BYTES = 100_000;

/** Its socket is full: it keeps all that is written. */
function openUnread(writers: WriterPool, isSecure: boolean, outputBytesMax = Number.POSITIVE_INFINITY) {
  const kept: Bytes[] = [];
  const socket = { writable: true, writableLength: 1, write: (bytes: Bytes) => kept.push(bytes) };
  const host = {
    clock: new HandClock(),
    limits: { outputBytesMax },
    copies: new ReplyCopies(),
    onSent: () => undefined,
    outputBudget: new OutputBudget(Number.POSITIVE_INFINITY),
    writers,
  };
  const recipient = { socket, isSecure, flushLater: () => undefined, onAnswer: () => undefined };
  const stream = new ReplyStream(host as unknown as ConnectionHost, recipient as unknown as Recipient);
  return { stream, kept, socket };
}

for (const isSecure of [false, true]) {
  test(`unread messages do not keep the memory of other clients' replies, ${isSecure ? "with" : "without"} TLS`, () => {
    const writers = new WriterPool();
    const { stream, kept } = openUnread(writers, isSecure);
    const messages = Array.from({ length: 100 }, (_, i) => `message ${i};`);
    for (const message of messages) {
      const other = writers.take();
      other.raw(allocBytes(LARGE_BYTES), 0, LARGE_BYTES);
      writers.give(other);
      stream.push(latin1ToBytes(message));
      stream.send();
    }
    assert.equal(concatBytes(kept).latin1Slice(), messages.join(""));
    const keptBytes = kept.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
    assert.ok(keptBytes <= 2 * messages.join("").length, `${keptBytes} bytes are kept`);
  });
}

test("a message behind a long reply does not keep the pool that it lies in", (t) => {
  const putBehind = t.mock.method(LongReply.prototype, "putBehind");
  const { stream } = openUnread(new WriterPool(), false);
  stream.reserve(2).onReply(new LongList(100_000, 100_000, () => "v"));
  stream.push(allocBytes(LARGE_BYTES).subarray(0, 10));
  assert.equal(putBehind.mock.calls[0].arguments[0].buffer.byteLength, 10);
});

test("where replies have piled up, all further ones had better wait, but for the one that these wait for", () => {
  const { stream, socket } = openUnread(new WriterPool(), false, 10 * LARGE_BYTES);
  const [first, second, third] = [stream.reserve(2), stream.reserve(2), stream.reserve(2)];
  const areBehind = () => [first, third, undefined].map((sink) => stream.isClientBehind(sink));
  assert.deepEqual(areBehind(), [false, false, false]);
  second.onReply("v".repeat(LARGE_BYTES));
  assert.deepEqual(areBehind(), [true, true, true]);
  socket.writableLength = 0;
  assert.deepEqual(areBehind(), [false, true, false]);
});
