/** What some clients hold of a server does not keep the others out, nor the server from stopping. */
import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { RespLimits } from "../../../../src/server/resp/connections.js";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const MIB = 1024 * 1024;

/** While `gate.isClosed`, the data's replies wait in `gate.waiting`. */
async function start(t: TestContext, given: Partial<RespLimits> = {}) {
  const clock = new HandClock();
  const limits = { valueBytesMax: MIB, ...given };
  const gate = { isClosed: false, waiting: [] as (() => void)[] };
  const defer = (reply: () => void) => (gate.isClosed ? gate.waiting.push(reply) : reply());
  const database = new MemoryDatabase({ clock, valueBytesMax: MIB, defer });
  const server = await startRespServer({
    host: "127.0.0.1",
    port: 0,
    database,
    logger: new LogRecorder(),
    clock,
    limits,
  });
  const sockets: Socket[] = [];
  const client = await RawConnection.open(server.port);
  let stopping: Promise<void> | undefined;
  const stop = () => (stopping ??= server.stop());
  t.after(async () => {
    client.close();
    for (const socket of sockets) socket.destroy();
    gate.isClosed = false;
    for (const reply of gate.waiting.splice(0)) reply();
    await stop();
  });
  /** On a connection that reads nothing. */
  const send = (bytes: Uint8Array | string): Socket => {
    const socket = connect(server.port, "127.0.0.1");
    socket.on("error", () => socket.destroy());
    socket.write(bytes);
    sockets.push(socket);
    return socket;
  };
  const call = async (...words: string[]) => (await client.call(...words)).toString("latin1");
  return { clock, database, gate, send, call, stop };
}

const pipelineOf = (count: number, words: readonly string[]): Buffer =>
  Buffer.concat(Array.from({ length: count }, () => encodeRequest(words)));

async function fillList(call: (...words: string[]) => Promise<string>, megabytes: number): Promise<void> {
  const items = Array.from({ length: 1_000 }, () => "x".repeat(1_000));
  for (let i = 0; i < megabytes; i += 1) await call("RPUSH", "list", ...items);
}

test("long pipelines leave room for a connection with few commands", async (t) => {
  const { gate, send } = await start(t, { pendingRequestsMax: 160 });
  gate.isClosed = true;
  send(pipelineOf(500, ["SET", "k", "v"]));
  await waitFor("the first has its part", () => gate.waiting.length >= 140);
  assert.equal(gate.waiting.length, 140);
  send(pipelineOf(5, ["SET", "k", "v"]));
  await waitFor("all of the second are read", () => gate.waiting.length === 145);
});

test("a client that is silent in the middle of a large command loses its room when others need it", async (t) => {
  const { clock, send, call } = await start(t, { inputBytesMax: MIB + 1_000 });
  const setLarge = () => call("SET", "k", "v".repeat(100_000));
  // To this setting a subscriber is never idle.
  await call("CONFIG", "SET", "timeout", "300");
  const silent = send(`SUBSCRIBE a\r\n*2\r\n$4\r\nPING\r\n$${MIB}\r\n`);
  let heard = "";
  silent.on("data", (part: Buffer) => (heard += part.toString()));
  await waitFor("it has all the room", async () => (await setLarge()).startsWith("-OVERLOADED"));
  clock.advance(4_000);
  assert.match(await setLarge(), /^-OVERLOADED/);
  clock.advance(2_000);
  await waitFor("it is told", () => heard.includes("-OVERLOADED"));
  assert.equal(await setLarge(), "+OK\r\n");
});

test("the arguments of a large command count beside its bytes", async (t) => {
  const { call } = await start(t, { inputBytesMax: 200_000 });
  assert.match(await call("EXISTS", ...Array.from({ length: 20_000 }, () => "k")), /^-OVERLOADED/);
});

test("errors that repeat a large argument count as what a client has not taken", async (t) => {
  const { gate, send, call } = await start(t);
  gate.isClosed = true;
  send(Buffer.concat([encodeRequest(["GET", "k"]), pipelineOf(20, ["HELLO", "3", "x".repeat(MIB)])]));
  await waitFor("one counts", async () => / omem=10\d{5} /.test(await call("CLIENT", "LIST")));
});

test("a client that stops reading in a long reply does not keep the server from stopping", async (t) => {
  const { clock, send, call, stop } = await start(t);
  await fillList(call, 30);
  const socket = send(encodeRequest(["LRANGE", "list", "0", "-1"]));
  const passing = setInterval(() => clock.advance(100), 1);
  t.after(() => clearInterval(passing));
  await waitFor("the reply has begun", () => socket.readableLength > 0);
  let isStopped = false;
  const stopping = stop().finally(() => (isStopped = true));
  await waitFor("it has stopped", () => isStopped, { timeoutMs: 20_000 });
  await stopping;
});

test("one that reads on after some seconds gets all of it, and the answer behind it", async (t) => {
  const { clock, gate, send, call, stop } = await start(t);
  await fillList(call, 30);
  gate.isClosed = true;
  const socket = send(
    Buffer.concat([encodeRequest(["LRANGE", "list", "0", "-1"]), encodeRequest(["INCR", "n"])]),
  );
  await waitFor("both are taken", () => gate.waiting.length === 2);
  for (const reply of gate.waiting.splice(0)) reply();
  const isTrueInTurns = (isTrue: () => boolean) => () => {
    clock.advance(0);
    return isTrue();
  };
  await waitFor(
    "the reply has begun",
    isTrueInTurns(() => socket.readableLength > 0),
  );
  const stopping = stop();
  for (let i = 0; i < 40; i += 1) {
    clock.advance(100);
    await nextTurn();
  }
  let tail = "";
  socket.on("data", (part: Buffer) => (tail = (tail + part.toString("latin1")).slice(-7)));
  await waitFor(
    "it has ended",
    isTrueInTurns(() => socket.destroyed),
    { everyMs: 1 },
  );
  assert.equal(tail, "x\r\n:1\r\n");
  await stopping;
});

test("unknown commands have a share of a turn like others", async (t) => {
  const { clock, database, send } = await start(t);
  const submits = t.mock.method(database, "submit").mock;
  // Each look at the clock takes a millisecond, and the next turn does not come.
  let nowMs = clock.monotonicMs();
  t.mock.method(clock, "monotonicMs", () => (nowMs += 1));
  const socket = send(Buffer.concat([pipelineOf(100, ["NOSUCH"]), encodeRequest(["GET", "k"])]));
  await waitFor("the first are answered", () => socket.readableLength > 0);
  assert.equal(submits.callCount(), 0);
  await waitFor("the last is read", () => {
    clock.advance(1);
    return submits.callCount() === 1;
  });
});
