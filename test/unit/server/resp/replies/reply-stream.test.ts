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
  const clock = new HandClock();
  const host = {
    clock,
    limits: { outputBytesMax },
    copies: new ReplyCopies(),
    onSent: () => undefined,
    requests: { endTurn: () => undefined },
    outputBudget: new OutputBudget(Number.POSITIVE_INFINITY),
    writers,
  };
  const recipient = { socket, isSecure, flushLater: () => undefined, onAnswer: () => undefined };
  const stream = new ReplyStream(host as unknown as ConnectionHost, recipient as unknown as Recipient);
  return { stream, kept, socket, clock };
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

test("long replies of a few hundred items share their parts, and do not take a turn each", () => {
  const { stream, kept, clock } = openUnread(new WriterPool(), false);
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  const places = numbers.map(() => stream.reserve(2));
  for (const i of numbers) places[i].onReply(i % 10 === 9 ? i : new LongList(300, 0, () => i));
  const leftByTurn: number[] = [];
  const turns: (() => void)[] = [];
  clock.after = (_delayMs, run) => {
    turns.push(run);
    return () => undefined;
  };
  for (clock.advance(0); stream.pendingCount > 0; turns.shift()?.()) {
    leftByTurn.push(stream.pendingCount);
    stream.send();
  }
  stream.send();
  assert.deepEqual(leftByTurn, [70, 40, 10], "a part has 8,192 items");
  const expected = numbers.map((i) => (i % 10 === 9 ? `:${i}\r\n` : `*300\r\n${`:${i}\r\n`.repeat(300)}`));
  assert.equal(concatBytes(kept).latin1Slice(), expected.join(""));
  assert.equal(stream.unsentBytes, 1, "only what the socket says");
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

test("megabytes that have waited for one late answer are written over several turns, as the client takes them", () => {
  const { stream, kept, socket, clock } = openUnread(new WriterPool(), false);
  const values = Array.from({ length: 100 }, (_, i) => `${i}`.padEnd(LARGE_BYTES, "v"));
  const places = values.map(() => stream.reserve(2));
  for (let i = values.length - 1; i >= 0; i -= 1) places[i].onReply(values[i]);
  stream.push(latin1ToBytes(">1\r\n+news\r\n"));
  socket.writableLength = 10 * 1024 * 1024;
  stream.send();
  clock.advance(1);
  assert.deepEqual(
    [stream.unflushedBytes, stream.pendingCount],
    [0, 80],
    "nothing follows while the socket is full",
  );
  socket.writableLength = 1;
  for (let turn = 0; turn < 10; turn += 1) {
    stream.send();
    clock.advance(1);
  }
  assert.deepEqual(
    kept.map(({ length }) => Math.round(length / LARGE_BYTES)),
    [21, 21, 21, 21, 16],
  );
  const expected = values
    .map((value) => `$${LARGE_BYTES}\r\n${value}\r\n`)
    .toSpliced(21, 0, ">1\r\n+news\r\n");
  assert.ok(concatBytes(kept).latin1Slice() === expected.join(""));
  assert.deepEqual([stream.pendingCount, stream.unsentBytes], [0, 1]);
});
