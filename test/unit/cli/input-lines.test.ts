/** Where the lines of standard input end. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { readLines } from "../../../src/cli/input-lines.js";

test("lines end at LF, CR LF and CR alone, however their bytes are cut", async () => {
  const bytes = Buffer.from("a\u2028b\u2029c\r\n\né\r\r\n\u0085\nlast");
  const cuts = Array.from(bytes.keys(), (at) => [bytes.subarray(0, at), bytes.subarray(at)]);
  for (const chunks of [...cuts, Array.from(bytes, (byte) => Buffer.of(byte))]) {
    const lines: string[] = [];
    for await (const line of readLines(Readable.from(chunks, { objectMode: false }))) lines.push(line);
    assert.deepEqual(lines, ["a\u2028b\u2029c", "", "é", "", "\u0085", "last"]);
  }
});
