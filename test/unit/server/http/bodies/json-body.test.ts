import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToBytes } from "../../../../../src/core/bytes.js";
import { readJsonObject } from "../../../../../src/server/http/bodies/json-body.js";
import { JsonScanner } from "../../../../../src/server/http/bodies/json-scanner.js";

describe("a body with many members", () => {
  it("is refused by the first that is wrong, and those behind it take no memory", async (t) => {
    const noted = t.mock.getter(JsonScanner.prototype, "members").mock;
    const others = Array.from({ length: 1_000 }, (_, i) => `"k${i}":0`).join(",");
    await assert.rejects(readJsonObject(utf8ToBytes(`{"a":1,"b":2,${others}}`), ["a", "b"]), {
      code: "BAD_REQUEST",
      message: 'unknown member "k0": expected "a" and "b"',
    });
    assert.deepEqual(
      noted.calls.map(({ result }) => (result as readonly unknown[]).length),
      [3],
    );
  });
});
