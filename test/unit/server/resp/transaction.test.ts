import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { Crc64 } from "../../../../src/core/crc64.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { type RespServer, startRespServer } from "../../../../src/server/resp/server.js";
import { ClientTransaction } from "../../../../src/server/resp/transaction.js";
import { compressedDump } from "../../../support/compressed-dump.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const OK = "+OK\r\n";
const QUEUED = "+QUEUED\r\n";
const ABORTED = "-EXECABORT Transaction discarded because of previous errors.\r\n";

describe("MULTI", () => {
  let server: RespServer;

  before(async () => {
    const clock = systemClock();
    server = await startRespServer({
      host: "127.0.0.1",
      port: 0,
      database: new MemoryDatabase({ clock, partitions: 3 }),
      logger: new LogRecorder(),
      clock,
      limits: { valueBytesMax: 1_000 },
    });
  });

  after(() => server.stop());

  async function open(): Promise<RawConnection> {
    const connection = await RawConnection.open(server.port);
    await connection.call("FLUSHDB");
    return connection;
  }

  const say = async (connection: RawConnection, line: string): Promise<string> =>
    (await connection.call(...line.split(" "))).toString("latin1");

  /** The replies to lines that are sent at once, on a connection of their own, whose keys are gone first. */
  async function repliesTo(...lines: string[]): Promise<string[]> {
    const connection = await open();
    connection.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));
    const replies: string[] = [];
    for (const _ of lines) replies.push((await connection.reply()).toString("latin1"));
    connection.close();
    return replies;
  }

  it("is carried out for a client that closes at once, though the replies before it cannot be sent", async (t) => {
    const other = await open();
    t.after(() => other.close());
    const leaving = connect(server.port, "127.0.0.1");
    const lines = `CLIENT SETNAME leaving\r\n${"WATCH w\r\n".repeat(20)}MULTI\r\nINCR n\r\nEXEC\r\n`;
    leaving.write(lines, () => leaving.destroy());
    await waitFor("it is carried out", async () => (await say(other, "GET n")) === "$1\r\n1\r\n");
    await waitFor("it is forgotten", async () => !(await say(other, "CLIENT LIST")).includes("name=leaving"));
  });

  it("queues up to EXEC, which carries all out, over keys of several partitions", async () => {
    const replies = await repliesTo("MULTI", "SET a 1", "INCR b", "MGET a b c", "exec", "GET a", "EXEC");
    assert.deepEqual(replies, [
      ...[OK, QUEUED, QUEUED, QUEUED],
      "*3\r\n+OK\r\n:1\r\n*3\r\n$1\r\n1\r\n$1\r\n1\r\n$-1\r\n",
      ...["$1\r\n1\r\n", "-ERR EXEC without MULTI\r\n"],
    ]);
  });

  it("goes on past a command that fails, and names what cannot be in it while it queues", async () => {
    const replies = await repliesTo(
      "SET a x",
      "MULTI",
      "INCR a",
      "SET b 1 NONSENSE",
      "SET c 1",
      "EXEC",
      "GET c",
    );
    assert.equal(
      replies[5],
      "*3\r\n-ERR value is not an integer or out of range\r\n-ERR syntax error\r\n+OK\r\n",
    );
    assert.equal(replies[6], "$1\r\n1\r\n");
    for (const line of [
      "FLUSHALL",
      "OBJECT ENCODING",
      "CLIENT NOSUCH",
      "XINFO NOSUCH a",
      "SELECT 1",
      "KV.GET a",
      "SAVE",
      "SCRIPT FLUSH",
      "NOSUCH",
      "GET",
    ]) {
      const [, refusal, queued, aborted, value] = await repliesTo("MULTI", line, "SET a 1", "EXEC", "GET a");
      assert.match(refusal, /^-ERR /, line);
      assert.deepEqual([queued, aborted, value], [QUEUED, ABORTED, "$-1\r\n"], line);
    }
  });

  it("takes commands of the node, which are answered when the data has changed", async () => {
    const replies = await repliesTo("MULTI", "PING", "GET a", "ECHO x", "UNWATCH", "EXEC", "MULTI", "EXEC");
    assert.equal(replies[5], "*4\r\n+PONG\r\n$-1\r\n$1\r\nx\r\n+OK\r\n");
    assert.equal(replies[7], "*0\r\n");
  });

  it("takes WAIT, SLOWLOG, and a SELECT of what is selected", async () => {
    const replies = await repliesTo("MULTI", "SELECT 0", "SET a 1", "WAIT 0 0", "SLOWLOG RESET", "EXEC");
    assert.equal(replies[5], "*4\r\n+OK\r\n+OK\r\n:0\r\n+OK\r\n");
  });

  it("does not undo, by a SELECT of its own, one that is sent behind it", async () => {
    const connection = await open();
    const lines = ["MULTI", "SELECT 0", "SET a 1", "EXEC", "SELECT 1"];
    connection.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));
    for (const _ of lines) await connection.reply();
    assert.match(await say(connection, "CLIENT INFO"), / db=1 /);
    connection.close();
  });

  it("takes INFO, and no more than 1,024 of it and SCRIPT", async () => {
    const replies = await repliesTo("SET a 1", "MULTI", "SET b 1", "INFO keyspace", "EXEC");
    assert.match(replies[4], /^\*2\r\n\+OK\r\n\$\d+\r\n# Keyspace\r\ndb0:keys=/);
    const many = Array.from({ length: 1_024 }, () => "INFO");
    const [last, refusal, aborted] = (await repliesTo("MULTI", ...many, "SCRIPT EXISTS a", "EXEC")).slice(-3);
    assert.deepEqual([last, aborted], [QUEUED, ABORTED]);
    assert.match(refusal, /more than 1024 of INFO and SCRIPT/);
  });

  it("answers its PING as before a SUBSCRIBE that is sent behind it", async () => {
    const replies = await repliesTo("MULTI", "SET a 1", "PING", "PING hello", "EXEC", "SUBSCRIBE news");
    assert.equal(replies[4], "*3\r\n+OK\r\n+PONG\r\n$5\r\nhello\r\n");
  });

  it("publishes when the data has changed", async () => {
    const listener = await open();
    await say(listener, "SUBSCRIBE news");
    const replies = await repliesTo("MULTI", "SET n 1", "PUBLISH news n", "EXEC");
    assert.equal(replies[3], "*2\r\n+OK\r\n:1\r\n");
    assert.match(String(await listener.reply()), /message.*news.*n\r\n$/s);
    listener.close();
  });

  it("is not nested, and takes no WATCH: it goes on", async () => {
    const replies = await repliesTo("MULTI", "MULTI", "WATCH n", "INCR n", "EXEC");
    assert.deepEqual(replies, [
      ...[OK, "-ERR MULTI calls can not be nested\r\n", "-ERR WATCH inside MULTI is not allowed\r\n"],
      ...[QUEUED, "*1\r\n:1\r\n"],
    ]);
  });

  it("ends at DISCARD, RESET and an EXEC that is none", async () => {
    const ends = { DISCARD: OK, RESET: "+RESET\r\n" };
    for (const [end, reply] of Object.entries(ends)) {
      assert.deepEqual((await repliesTo("MULTI", "INCR n", end, "INCR n")).slice(2), [reply, ":1\r\n"]);
    }
    assert.deepEqual((await repliesTo("MULTI", "INCR n", "EXEC now", "INCR n")).slice(2), [
      "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command\r\n",
      ":1\r\n",
    ]);
    assert.deepEqual((await repliesTo("DISCARD", "MULTI now", "INCR n")).slice(0, 3), [
      "-ERR DISCARD without MULTI\r\n",
      "-ERR wrong number of arguments for 'multi' command\r\n",
      ":1\r\n",
    ]);
  });

  it("does nothing when a watched key has changed, was made, or was made and deleted", async () => {
    const mine = await open();
    const other = await RawConnection.open(server.port);
    await say(mine, "SET there 1");
    for (const [key, ...changes] of [
      ["there", "SET there 1"],
      ["there", "DEL there", "SET there 1"],
      ["there", "EXPIRE there 100"],
      ["not", "SET not 1"],
      ["gone", "SET gone 1", "DEL gone"],
    ]) {
      assert.equal(await say(mine, `WATCH other ${key}`), OK);
      for (const line of changes) await say(other, line);
      assert.equal(await say(mine, "MULTI"), OK);
      assert.equal(await say(mine, "SET done 1"), QUEUED);
      assert.equal(await say(mine, "EXEC"), "*-1\r\n", changes.join(", "));
      assert.equal(await say(mine, "EXISTS done"), ":0\r\n");
      // EXEC has unwatched them.
      await say(mine, "MULTI");
      assert.equal(await say(mine, "EXEC"), "*0\r\n");
    }
    for (const end of ["UNWATCH", "DISCARD"]) {
      await say(mine, "WATCH there never");
      if (end === "DISCARD") await say(mine, "MULTI");
      assert.equal(await say(mine, end), OK);
      await say(other, "SET there 2");
      await say(mine, "MULTI");
      await say(mine, "GET there");
      assert.equal(await say(mine, "EXEC"), "*1\r\n$1\r\n2\r\n");
    }
    mine.close();
    other.close();
  });

  it("carries out what watched keys that stay as they are allow, sent at once with the WATCH", async () => {
    const lines = [
      "SET a 1",
      "WATCH a b",
      "MULTI",
      "SET b 2",
      "EXEC",
      "GET b",
      "HELLO 3",
      "WATCH a",
      "SET a 2",
    ];
    const replies = await repliesTo(...lines, "MULTI", "EXEC");
    assert.deepEqual([replies[1], replies[4], replies[5]], [OK, "*1\r\n+OK\r\n", "$1\r\n2\r\n"]);
    assert.equal(replies.at(-1), "_\r\n");
  });

  it("and WATCH are about one keyspace", async () => {
    const replies = await repliesTo("WATCH a", "SELECT 1", "MULTI", "SET a 1", "EXEC", "GET a");
    assert.match(replies[4], /^-ERR WATCH and EXEC are about one keyspace/);
    assert.equal(replies[5], "$-1\r\n");
  });

  it("does nothing behind a WATCH that has failed, until UNWATCH", async (t) => {
    const noLeader = new MinikeyError("NO_QUORUM", "the partition has no leader");
    const failOnce = () => submits.mockImplementationOnce((_args, _context, sink) => sink.onReply(noLeader));
    const submits = t.mock.method(MemoryDatabase.prototype, "submit").mock;
    const connection = await open();
    const execute = async () => {
      for (const line of ["MULTI", "INCR a"]) await say(connection, line);
      return await say(connection, "EXEC");
    };
    const discarded = "-EXECABORT Transaction discarded because of a WATCH that has failed.\r\n";
    failOnce();
    assert.match(await say(connection, "WATCH a"), /^-CLUSTERDOWN/);
    assert.deepEqual([await execute(), await execute()], [discarded, "*1\r\n:1\r\n"]);
    assert.match(await say(connection, `WATCH${" k".repeat(65_537)}`), /^-ERR more than 65536 keys/);
    assert.equal(await execute(), discarded);
    failOnce();
    for (const line of ["WATCH a", "UNWATCH"]) await say(connection, line);
    assert.equal(await execute(), "*1\r\n:2\r\n");
    connection.close();
  });

  it("takes a WATCH that a starting node refuses for one that has failed, and keeps its connection", () => {
    const transaction = new ClientTransaction(new Map());
    transaction.refuse(new MinikeyError("NOT_READY", "not yet"), COMMANDS.byName("WATCH"));
    assert.equal(transaction.isUnderWay, true);
    transaction.begin();
    assert.throws(() => transaction.end(), /a WATCH that has failed/);
  });

  it("takes WAITAOF", async () => {
    assert.equal((await repliesTo("MULTI", "WAITAOF 1 0 0", "EXEC"))[2], "*1\r\n*2\r\n:1\r\n:0\r\n");
  });

  it("counts a compressed payload of RESTORE as long as its value", () => {
    // A little more than 1 MiB each.
    const { dump } = compressedDump(4_000);
    for (const name of ["RESTORE", "RESTORE-ASKING"]) {
      const transaction = new ClientTransaction(new Map());
      const args = makeArgs([name, "k", "0", dump]);
      const restore = () => transaction.queue(COMMANDS.byName(name)!, args, { keyspace: keyspaceId(0) });
      transaction.begin();
      for (let i = 0; i < 63; i += 1) assert.ok(!(restore() instanceof MinikeyError));
      assert.match((restore() as MinikeyError).message, /^more than 64 MiB cannot wait for EXEC/);
      assert.throws(() => transaction.end(), /previous errors/);
    }
  });

  it("leaves out the node's reports beyond 64 MiB, and carries out all else", {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const reports = Array.from({ length: 200 }, () => "COMMAND");
    const lines = ["MULTI", ...reports, "CLIENT LIST", "CLIENT SETNAME late", "INCR n", "ECHO LIST", "EXEC"];
    const [reply, name] = (await repliesTo(...lines, "CLIENT GETNAME")).slice(-2);
    const leftOut = "-ERR the node has reported more than 64 MiB in this transaction already\r\n";
    const end = `${leftOut}${leftOut}${OK}:1\r\n$4\r\nLIST\r\n`;
    assert.match(reply.slice(0, 20), /^\*204\r\n\*\d+\r\n/);
    assert.equal(reply.slice(-end.length), end);
    assert.equal(name, "$4\r\nlate\r\n");
  });

  for (const [line, countMax] of [
    ["CLIENT list ID 999999", 1_024],
    ["CLIENT KILL ID 999999", 1_024],
    ["COMMAND LIST FILTERBY PATTERN none", 1_024],
    ["CONFIG GET none*", 1_024],
    ["PUBSUB CHANNELS none*", 256],
  ] as const) {
    it(`holds ${countMax} of ${line}, which searches much to answer little`, async () => {
      const replies = await repliesTo("MULTI", ...Array.from({ length: countMax + 1 }, () => line), "EXEC");
      assert.equal(replies[countMax], QUEUED);
      assert.match(replies[countMax + 1], /^-ERR more than \d+ of .* cannot wait for EXEC/);
      assert.equal(replies.at(-1), ABORTED);
    });
  }

  it("answers thousands of the node's cheap commands", async () => {
    const cheap = ["PUBSUB NUMSUB c", "CLIENT ID", "COMMAND INFO get", "TIME"];
    const replies = await repliesTo("MULTI", ...Array.from({ length: 2_000 }, () => cheap).flat(), "EXEC");
    assert.match(replies.at(-1)!.slice(0, 10), /^\*8000\r\n/);
    assert.equal(replies.at(-1)!.includes("-ERR"), false);
  });

  it("makes the replies of many DUMPs over several turns", async (t) => {
    const set = `SET k ${"v".repeat(500)}`;
    const [, dump] = await repliesTo(set, "DUMP k");
    const add = Reflect.get(Crc64.prototype, "add");
    let [inTurn, most] = [0, 0];
    t.mock.method(Crc64.prototype, "add", function (this: Crc64, ...args: Parameters<Crc64["add"]>) {
      if (inTurn === 0) setImmediate(() => (inTurn = 0));
      inTurn += 1;
      most = Math.max(most, inTurn);
      // As long as the checksum of a megabyte takes.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
      return add.apply(this, args);
    });
    const dumps = Array.from({ length: 12 }, () => "DUMP k");
    const replies = await repliesTo(set, "MULTI", ...dumps, "DUMP none", "DEL k", "EXEC", "EXISTS k");
    assert.deepEqual(replies.slice(-2), [`*14\r\n${dump.repeat(12)}$-1\r\n:1\r\n`, ":0\r\n"]);
    assert.ok(most > 0 && most <= 4, `${most} in one turn`);
  });

  it("keeps no later command waiting for derived commands whose replies are quick to make", async (t) => {
    const connection = await open();
    t.after(() => connection.close());
    const { mock } = t.mock.method(
      MemoryDatabase.prototype,
      "submit",
      (..._args: Parameters<MemoryDatabase["submit"]>) => {},
    );
    t.after(() => {
      mock.restore();
      for (const call of mock.calls) call.arguments[2]?.onReply(null);
    });
    const lines = ["MULTI", ...Array.from({ length: 12 }, () => "MEMORY USAGE k"), "EXEC"];
    connection.send(Buffer.concat([...lines, ...lines].map((line) => encodeRequest(line.split(" ")))));
    await waitFor("both are under way", () => mock.callCount() === 2, { timeoutMs: 5_000 });
  });

  it("holds 262,144 commands at most, of which a few thousand are taken in a turn", {
    skip: IN_SHORT_RUNS,
  }, async (t) => {
    const connection = await open();
    await say(connection, "MULTI");
    const queue = Reflect.get(ClientTransaction.prototype, "queue");
    let [inTurn, most] = [0, 0];
    // Not a mock: that would keep all calls.
    ClientTransaction.prototype.queue = function (...queued) {
      if (inTurn === 0) setImmediate(() => (inTurn = 0));
      inTurn += 1;
      most = Math.max(most, inTurn);
      return queue.apply(this, queued);
    };
    t.after(() => (ClientTransaction.prototype.queue = queue));
    const line = encodeRequest(["INCR", "n"]);
    connection.send(Buffer.concat(Array.from({ length: 262_145 }, () => line)));
    for (let left = 262_144; left > 0; left -= 1) await connection.reply();
    assert.match(String(await connection.reply()), /^-ERR more than 262144 commands cannot wait for EXEC/);
    assert.equal(await say(connection, "EXEC"), ABORTED);
    assert.ok(most <= 8_192, `${most} in one turn`);
    connection.close();
  });
});
