import assert from "node:assert/strict";
import { test } from "node:test";
import { specOf } from "../../../src/commands/table.js";
import { makeArgs } from "../../../src/commands/types.js";
import { guessWeight } from "../../../src/commands/weight.js";

test("a connection counts long members among what it has under way", () => {
  const args = makeArgs(["SADD", "s", "m".repeat(25_600)]);
  assert.equal(guessWeight(specOf(args), args), 103);
});

test("a connection guesses the weight of a read from a group by its count, and of a malformed one by its words", () => {
  const weights = {
    "XREADGROUP GROUP g c COUNT 100 STREAMS s >": 409,
    "XREADGROUP GROUP g c STREAMS s >": 64,
    "XREADGROUP GROUP g c COUNT 5000 STREAMS s >": 1_024,
    "XREADGROUP GROUP g c COUNT x STREAMS s >": 9,
    "XAUTOCLAIM s g": 3,
    "XADD s * field value": 5,
  };
  for (const [line, weight] of Object.entries(weights)) {
    const args = makeArgs(line.split(" "));
    assert.equal(guessWeight(specOf(args), args), weight, line);
  }
});
