/** What a program meets that keeps its client: an address that changes hands, its own long turns, a burst of writes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { connect, openChannel } from "../../../src/client/connect.js";
import { requestOf } from "../../../src/client/request.js";
import { systemWorld } from "../../../src/client/world.js";
import { HandClock } from "../../support/hand-clock.js";
import { waitFor } from "../../support/wait.js";
import { HANG_UP, ScriptedNode } from "./scripted-node.js";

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

test("the time in which the program was blocked does not count against a node's greeting", async (t) => {
  const node = await startNode(t);
  const clock = new HandClock();
  const channel = openChannel(node.address, { connectTimeoutMs: 2_000 }, { ...systemWorld(), clock });
  t.after(() => channel.close());
  const ready = channel.ready();
  const lateMs = clock.monotonicMs() + 3_000;
  t.mock.method(clock, "monotonicMs", () => lateMs);
  clock.advance(2_000);
  await ready;
  assert.equal(node.connections, 1);
});

test("a client keeps nothing of the writes that are answered", async (t) => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const channel = openChannel((await startNode(t)).address);
  t.after(() => channel.close());
  const written = await Promise.all(
    Array.from({ length: 300 }, async () => {
      const args = ["SET", "k", "v"];
      await requestOf(channel, args);
      return new WeakRef(args);
    }),
  );
  await nextTurn();
  collectGarbage();
  assert.equal(written.filter((args) => args.deref() !== undefined).length, 0);
});

test("a read whose next connection is refused its login says so", async (t) => {
  const node = await ScriptedNode.start(() => {
    node.greetings = node.greetings.map(([name]) => [name, "-WRONGPASS it has changed\r\n"]);
    return HANG_UP;
  });
  const client = connect(node.address);
  t.after(() => Promise.all([client.close(), node.stop()]));
  await assert.rejects(client.getBuffer("k"), { code: "WRONG_PASSWORD" });
});

test("a client that is closed makes no connection for a call whose time is over", async (t) => {
  const node = await ScriptedNode.start((command) => (command === "GET k" ? "-STOPPING it stops\r\n" : ""));
  t.after(() => node.stop());
  const world = { ...systemWorld(), clock: new HandClock() };
  const connects = t.mock.method(world, "connect").mock;
  const channel = openChannel([node.address, node.address], {}, world);
  await channel.ready();
  const refusals = t.mock.method(connects.calls[0].arguments[1], "onData").mock;
  const read = requestOf(channel, ["GET", "k"], { timeoutMs: 100 });
  const write = requestOf(channel, ["MSET", "a", 1, "b", 2]);
  await waitFor("the read is refused", () => refusals.callCount() > 0);
  world.clock.advance(200);
  node.dropConnections();
  await Promise.allSettled([read, write, channel.close()]);
  assert.equal(connects.callCount(), 1);
});
