/** Messages as subscribers are sent them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { keptPush, PushEncoder } from "../../../../../src/server/resp/replies/push-encoder.js";

const MESSAGE = {
  kind: "channel",
  channel: "\xe9\r\n",
  bytes: latin1ToBytes("(\xff\0)"),
  start: 1,
  end: 3,
} as const;

test("channels, patterns and messages may hold any byte", () => {
  const push = new PushEncoder().message({ ...MESSAGE }, "\xe9*", 3);
  assert.equal(
    push.latin1Slice(),
    ">4\r\n$8\r\npmessage\r\n$2\r\n\xe9*\r\n$3\r\n\xe9\r\n\r\n$2\r\n\xff\0\r\n",
  );
});

test("a push that is kept holds no more memory than its length", () => {
  const push = new PushEncoder().message({ ...MESSAGE }, undefined, 2);
  const kept = keptPush(push);
  assert.deepEqual(kept, push);
  assert.equal(kept.buffer.byteLength, push.length);
  assert.equal(keptPush(kept), kept);
});
