/** How clients leave a node that is about to stop: with nothing of theirs under way, so that they lose and repeat nothing. */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

/** A server whose database answers when `answer` is called. */
async function start() {
  const clock = new HandClock();
  const waiting: (() => void)[] = [];
  const limits = { valueBytesMax: 1_024 };
  const database = new MemoryDatabase({ clock, ...limits, defer: (reply) => waiting.push(reply) });
  const options = { host: "127.0.0.1", port: 0, database, logger: new LogRecorder(), clock, limits };
  const server = await startRespServer(options);
  cleanups.push(async () => {
    await ended(server.stop());
  });
  const client = async (): Promise<RawConnection> => {
    const connection = await RawConnection.open(server.port);
    cleanups.push(async () => connection.close());
    await connection.call("PING");
    return connection;
  };
  const send = async (connection: RawConnection, ...words: string[]): Promise<void> => {
    const before = waiting.length;
    connection.send(encodeRequest(words));
    await waitFor(`${words.join(" ")} is under way`, () => waiting.length > before);
  };
  const answer = (): void => {
    for (const reply of waiting.splice(0)) reply();
  };
  /** Lets time pass until then. */
  const ended = async (promise: Promise<void>): Promise<void> => {
    const timer = setInterval(() => clock.advance(20), 1);
    await promise;
    clearInterval(timer);
  };
  return { server, database, clock, waiting, client, send, answer, ended };
}

const text = async (connection: RawConnection): Promise<string> => (await connection.reply()).toString();

test("a client at work is let go with the answer that leaves nothing under way, and what it sends then is not carried out", async () => {
  const { server, waiting, client, send, answer, ended } = await start();
  const [connection, other] = [await client(), await client()];
  await send(connection, "INCR", "a");
  const left = server.leave();
  await assert.rejects(client(), "nobody comes in any more");
  // What comes while something is under way is still answered.
  await send(connection, "INCR", "a");
  answer();
  assert.deepEqual([await text(connection), await text(connection)], [":1\r\n", ":2\r\n"]);
  connection.send(encodeRequest(["INCR", "a"]));
  await connection.closed();
  assert.equal(waiting.length, 0);
  // Whoever is between two commands sends the next, and goes with its answer.
  await send(other, "GET", "a");
  answer();
  assert.equal(await text(other), "$1\r\n2\r\n");
  await other.closed();
  await ended(left);
});

test("the first answers wait for the last, so that a client that works side by side has none under way when it goes", async () => {
  const { server, clock, waiting, client, send, ended } = await start();
  const [quick, slow] = [await client(), await client()];
  for (const connection of [quick, slow]) {
    await send(connection, "INCR", "a");
    await send(connection, "INCR", "a");
  }
  const left = server.leave();
  waiting[0]?.();
  waiting[2]?.();
  let hasArrived = false;
  const first = text(quick).then((reply) => {
    hasArrived = true;
    return reply;
  });
  clock.advance(200);
  await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(hasArrived, false);
  waiting[1]?.();
  assert.deepEqual([await first, await text(quick)], [":1\r\n", ":2\r\n"]);
  await quick.closed();
  // Not for long.
  const late = text(slow);
  clock.advance(100);
  assert.equal(await late, ":3\r\n");
  waiting[3]?.();
  assert.equal(await text(slow), ":4\r\n");
  await ended(left);
});

test("a silent client is let go after a while, and one that never pauses at the end", async () => {
  const { server, clock, client, send, answer } = await start();
  const [silent, busy] = [await client(), await client()];
  await send(busy, "GET", "a");
  let hasEnded = false;
  const left = server.leave().then(() => {
    hasEnded = true;
  });
  const pass = async (timeMs: number): Promise<void> => {
    for (let leftMs = timeMs; leftMs > 0; leftMs -= 20) {
      clock.advance(20);
      await new Promise(setImmediate);
    }
  };
  let isSilentGone = false;
  const silentGone = silent.closed().then(() => {
    isSilentGone = true;
  });
  await pass(200);
  assert.equal(isSilentGone, false, "its next command may be on its way");
  await pass(60);
  await silentGone;
  await pass(1_600);
  assert.equal(hasEnded, false);
  await pass(200);
  await left;
  answer();
  assert.equal(await text(busy), "$-1\r\n");
});

test("a client between WATCH and EXEC stays, silent or not, and goes with the answer to EXEC", async () => {
  const { server, clock, client, send, answer, ended } = await start();
  const [watching, queueing, silent] = [await client(), await client(), await client()];
  const call = async (connection: RawConnection, ...words: string[]): Promise<string> => {
    await send(connection, ...words);
    answer();
    return await text(connection);
  };
  await call(watching, "SET", "a", "1");
  await call(watching, "WATCH", "a");
  await queueing.call("MULTI");
  clock.advance(1_000);
  const left = server.leave();
  await silent.closed();
  assert.equal(await call(watching, "GET", "a"), "$1\r\n1\r\n");
  assert.equal(String(await watching.call("MULTI")), "+OK\r\n");
  for (const connection of [watching, queueing]) {
    assert.equal(String(await connection.call("INCR", "a")), "+QUEUED\r\n");
  }
  assert.equal(await call(queueing, "EXEC"), "*1\r\n:2\r\n");
  assert.equal(await call(watching, "EXEC"), "*-1\r\n");
  await Promise.all([watching.closed(), queueing.closed()]);
  await ended(left);
});

test("a client that watches a key for ever does not keep the node from stopping", async () => {
  const { server, client, send, answer, ended } = await start();
  const watching = await client();
  await send(watching, "WATCH", "a");
  answer();
  await text(watching);
  await ended(server.leave());
  await ended(server.stop());
  await watching.closed();
});

test("the library is told, and answered until it goes by itself", async () => {
  const { server, client, send, answer, ended } = await start();
  const library = await client();
  await library.call("HELLO", "3");
  await library.call("CLIENT", "SETINFO", "LIB-NAME", "minikeydb");
  await send(library, "INCR", "a");
  const left = server.leave();
  assert.equal(await text(library), ">1\r\n$8\r\nSTOPPING\r\n");
  answer();
  assert.equal(await text(library), ":1\r\n");
  // Sent before it knew.
  await send(library, "INCR", "a");
  answer();
  assert.equal(await text(library), ":2\r\n");
  library.close();
  await ended(left);
});

test("a library that has been silent is told, too: its next command may be on its way", async () => {
  const { server, clock, client, send, answer, ended } = await start();
  const library = await client();
  await library.call("HELLO", "3");
  await library.call("CLIENT", "SETINFO", "LIB-NAME", "minikeydb");
  clock.advance(1_000);
  const left = server.leave();
  assert.equal(await text(library), ">1\r\n$8\r\nSTOPPING\r\n");
  await send(library, "INCR", "a");
  answer();
  assert.equal(await text(library), ":1\r\n");
  library.close();
  await ended(left);
});

test("a WAIT for a replica that never confirms is answered, also one that begins meanwhile", async () => {
  const { server, database, waiting, client, send, answer, ended } = await start();
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  const connection = await client();
  await send(connection, "SET", "a", "1");
  const left = server.leave();
  connection.send(Buffer.concat([encodeRequest(["SET", "a", "2"]), encodeRequest(["WAIT", "2", "0"])]));
  await waitFor("both are read", () => waiting.length === 2);
  answer();
  await ended(left);
  for (const reply of ["+OK", "+OK", ":1"]) assert.equal(await text(connection), `${reply}\r\n`);
  await connection.closed();
});
