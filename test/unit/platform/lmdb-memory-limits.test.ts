import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMemoryLimits } from "../../../src/platform/lmdb/memory-limits.js";

const limits = (data = "unlimited", addressSpace = "unlimited"): string =>
  `Max data size     ${data}   unlimited   bytes\nMax address space   ${addressSpace}   unlimited   bytes\n`;

for (const [where, text, mode, arch, hasAddressSpace, overcommits] of [
  ["on Linux as it comes", limits(), "0\n", "x64", true, true],
  ["as Redis wants it", limits(), "1\n", "arm64", true, true],
  ["with strict accounting", limits(), "2\n", "x64", true, false],
  ["under ulimit -d", limits("4000000000"), "0\n", "x64", true, false],
  ["under ulimit -v", limits(undefined, "4000000000"), "0\n", "x64", false, false],
  ["with 32 bits", limits(), "0\n", "arm", true, false],
  ["where the mode is hidden", limits(), "", "x64", true, false],
  ["on other systems", "", "", "x64", true, false],
] as const) {
  test(`allocations ${overcommits ? "do not" : "may"} fail ${where}`, () => {
    assert.deepEqual(parseMemoryLimits(text, mode, arch), { hasAddressSpace, overcommits });
  });
}
