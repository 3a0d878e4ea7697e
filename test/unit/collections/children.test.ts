import assert from "node:assert/strict";
import { test } from "node:test";
import { childFor, IndexedNode } from "../../../src/collections/children.js";
import { childBytes, LEVEL_BYTES, pageAt, spanOf, writeChild } from "../../../src/collections/node.js";
import { allocBytes, latin1ToBytes } from "../../../src/core/bytes.js";

const span = (text: string) => spanOf(latin1ToBytes(text));
const OFFSET = 5;

/** Child i is page i, and has 10 items. It lies within other bytes, as in a store. */
function innerNode(separators: readonly string[]) {
  const start = OFFSET + LEVEL_BYTES;
  const end = separators.reduce((sum, text) => sum + childBytes(span(text)), start);
  const bytes = allocBytes(end + OFFSET);
  bytes[OFFSET] = 1;
  separators.reduce((at, text, i) => writeChild(bytes, at, i, 10, span(text)), start);
  return { bytes, start: OFFSET, end };
}

test("a key belongs to the last child whose separator is not behind it, with an index and without", () => {
  // That of the first is never looked at.
  const separators = ["zzz", "b", "ba", "d", `f${"f".repeat(200)}`, "h", "k"];
  for (let count = 1; count <= separators.length; count += 1) {
    const node = innerNode(separators.slice(0, count));
    for (const key of ["", "a", "az", "b0", "c", "f", "g", "\xff", ...separators]) {
      const expected = separators.slice(1, count).filter((text) => text <= key).length;
      for (const searched of [node, new IndexedNode(node)]) {
        const { at, before } = childFor(searched, span(key));
        assert.deepEqual(
          [pageAt(searched.bytes, at), before],
          [expected, 10 * expected],
          `${key} of ${count}`,
        );
      }
    }
  }
});
