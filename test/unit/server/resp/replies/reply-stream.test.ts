/** What a client has not taken holds no more memory than its limits count. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { allocBytes, type Bytes, concatBytes, latin1ToBytes } from "../../../../../src/core/bytes.js";
import type { ConnectionHost } from "../../../../../src/server/resp/connection-host.js";
import { OutputBudget } from "../../../../../src/server/resp/replies/output-budget.js";
import { type Recipient, ReplyStream } from "../../../../../src/server/resp/replies/reply-stream.js";
import { WriterPool } from "../../../../../src/server/resp/replies/writer-pool.js";
import { HandClock } from "../../../../support/hand-clock.js";

const LARGE_BYTES = 100_000;

/** Its socket is full: it keeps all that is written. */
function openUnread(writers: WriterPool, isSecure: boolean) {
  const kept: Bytes[] = [];
  const socket = { writable: true, writableLength: 1, write: (bytes: Bytes) => kept.push(bytes) };
  const host = {
    clock: new HandClock(),
    limits: { outputBytesMax: Number.POSITIVE_INFINITY },
    onSent: () => undefined,
    outputBudget: new OutputBudget(Number.POSITIVE_INFINITY),
    writers,
  };
  const recipient = { socket, isSecure, flushLater: () => undefined };
  const stream = new ReplyStream(host as unknown as ConnectionHost, recipient as unknown as Recipient);
  return { stream, kept };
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
