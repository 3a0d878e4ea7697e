/** Clients that wait for an element: over sockets, with a database in memory. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, test } from "node:test";
import { systemClock } from "../../../../src/platform/clock.js";
import { BlockedInput } from "../../../../src/server/resp/blocked-input.js";
import { ByteBudget } from "../../../../src/server/resp/parsing/byte-budget.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

/** `isSlow`: what is asked is answered when `answerAll` is called. */
async function start({ isSlow = false } = {}) {
  const late: (() => void)[] = [];
  const state = { isSlow };
  const defer = (reply: () => void) => void (state.isSlow ? late.push(reply) : reply());
  const database = new MemoryDatabase({ clock: systemClock(), partitions: 8, defer });
  const server = await startMemoryServer(0, database);
  cleanups.push(async () => await server.stop());
  const port = Number(server.address.split(":")[1]);
  const open = async (): Promise<RawConnection> => {
    const connection = await RawConnection.open(port);
    cleanups.push(() => connection.close());
    return connection;
  };
  const asker = await open();
  const ask = async (...words: string[]): Promise<string> => (await asker.call(...words)).toString();
  const blockedCount = async (): Promise<number> =>
    Number(/blocked_clients:(\d+)/.exec(await ask("INFO", "clients"))?.[1]);
  /** Resolves once the client waits. */
  const block = async (...words: string[]): Promise<RawConnection> => {
    const before = await blockedCount();
    const connection = await open();
    connection.send(encodeRequest(words));
    await waitFor("it waits", async () => (await blockedCount()) === before + 1);
    return connection;
  };
  return { server, database, open, ask, block, blockedCount, late, state };
}

const textOf = async (connection: RawConnection): Promise<string> => (await connection.reply()).toString();

test("INFO counts the clients that wait with a timeout", async () => {
  const { ask, block } = await start();
  await block("BLPOP", "a", "0");
  await block("BLPOP", "b", "1000");
  assert.match(await ask("INFO", "clients"), /clients_in_timeout_table:1\r/);
  await ask("RPUSH", "b", "1");
  assert.match(await ask("INFO", "clients"), /clients_in_timeout_table:0\r/);
});

test("a reader of a stream is shown as blocked only once its `$` stands for an entry", async () => {
  const { ask, open, blockedCount, late, state } = await start({ isSlow: true });
  (await open()).send(encodeRequest(["XREAD", "BLOCK", "0", "STREAMS", "s", "$"]));
  await waitFor("the last entry is read", () => late.length > 0);
  const shown = async () => [await blockedCount(), (await ask("CLIENT", "LIST")).includes("flags=b")];
  assert.deepEqual(await shown(), [0, false]);
  state.isSlow = false;
  for (const reply of late.splice(0)) reply();
  assert.deepEqual(await shown(), [1, true]);
});

test("a client waits for the first of its keys to have something, and what it sends meanwhile waits with it", async () => {
  const { ask, block, blockedCount } = await start();
  const first = await block("BLPOP", "a", "b", "0");
  const second = await block("BRPOPLPUSH", "b", "c", "0");
  first.send(Buffer.concat([encodeRequest(["PING"]), encodeRequest(["LLEN", "b"])]));
  assert.match(await ask("CLIENT", "LIST"), /flags=b .*cmd=blpop/);
  // A value of another type is not what they wait for.
  assert.equal(await ask("SET", "a", "1"), "+OK\r\n");
  assert.equal(await blockedCount(), 2);
  assert.equal(await ask("DEL", "a"), ":1\r\n");
  assert.equal(await ask("RPUSH", "b", "1", "2", "3"), ":3\r\n");
  assert.equal(await textOf(first), "*2\r\n$1\r\nb\r\n$1\r\n1\r\n");
  assert.equal(await textOf(first), "+PONG\r\n");
  assert.equal(await textOf(second), "$1\r\n3\r\n");
  assert.match(await textOf(first), /^:[12]\r\n$/);
  assert.equal(await blockedCount(), 0);
});

