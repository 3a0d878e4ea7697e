import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asBytes, type Bytes } from "../../../../src/core/bytes.js";
import { invalidUtf8At } from "../../../../src/server/http/text.js";

describe("the first byte that is not UTF-8", () => {
  it("is found behind long text, wherever its characters lie", () => {
    for (const character of ["é", "€", "\uFFFD", "😀"]) {
      for (let shift = 0; shift < 4; shift += 1) {
        const text = Buffer.from("a".repeat(shift) + character.repeat(20_000));
        for (const bad of [[0xff], [0x80, 0x80, 0x80, 0x80], [0xf0, 0x9f]]) {
          assert.equal(invalidUtf8At(asBytes(Buffer.concat([text, Buffer.from(bad)]))), text.length);
        }
      }
    }
  });

  it("is found without decoding megabytes before or behind it", (t) => {
    const mebibyte = 1024 * 1024;
    const bytes = asBytes(Buffer.alloc(2 * mebibyte, "a").fill(0xff, mebibyte));
    const decodings = t.mock.method(Buffer.prototype as Bytes, "utf8Slice").mock;
    assert.equal(invalidUtf8At(bytes), mebibyte);
    const decoded = decodings.calls.reduce((sum, { result = "" }) => sum + result.length, 0);
    assert.ok(decoded < mebibyte / 8, `${decoded} characters were decoded`);
  });
});
