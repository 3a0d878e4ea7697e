import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { decodeDump } from "../../../src/codec/redis-dump.js";
import { compressedDump } from "../../support/compressed-dump.js";

describe("a dump of Redis", () => {
  it("is not decompressed when its text is larger than values may be", () => {
    const { dump, sizeBytes } = compressedDump(100);
    assert.equal(decodeDump(dump, sizeBytes - 1), "too large");
    assert.equal(decodeDump(dump, sizeBytes).toString(), "A".repeat(sizeBytes));
  });
});
