/** Keys in messages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { quoteKey } from "../../../../src/cli/load/quote-key.js";

test("no control character of a key reaches the terminal", () => {
  assert.equal(quoteKey(Buffer.from('é"\n\x1b\x7f\u009b')), String.raw`"é\"\n\x1b\x7f\xc2\x9b"`);
});

test("a key that is not UTF-8 is named by its bytes", () => {
  assert.equal(quoteKey(Uint8Array.of(0x6b, 0xff, 0xfe)), String.raw`"k\xff\xfe"`);
});

test("a long key is cut between two characters", () => {
  assert.equal(quoteKey(Buffer.from("€".repeat(40))), `"${"€".repeat(33)}"…`);
  assert.equal(quoteKey(Buffer.alloc(200, 0x80)), `"${String.raw`\x80`.repeat(97)}"…`);
});
