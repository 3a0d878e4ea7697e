/** A long transaction is carried out slice by slice, and a heavy slice in steps. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../sim/workloads/transfers.js";
import { specOf } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { listOf } from "../../../../src/core/lists.js";
import { MemoryView } from "../../../support/memory-view.js";

const SHORT_COMMANDS = listOf(16, (i) => ["SET", `key ${i}`, "value"]);

/** Of a `MULTI` with that command among short ones: whether each slice takes steps. Undefined when it is not long. */
function heavySlicesWith(command: readonly string[]): boolean[] | undefined {
  const args = makeArgs(transactionWords([command, ...SHORT_COMMANDS], new Map()));
  const slices = specOf(args)?.slices?.(args);
  if (slices === undefined) return undefined;
  const areHeavy: boolean[] = [];
  // The first compares the watched keys.
  slices.next();
  for (let next = slices.next([]); next.done !== true; next = slices.next([])) {
    areHeavy.push(next.value.isHeavyOn?.(new MemoryView()) === true);
  }
  return areHeavy;
}

test("a command of many members takes steps, and the short ones behind it do not", () => {
  assert.deepEqual(heavySlicesWith(["SADD", "set", ...listOf(3_000, String)]), [true, false]);
});

test("few members make a transaction long, and take steps, when they are long", () => {
  const members = (sizeBytes: number) => listOf(30, (i) => `${i}`.padStart(sizeBytes, "x"));
  assert.deepEqual(heavySlicesWith(["SADD", "set", ...members(20_000)]), [true, false]);
  assert.equal(heavySlicesWith(["SADD", "set", ...members(200)]), undefined);
});
