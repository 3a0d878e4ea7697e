/** A test's directory outlives what the test has started in it, and no more. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { makeTempDir } from "../../support/temp-dir.js";

test("a directory is there for the hooks that were added after it, and gone behind them", async (outer) => {
  let file = "";
  await outer.test("what writes as it stops", (t) => {
    file = join(makeTempDir(t), "last-words");
    t.after(async () => {
      await nextTurn();
      writeFileSync(file, "");
    });
  });
  await nextTurn();
  assert.equal(existsSync(file), false);
});