test("CLIENT UNBLOCK ends a wait, and CLIENT KILL the client", async () => {
  const { ask, block, blockedCount } = await start();
  const idOf = async (): Promise<string> =>
    /id=(\d+) [^\n]*flags=b/.exec(await ask("CLIENT", "LIST"))?.[1] ?? "none";
  const timedOut = await block("BLMOVE", "a", "b", "LEFT", "LEFT", "0");
  assert.equal(await ask("CLIENT", "UNBLOCK", await idOf()), ":1\r\n");
  assert.equal(await textOf(timedOut), "*-1\r\n");
  const failed = await block("BZPOPMIN", "a", "0");
  assert.equal(await ask("CLIENT", "UNBLOCK", await idOf(), "ERROR"), ":1\r\n");
  assert.equal(await textOf(failed), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  assert.equal((await failed.call("PING")).toString(), "+PONG\r\n");
  assert.equal(await ask("CLIENT", "UNBLOCK", "999"), ":0\r\n");
  const killed = await block("BLPOP", "a", "0");
  assert.equal(await ask("CLIENT", "KILL", "ID", await idOf()), ":1\r\n");
  await killed.closed();
  assert.equal(await blockedCount(), 0);
  assert.equal(await ask("RPUSH", "a", "1"), ":1\r\n");
  assert.equal(await ask("LLEN", "a"), ":1\r\n");
});

test("that a client goes is noticed also when its wait stood behind a command that takes time", async () => {
  const { open, ask, blockedCount } = await start();
  const client = await open();
  client.send(Buffer.concat([encodeRequest(["INFO"]), encodeRequest(["BLPOP", "q", "0"])]));
  await client.reply();
  await waitFor("it waits", async () => (await blockedCount()) === 1);
  client.close();
  await waitFor("it has gone", async () => (await blockedCount()) === 0);
  await ask("RPUSH", "q", "job");
  assert.equal(await ask("LLEN", "q"), ":1\r\n");
});

test("who asks for too much, or wrongly, does not wait", async () => {
  const { ask } = await start();
  const keys = Array.from({ length: 1_001 }, (_, i) => `k${i}`);
  assert.equal(await ask("BLPOP", ...keys, "0"), "-ERR a client waits for at most 1000 keys at once\r\n");
  assert.equal(await ask("BLPOP", "a", "x"), "-ERR timeout is not a float or out of range\r\n");
  await ask("SET", "text", "1");
  const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  for (const words of ["BLPOP a text 0", "BZPOPMIN text 0", "XREAD BLOCK 0 STREAMS text $"]) {
    assert.equal(await ask(...words.split(" ")), wrongType, words);
  }
});

test("the library, which has one connection for everything, is answered at once", async () => {
  const { open } = await start();
  const library = await open();
  await library.call("HELLO", "3");
  await library.call("CLIENT", "SETINFO", "LIB-NAME", "minikeydb");
  assert.equal((await library.call("BLPOP", "a", "b", "0")).toString(), "_\r\n");
});

test("a client that has gone takes nothing", async () => {
  const { ask, block, blockedCount } = await start();
  const gone = await block("BLPOP", "a", "0");
  const next = await block("BLPOP", "a", "0");
  gone.close();
  await waitFor("it is noticed", async () => (await blockedCount()) === 1);
  await ask("RPUSH", "a", "1");
  assert.equal(await textOf(next), "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
});

test("nor one that has sent megabytes behind its wait, however many have done so before", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { ask, block, blockedCount } = await start();
  const behind = Buffer.concat(
    Array.from({ length: 30 }, () => encodeRequest(["SET", "k", "v".repeat(1e6)])),
  );
  for (const goes of [false, false, false, false, true, true, true, true, true]) {
    const client = await block("BLPOP", "a", "0");
    client.send(behind);
    await waitFor("all is read", async () => (await ask("CLIENT", "LIST")).includes(`qbuf=${behind.length}`));
    if (goes) client.close();
    else {
      await ask("RPUSH", "a", "1");
      for (let i = 0; i <= 30; i += 1) await client.reply();
    }
    await waitFor("nobody waits", async () => (await blockedCount()) === 0);
  }
});

test("what waiting clients send is bounded for each, and for all together", () => {
  const MIB = 1024 * 1024;
  const budget = new ByteBudget(40 * MIB);
  const [first, second] = [new BlockedInput(budget), new BlockedInput(budget)];
  assert.deepEqual([first.tryKeep(32 * MIB), first.tryKeep(32 * MIB + 1)], [true, false]);
  assert.deepEqual([second.tryKeep(10 * MIB), second.tryKeep(10 * MIB + 1)], [true, false]);
  assert.equal(new BlockedInput(budget).tryKeep(MIB), true);
});

const TAKEN: readonly (readonly [words: readonly string[], show: readonly string[], shown: string])[] = [
  [["BLPOP", "l", "0"], ["LRANGE", "l", "0", "-1"], "*3 1 2 3"],
  [["BRPOP", "l", "0"], ["LRANGE", "l", "0", "-1"], "*3 1 2 3"],
  [["BLMPOP", "0", "1", "l", "LEFT", "COUNT", "2"], ["LRANGE", "l", "0", "-1"], "*3 1 2 3"],
  [["BLMPOP", "0", "1", "l", "RIGHT", "COUNT", "2"], ["LRANGE", "l", "0", "-1"], "*3 1 2 3"],
  [["BZPOPMIN", "z", "0"], ["ZRANGE", "z", "0", "-1", "WITHSCORES"], "*4 a 1.5 b 2"],
  [["BZPOPMAX", "z", "0"], ["ZRANGE", "z", "0", "-1", "WITHSCORES"], "*4 a 1.5 b 2"],
  [["BZMPOP", "0", "1", "z", "MIN", "COUNT", "9"], ["ZRANGE", "z", "0", "-1", "WITHSCORES"], "*4 a 1.5 b 2"],
];

test("what is taken while its client goes is put back where it was", async () => {
  const { ask, open, blockedCount, late, state } = await start();
  await ask("RPUSH", "l", "1", "2", "3");
  await ask("ZADD", "z", "1.5", "a", "2", "b");
  for (const [words, show, shown] of TAKEN) {
    state.isSlow = true;
    const connection = await open();
    connection.send(encodeRequest(words));
    await waitFor(`${words.join(" ")} is carried out`, () => late.length > 0);
    connection.close();
    await waitFor("its client has gone", async () => (await blockedCount()) === 0);
    state.isSlow = false;
    for (const reply of late.splice(0)) reply();
    const reply = (await ask(...show)).split("\r\n").filter((line) => !line.startsWith("$"));
    assert.equal(reply.join(" ").trim(), shown, words.join(" "));
  }
});

test("a server that stops lets its waiting clients go without an answer, after those that they have coming", async () => {
  const { server, open, block, blockedCount } = await start();
  const waiting = await block("BLPOP", "a", "0");
  const busy = await open();
  busy.send(Buffer.concat([encodeRequest(["INCR", "n"]), encodeRequest(["BLPOP", "a", "0"])]));
  await waitFor("both wait", async () => (await blockedCount()) === 2);
  const stopped = server.stop();
  assert.equal(await textOf(busy), ":1\r\n");
  await assert.rejects(textOf(waiting));
  await assert.rejects(textOf(busy));
  await stopped;
});

/** Of three replicas, one never confirms. */
const THREE_NODES = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
const pipeline = (...lines: string[]): Buffer =>
  Buffer.concat(lines.map((line) => encodeRequest(line.split(" "))));

test("WAIT does not keep a client that has gone before it began", async () => {
  const { database, open, ask, late, state } = await start({ isSlow: true });
  database.respAddresses = THREE_NODES;
  const hasty = await open();
  hasty.send(pipeline("SET a 1", "WAIT 2 0", "SET b 1"));
  await waitFor("the first write is under way", () => late.length > 0);
  hasty.close();
  // The node has seen it go when it has answered what was sent later.
  await ask("PING");
  await ask("PING");
  state.isSlow = false;
  for (const reply of late.splice(0)) reply();
  await waitFor("it is let go", async () => /connected_clients:1\r/.test(await ask("INFO", "clients")));
});

test("a client that closes its sending side is answered up to a WAIT that falls short, and nothing behind that is done", async () => {
  const { server, database, ask } = await start();
  database.respAddresses = THREE_NODES;
  const socket = connect(Number(server.address.split(":")[1]), "127.0.0.1");
  socket.end(pipeline("SET a 1", "WAIT 1 0", "SET b 1", "WAIT 2 0", "DEL a"));
  assert.equal(await text(socket), "+OK\r\n:1\r\n+OK\r\n:1\r\n");
  assert.equal(await ask("EXISTS", "a"), ":1\r\n");
});

test("it is answered up to a BLPOP, too, which takes nothing", async () => {
  const { server, ask, late, state } = await start({ isSlow: true });
  const socket = connect(Number(server.address.split(":")[1]), "127.0.0.1");
  socket.end(pipeline("SET a 1", "RPUSH queue job", "BLPOP queue 0", "DEL a"));
  const replies = text(socket);
  await once(socket, "finish");
  await waitFor("its commands are read", () => late.length === 2);
  // By now the server has read the end behind them, too.
  await ask("PING");
  state.isSlow = false;
  for (const reply of late) reply();
  assert.equal(await replies, "+OK\r\n:1\r\n");
  assert.deepEqual([await ask("EXISTS", "a"), await ask("LLEN", "queue")], [":1\r\n", ":1\r\n"]);
});

test("nothing is done behind the WAIT of a client whose connection breaks", async () => {
  const { server, database, ask } = await start();
  database.respAddresses = THREE_NODES;
  const socket = connect(Number(server.address.split(":")[1]), "127.0.0.1");
  socket.write(pipeline("SET a 1", "WAIT 2 0", "DEL a"));
  await waitFor("it waits", async () => /blocked_clients:1\r/.test(await ask("INFO", "clients")));
  socket.resetAndDestroy();
  await waitFor("it is let go", async () => /connected_clients:1\r/.test(await ask("INFO", "clients")));
  assert.equal(await ask("EXISTS", "a"), ":1\r\n");
});
