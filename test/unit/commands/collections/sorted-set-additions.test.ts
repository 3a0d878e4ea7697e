/** The arguments of `ZADD` and `ZINCRBY`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkCommand } from "../../../../src/commands/check.js";
import { readOf } from "../../node/partition/partition-fixture.js";

function checkIncrement(increment: string, member: string): void {
  const { spec, args } = readOf("ZINCRBY", "k", increment, member);
  checkCommand(spec, args, { valueBytesMax: 1024 });
}

test("ZINCRBY with an option of ZADD for its increment is a syntax error, and with another word no float", () => {
  for (const option of ["nx", "XX", "gt", "LT", "Ch", "incr"]) {
    assert.throws(() => checkIncrement(option, "m"), { message: "syntax error" });
    assert.doesNotThrow(() => checkIncrement("1", option));
  }
  assert.throws(() => checkIncrement("much", "m"), { message: "value is not a valid float" });
});
