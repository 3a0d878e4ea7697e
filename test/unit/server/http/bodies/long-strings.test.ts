import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { utf8ToBytes } from "../../../../../src/core/bytes.js";
import { atOnce } from "../../../../../src/core/work.js";
import { unescaping, unpacking } from "../../../../../src/server/http/bodies/long-strings.js";

const PIECES = ["a", "u", "d", "é", "€", "😀", "\\\\", "\\n", '\\"', "\\u0041", "\\ud83d\\uDE00", "\\udc00"];

const hexOf = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString("hex");

test("a string has the same bytes wherever it is cut", () => {
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...PIECES), { maxLength: 30 }),
      fc.integer({ min: 1, max: 9 }),
      (pieces, sliceBytes) => {
        const text = pieces.join("");
        const expected = pieces.includes("\\udc00")
          ? undefined
          : Buffer.from(JSON.parse(`"${text}"`) as string);
        assert.equal(hexOf(atOnce(unescaping(utf8ToBytes(text), sliceBytes))), hexOf(expected));
      },
    ),
    { numRuns: 3_000 },
  );
});

test("base64 is taken, or refused, as a whole", () => {
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom("QUJD", "QQ==", "QUI=", "Q", "=", " "), { maxLength: 6 }),
      (pieces) => {
        const text = pieces.join("");
        const bytes = Buffer.from(text, "base64");
        const expected = bytes.toString("base64") === text ? bytes : undefined;
        assert.equal(hexOf(atOnce(unpacking(utf8ToBytes(text), 4))), hexOf(expected));
      },
    ),
    { numRuns: 3_000 },
  );
});

test("a megabyte takes several steps", () => {
  assert.equal([...unescaping(utf8ToBytes("a\\n".repeat(349_525)))].length, 7);
  assert.equal([...unescaping(utf8ToBytes("\\\\".repeat(524_288)))].length, 7);
  assert.equal([...unpacking(utf8ToBytes("QUJD".repeat(262_144)))].length, 7);
});
