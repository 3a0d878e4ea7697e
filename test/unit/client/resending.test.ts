/** What is sent again, in which order, and what its caller is told. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { type TestContext, test } from "node:test";
import { type ConnectOptions, connect, openChannel } from "../../../src/client/connect.js";
import { IN_FLIGHT_MAX } from "../../../src/client/node-connection.js";
import { Outgoing } from "../../../src/client/outgoing.js";
import { SendQueue } from "../../../src/client/send-queue.js";
import { SESSION_WINDOW } from "../../../src/client/session.js";
import { waitFor } from "../../support/wait.js";
import { type Answer, bulk, HANG_UP, refusedAddress, ScriptedNode, SILENCE } from "./scripted-node.js";

type Script = (command: string, node: ScriptedNode) => Answer;

const CONFIRMATION = ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n";

async function start(t: TestContext, script: Script, options: ConnectOptions = {}, others: string[] = []) {
  const node = await ScriptedNode.start(script);
  const client = connect([node.address, ...others], { session: true, ...options });
  t.after(async () => {
    await client.close();
    await node.stop();
  });
  return { node, client };
}

const keysUpTo = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${i}`);
const keyOf = (command: string): string => /k\d+/.exec(command)?.[0] ?? "";

test("a write that a lost attempt may have carried out is not called not applied when its repeat is denied", async (t) => {
  const { client } = await start(t, (_, { connections }) => (connections === 1 ? HANG_UP : "-NOPERM no\r\n"));
  await assert.rejects(client.incr("n"), { code: "NO_PERMISSION", outcome: "unknown" });
  await assert.rejects(client.incr("n"), { code: "NO_PERMISSION", outcome: "not-applied" });
});

test("a change of settings is sent again, and without an answer its outcome is unknown", async (t) => {
  const { node, client } = await start(t, () => HANG_UP, { timeoutMs: 2_000 });
  await client.ready();
  await assert.rejects(client.command("ACL", "SETUSER", "bob"), { outcome: "unknown" });
  assert.ok(node.received.length > 1);
});

test("so it is when the node has been stopping since", async (t) => {
  const script: Script = (_, { connections }) =>
    connections === 1 ? HANG_UP : "-STOPPING the node is stopping\r\n";
  const { client } = await start(t, script, { timeoutMs: 1_000 });
  await client.ready();
  await assert.rejects(client.command("ACL", "SETUSER", "bob"), { outcome: "unknown" });
});

test("writes that come back while there is no connection keep their order", async (t) => {
  const keys = keysUpTo(50);
  const neverReady = await ScriptedNode.start(() => SILENCE);
  neverReady.greetings = [];
  t.after(() => neverReady.stop());
  const script: Script = (command, { connections }) => {
    if (connections > 1) return ":1\r\n";
    return keyOf(command) === keys.at(-1) ? "-STOPPING the node is stopping\r\n" : "-TIMEOUT no answer\r\n";
  };
  const { node, client } = await start(t, script, { connectTimeoutMs: 1_000 }, [neverReady.address]);
  await Promise.all(keys.map((key) => client.incr(key)));
  assert.deepEqual(node.received.slice(-keys.length).map(keyOf), keys);
});

test("a write that needs a new number is not stuck in front of those that fill all sessions", async (t) => {
  const { client } = await start(t, (_, { connections, received }) => {
    if (connections > 1) return ":1\r\n";
    if (received.length === IN_FLIGHT_MAX + SESSION_WINDOW) return HANG_UP;
    if (received.length !== IN_FLIGHT_MAX) return "";
    return `-NOSESSION forgotten\r\n${":1\r\n".repeat(SESSION_WINDOW - 1)}`;
  });
  const keys = keysUpTo(2_000);
  assert.deepEqual(
    await Promise.all(keys.map((key) => client.incr(key))),
    keys.map(() => 1),
  );
});

test("a read that ends every connection fails, and the calls behind it go on", async (t) => {
  const { node, client } = await start(t, (command) => (command === "GET huge" ? HANG_UP : ":1\r\n"));
  const [read, write] = await Promise.allSettled([client.getBuffer("huge"), client.incr("n")]);
  assert.deepEqual([read.status, write], ["rejected", { status: "fulfilled", value: 1 }]);
  assert.ok(node.connections <= 5, `${node.connections} connections`);
});

test("so they do when each new connection begins with a subscription", async (t) => {
  const answers: Record<string, Answer> = { "GET huge": HANG_UP, "SUBSCRIBE a": CONFIRMATION };
  const { node, client } = await start(t, (command) => answers[command] ?? ":1\r\n");
  await client.subscribe("a", () => undefined);
  const [read, write] = await Promise.allSettled([client.getBuffer("huge"), client.incr("n")]);
  assert.deepEqual([read.status, write], ["rejected", { status: "fulfilled", value: 1 }]);
  assert.ok(node.connections <= 5, `${node.connections} connections`);
});

test("an error of megabytes is the answer of its call alone", async (t) => {
  const text = "x".repeat(3_000_000);
  const { node, client } = await start(t, (command) =>
    command === "GET a" ? `-ERR ${text}\r\n` : bulk("v"),
  );
  const [failing, other] = [client.getBuffer("a"), client.getBuffer("b")];
  await assert.rejects(failing, (error: Error) => error.message === text);
  assert.deepEqual([String(await other), node.connections], ["v", 1]);
});

test("a subscription is renewed before the calls that wait, however many they are", async (t) => {
  const { node, client } = await start(
    t,
    (command, self) => {
      if (command === "SUBSCRIBE a") return CONFIRMATION;
      return self.connections === 1 ? HANG_UP : "_\r\n";
    },
    { pendingMax: 100 },
  );
  await client.subscribe("a", () => undefined);
  await Promise.all(keysUpTo(100).map((key) => client.getBuffer(key)));
  assert.equal(node.received[node.received.lastIndexOf("GET k0") - 1], "SUBSCRIBE a");
});

test("subscriptions are renewed together, also on a connection that begins with one command at a time", async (t) => {
  const { node, client } = await start(t, (command, { connections }) => {
    if (command.startsWith("SUBSCRIBE")) return CONFIRMATION;
    return connections === 1 ? HANG_UP : "_\r\n";
  });
  await Promise.all(keysUpTo(20).map((channel) => client.subscribe(channel, () => undefined)));
  await client.getBuffer("k");
  const sizes = node.chunks.filter(([first]) => first.startsWith("SUBSCRIBE")).map(({ length }) => length);
  assert.equal(sizes.at(-1), 20);
});

test("a subscription that is confirmed after its time is ended", async (t) => {
  const gate = new EventEmitter();
  const late = once(gate, "open").then(() => CONFIRMATION);
  const { node, client } = await start(t, (command) => (command === "SUBSCRIBE a" ? late : SILENCE), {
    timeoutMs: 300,
    stallMs: 60_000,
  });
  await client.ready();
  await assert.rejects(client.subscribe("a", () => undefined));
  gate.emit("open");
  await waitFor("the node is told", () => node.received.includes("UNSUBSCRIBE a"));
});

test("a node whose idle connection was cut is tried again before none is said to answer", async (t) => {
  const node = await ScriptedNode.start(() => SILENCE);
  t.after(() => node.stop());
  const channel = openChannel([node.address, await refusedAddress()]);
  t.after(() => channel.close());
  await channel.ready();
  node.dropConnections();
  await waitFor("the client has noticed", () => channel.currentAddress === undefined);
  await channel.ready();
  assert.equal(channel.currentAddress, node.address);
});

test("calls that have failed leave the queue, also behind one that still waits", () => {
  const queue = new SendQueue();
  const request = { args: ["PING"], kind: "read", onReply: () => undefined } as const;
  queue.addAll([3, 1, 2, 4].map((place) => new Outgoing(request, place, 0, () => undefined)));
  queue.sweep((outgoing) => {
    if (outgoing.place % 2 === 0) outgoing.fail("too late");
  });
  assert.deepEqual(
    queue.takeAll().map(({ place }) => place),
    [1, 3],
  );
});
