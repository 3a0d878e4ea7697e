import assert from "node:assert/strict";
import { test } from "node:test";
import { asBytes, latin1ToBytes } from "../../../src/core/bytes.js";
import { Crc64 } from "../../../src/core/crc64.js";

test("the checksum is the CRC-64 of Redis", () => {
  const sum = new Crc64();
  const text = latin1ToBytes("123456789");
  sum.add(text, 0, 4);
  sum.add(text, 4, text.length);
  assert.ok(sum.matches(asBytes(Buffer.from("cad9b8c414d9c6e9", "hex"))));
});

test("bytes that are added together give the sum that they give one by one, wherever they begin and end", () => {
  const bytes = asBytes(Buffer.from(Array.from({ length: 300 }, (_, i) => (i * 167) % 256)));
  const expected = asBytes(Buffer.alloc(8));
  for (let start = 0; start < 9; start += 1) {
    const single = new Crc64();
    for (let end = start + 1; end <= bytes.length; end += 1) {
      single.add(bytes, end - 1, end).write(expected, 0);
      assert.ok(new Crc64().add(bytes, start, end).matches(expected), `${start} to ${end}`);
    }
  }
});
