import assert from "node:assert/strict";
import { test } from "node:test";
import { askedBy } from "../../../../src/cli/shell/asked-keys.js";

test("commands that a node answers by itself may be about data, too", () => {
  assert.deepEqual(askedBy(["SET", "k", "v"]), { access: "write", keys: ["k"] });
  assert.deepEqual(askedBy(["RESTORE", "k", "0", "dump"]), { access: "write", keys: ["k"] });
  assert.deepEqual(askedBy(["FLUSHALL"]), { access: "write", keys: "all" });
  assert.deepEqual(askedBy(["DUMP", "k"]), { access: "read", keys: ["k"] });
  assert.deepEqual(askedBy(["eval", "script", 0]), { access: "write", keys: "all" });
  assert.deepEqual(askedBy(["EVALSHA_RO", "name", 1, "k"]), { access: "read", keys: "all" });
  assert.deepEqual(askedBy(["PING"]), { access: "none", keys: [] });
});
