/** A long transaction is carried out slice by slice, and a heavy slice in steps. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../sim/workloads/transfers.js";
import { specOf } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { listOf } from "../../../../src/core/lists.js";
import { MemoryView } from "../../../support/memory-view.js";

const SHORT_COMMANDS = listOf(16, (i) => ["SET", `key ${i}`, "value"]);

/** Of a `MULTI` with these commands among short ones: whether each slice takes steps. Undefined when it is not long. */
function heavySlicesWith(...commands: readonly string[][]): boolean[] | undefined {
  const args = makeArgs(transactionWords([...commands, ...SHORT_COMMANDS], new Map()));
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

const MANY = ["SADD", "set", ...listOf(3_000, String)];
const addingFew = (sizeBytes: number) => ["SADD", "set", ...listOf(30, (i) => `${i}`.padEnd(sizeBytes, "x"))];

test("so does one of few members when they are long", () => {
  assert.deepEqual(heavySlicesWith(MANY, addingFew(20_000)), [true, true]);
  assert.deepEqual(heavySlicesWith(MANY, addingFew(200)), [true, false]);
});

test("long members alone make no transaction long, in which a RENAME would write them again", () => {
  assert.equal(heavySlicesWith(addingFew(20_000), ["RENAME", "set", "live"]), undefined);
});
