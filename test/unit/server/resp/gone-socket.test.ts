/** What becomes of the commands that are held back, or under way, when their client's socket closes. */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { type TestContext, test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import type { ReplySink } from "../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { Connections } from "../../../../src/server/resp/connections.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { waitFor } from "../../../support/wait.js";

async function connect(t: TestContext) {
  const clock = systemClock();
  const database = new MemoryDatabase({ clock });
  const names: string[] = [];
  const sinks: ReplySink[] = [];
  const submit = database.submit.bind(database);
  t.mock.method(database, "submit", (...given: Parameters<typeof submit>) => {
    names.push(given[0].text(0));
    sinks.push(given[2]);
    submit(...given);
  });
  const limits = { valueBytesMax: 1_024 };
  const connections = new Connections({
    host: "",
    port: () => 0,
    database,
    logger: new LogRecorder(),
    clock,
    limits,
  });
  connections.start();
  t.after(() => connections.stop());
  await waitFor("the users are known", () => connections.access.areKnown);
  const closed = t.mock.method(connections, "onClosed").mock;
  const nothing = (): void => undefined;
  const socket = Object.assign(new EventEmitter(), {
    ...{ writable: false, writableLength: 0 },
    ...{ write: nothing, end: nothing, destroy: nothing, pause: nothing, resume: nothing },
  });
  const connection = connections.tryOpen({ remote: "127.0.0.1:1", local: "" }, () => socket);
  const send = (lines: string): void => connection?.onInput(latin1ToBytes(lines), 0, lines.length, 0, 0);
  return { connection, socket, send, names, sinks, closed };
}

/** Sends `lines` behind a command that holds them up, and goes. Returns the commands that have reached the data. */
async function sendAndGo(t: TestContext, lines: string, { isKilled = false } = {}): Promise<string[]> {
  const { connection, socket, send, names, closed } = await connect(t);
  send(`WATCH w\r\n${lines}`);
  assert.equal(connection?.inputBytes, lines.length, "they are held back");
  names.length = 0;
  socket.emit("close");
  if (isKilled) connection?.close();
  await waitFor("the connection is forgotten", () => closed.callCount() === 1);
  return names;
}

test("the writes of a client that has gone are carried out, and its reads are not", async (t) => {
  assert.deepEqual(await sendAndGo(t, "GET a\r\nINCR n\r\nLRANGE l 0 -1\r\nGETDEL a\r\n"), [
    "INCR",
    "GETDEL",
  ]);
});

test("nothing more is carried out once it is killed", async (t) => {
  assert.deepEqual(await sendAndGo(t, "INCR n\r\n", { isKilled: true }), []);
});

test("its reads that are under way are given up, but not while it has only ended its own side", async (t) => {
  const { socket, send, sinks } = await connect(t);
  const areAbandoned = () => sinks.map(({ isAbandoned }) => isAbandoned);
  send("LRANGE l 0 -1\r\nLPOP l\r\n");
  socket.emit("end");
  assert.deepEqual(areAbandoned(), [false, false]);
  socket.emit("close");
  assert.deepEqual(areAbandoned(), [true, false]);
});
