import assert from "node:assert/strict";
import { totalmem } from "node:os";
import { test } from "node:test";
import { memoryKeyspacesBytesMax } from "../../../src/platform/memory.js";

test("nodes on one host share its memory", (t) => {
  t.mock.method(process, "constrainedMemory", () => 0);
  assert.equal(memoryKeyspacesBytesMax("a:1", ["a:2", "b:1"]), (3 / 8) * totalmem());
});

test("but not that of a container", (t) => {
  t.mock.method(process, "constrainedMemory", () => 4_000);
  assert.equal(memoryKeyspacesBytesMax("a:1", ["a:2"]), 3_000);
});
