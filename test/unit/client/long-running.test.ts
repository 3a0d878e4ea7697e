/** What a program meets that keeps its client: an address that changes hands, its own long turns, a burst of writes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../../src/client/connect.js";

async function startNode(t: TestContext): Promise<ScriptedNode> {
  const node = await ScriptedNode.start(() => "+OK\r\n");
  t.after(() => node.stop());
  return node;
}

test("an address where another program answers is passed over, and is an error when there is no other", async (t) => {
  const [stranger, node] = [await startNode(t), await startNode(t)];
  stranger.greetings = stranger.greetings.map(([name]) => [name, "HTTP/1.1 400 Bad Request\r\n"]);
  const [both, alone] = [connect([stranger.address, node.address]), connect(stranger.address)];
  t.after(() => Promise.all([both.close(), alone.close()]));
  assert.equal(await both.command("SET", "k", "v"), "OK");
  await assert.rejects(alone.command("SET", "k", "v"), { code: "PROTOCOL" });
});
