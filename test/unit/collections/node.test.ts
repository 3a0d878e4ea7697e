import assert from "node:assert/strict";
import { test } from "node:test";
import { compareSpans, isSameSpan, type Span } from "../../../src/collections/node.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";

/** Within other bytes, as in a page. */
const spanAmid = (text: string, margin: string): Span => ({
  bytes: latin1ToBytes(margin + text + margin),
  start: margin.length,
  end: margin.length + text.length,
});

test("spans compare in byte order, however much they have in common", () => {
  const texts = [0, 510, 511, 512, 5_000].flatMap((length) =>
    ["", "\x00", "a", "ab", "\xff"].flatMap((part) => ["x".repeat(length) + part, part + "x".repeat(length)]),
  );
  for (const left of texts) {
    for (const right of texts) {
      const [a, b] = [spanAmid(left, "<"), spanAmid(right, ">>>")];
      const order = Math.sign(compareSpans(a.bytes, a.start, a.end, b.bytes, b.start, b.end));
      assert.equal(order, Number(left > right) - Number(left < right));
      assert.equal(isSameSpan(a.bytes, a.start, a.end, b), left === right);
    }
  }
});
