import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../src/codec/byte-writer.js";
import { allocOwnBytes } from "../../../src/core/bytes.js";

test("a few bytes behind a megabyte do not have it copied again", () => {
  const writer = new ByteWriter();
  writer.raw(allocOwnBytes(2 ** 20));
  const { bytes } = writer;
  writer.u32(7);
  assert.ok(writer.bytes === bytes);
  assert.equal(bytes.readUInt32LE(2 ** 20), 7);
});
