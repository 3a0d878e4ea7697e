/** Commands that are given word by word. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ArgsBlocks } from "../../../src/commands/words.js";
import { listOf } from "../../../src/core/lists.js";

test("commands that share blocks keep their bytes, whatever follows them", () => {
  const word = fc.oneof(
    fc.string({ unit: "grapheme" }),
    fc.nat(400).map((length) => "€".repeat(length)),
    fc.uint8Array(),
  );
  const commands = fc.array(fc.array(word, { minLength: 1, maxLength: 5 }), {
    minLength: 50,
    maxLength: 100,
  });
  fc.assert(
    fc.property(commands, (all) => {
      const blocks = new ArgsBlocks();
      const laidOut = all.map((command) => blocks.toArgs(command));
      assert.deepEqual(
        laidOut.map((args) => listOf(args.count, (i) => args.key(i))),
        all.map((command) => command.map((one) => Buffer.from(one).toString("latin1"))),
      );
    }),
  );
});
