/** `minikey node drain`, against a node that answers by a script. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runMinikey } from "../../support/run-minikey.js";
import { bulk, ScriptedNode } from "../client/scripted-node.js";

test("a drain that somebody else cancels is waited for no longer", async (t) => {
  let lists = 0;
  const node = await ScriptedNode.start((command) => {
    if (command !== "NODE LIST") return "+OK\r\n";
    lists += 1;
    return `*1\r\n%3\r\n${bulk("id")}${bulk("n3")}${bulk("replicas")}:5\r\n${bulk("draining")}:${lists < 3 ? 1 : 0}\r\n`;
  });
  t.after(() => node.stop());
  const { status, err } = await runMinikey(["node", "drain", "n3", "--connect", node.address]);
  assert.equal(status, 1);
  assert.match(err, /n3 is no longer being drained/);
});
