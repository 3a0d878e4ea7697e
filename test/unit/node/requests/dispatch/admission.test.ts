import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../../../../src/commands/check.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import type { Args } from "../../../../../src/commands/types.js";
import { admit, carriedOutAs } from "../../../../../src/node/requests/dispatch/admission.js";
import { argsOf } from "../../../../support/commands.js";

const LIMITS = { valueBytesMax: DEFAULT_VALUE_BYTES_MAX, nowMs: () => 1_000_000 };

/** The words of a command as it travels, behind the name of what carries it out. */
function carriedOut(...words: string[]): string[] {
  const args = argsOf(...words);
  const spec = COMMANDS.byName(words[0])!;
  const admitted = admit(spec, args, LIMITS, () => 0);
  return [carriedOutAs(spec, args, admitted).name, ...textOf(admitted).slice(1)];
}

const textOf = (args: Args): string[] => Array.from({ length: args.count }, (_, i) => args.text(i));

test("PUT takes all options of SET, and travels as SET when it has any", () => {
  assert.deepEqual(carriedOut("PUT", "k", "v"), ["PUT", "k", "v"]);
  assert.deepEqual(carriedOut("put", "k", "é", "EX", "100", "nx"), ["SET", "k", "é", "EX", "100", "nx"]);
  assert.throws(() => carriedOut("PUT", "k", "v", "EX"), /^MinikeyError: syntax error/);
  assert.throws(() => carriedOut("PUT", "k", "v", "EX", "0"), /invalid expire time in 'set' command/);
  assert.deepEqual(carriedOut("ONCE", "1_a", "1", "PUT", "k", "v", "KEEPTTL"), [
    "ONCE",
    "1_a",
    "1",
    "SET",
    "k",
    "v",
    "KEEPTTL",
  ]);
});

test("KV.PUT takes a time to live, and travels with the moment when it ends by the cluster's time", () => {
  const put = (expiry: string) => carriedOut("KV.PUT", "k", "string", "any", "0", expiry, "value");
  assert.deepEqual(put("+1500"), ["KV.PUT", "k", "string", "any", "0", "1001500", "value"]);
  assert.deepEqual(put("1500")[5], "1500");
  assert.deepEqual(carriedOut("ONCE", "1_a", "1", "KV.PUT", "k", "json", "nx", "0", "+9", "[1]"), [
    ...["ONCE", "1_a", "1", "KV.PUT", "k", "json", "nx", "0", "1000009", "[1]"],
  ]);
  assert.equal(put("+9007199254740991")[5], "9007199254740991");
  for (const wrong of ["+", "+0", "+-5", "+1.5", "++5"]) assert.throws(() => put(wrong), wrong);
});
