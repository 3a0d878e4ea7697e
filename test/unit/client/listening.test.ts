import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect } from "../../../src/client/connect.js";
import { Listening } from "../../../src/client/listening.js";
import type { WireReply, WireRequest } from "../../../src/client/wire.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { HandClock } from "../../support/hand-clock.js";
import { startMemoryServer } from "../../support/memory-server.js";
import { waitFor } from "../../support/wait.js";
import { refusedAddress, ScriptedNode, SILENCE } from "./scripted-node.js";

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

test("who listens does so through the next node when the connection is lost", async () => {
  const first = await startMemoryServer();
  const second = await startMemoryServer(0, first.database);
  cleanups.push(() => second.stop());
  const client = connect([await refusedAddress(), first.address, second.address]);
  cleanups.push(() => client.close());
  const heard: string[] = [];
  const stop = await client.subscribe("a", (text) => heard.push(text));
  await client.subscribe("b", (text) => heard.push(text));
  assert.equal(await client.publish("a", "1"), 1);
  await waitFor("it is heard", () => heard.length === 1);
  await first.stop();
  const { pubsub } = first.database;
  await waitFor("it listens again", () => pubsub.subscriberCount("channel", "b") === 1);
  await waitFor("to both", () => pubsub.subscriberCount("channel", "a") === 1);
  await stop();
  assert.equal(await client.publish("a", "2"), 0);
  assert.equal(await client.publish("b", "3"), 1);
  await waitFor("it is heard through the other node", () => heard.length === 2);
  assert.deepEqual(heard, ["1", "3"]);
});

test("a node that goes silent is left by those who only listen", async () => {
  const silent = await ScriptedNode.start((command) =>
    command.startsWith("SUBSCRIBE") ? ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n" : SILENCE,
  );
  const server = await startMemoryServer();
  cleanups.push(
    () => server.stop(),
    () => silent.stop(),
  );
  const client = connect([silent.address, server.address], { stallMs: 100 });
  cleanups.push(() => client.close());
  await client.subscribe("a", () => undefined);
  await waitFor("another node is asked", () => server.database.pubsub.subscriberCount("channel", "a") === 1);
});

test("a channel that is confirmed as its connection ends is asked for again", async () => {
  const confirmation = ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n";
  // Both replies come at once.
  const stopping = await ScriptedNode.start((command) =>
    command.startsWith("SUBSCRIBE") ? `-STOPPING the node is stopping\r\n${confirmation}` : "",
  );
  const server = await startMemoryServer();
  cleanups.push(
    () => server.stop(),
    () => stopping.stop(),
  );
  const client = connect([stopping.address, server.address]);
  cleanups.push(() => client.close());
  await Promise.all([client.get("k"), client.subscribe("a", () => undefined)]);
  await waitFor("another node is asked", () => server.database.pubsub.subscriberCount("channel", "a") === 1);
});

test("however many connections are refused, a channel waits for one retry, and for none after close", async () => {
  const clock = new HandClock();
  let reply: WireReply = [];
  const submit = (request: WireRequest) => request.onReply(reply);
  const listening = new Listening({ clock, submit, submitFirst: submit });
  await listening.listen("a", () => undefined);
  const timersBefore = clock.pendingTimers;
  reply = new MinikeyError("WRONG_PASSWORD", "it has changed");
  for (let i = 0; i < 5; i += 1) listening.onConnectionLost();
  await nextTurn();
  assert.equal(clock.pendingTimers, timersBefore + 1);
  listening.close();
  assert.equal(clock.pendingTimers, 0);
});
