/** Commands that the node derives from others: alone, inside `MULTI` and in a script, as on redis-server. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { type MemoryServer, startMemoryServer } from "../support/memory-server.js";
import { RawConnection } from "../support/raw-replies.js";
import { asExpectedHere } from "../support/redis-releases.js";
import { type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";

/** `DUMP` of the text `dumped`. */
const DUMPED = Buffer.from("000664756d7065640a00dc4a84cd9a91ece2", "hex");

/** Each sees what those before it have written. */
const LINES = `
SET a ohmytext
SET b mynewtext
SADD numbers 1 2 3
OBJECT ENCODING a
object encoding numbers
OBJECT ENCODING none
OBJECT REFCOUNT numbers
OBJECT IDLETIME none
MEMORY USAGE none
MEMORY USAGE a SAMPLES -1
LCS a b
LCS a b LEN
LCS a none
LCS a numbers
LCS a b NONSENSE
DUMP a
DUMP none
RESTORE c 0 dumped
RESTORE c 0 dumped
RESTORE a 50000 dumped REPLACE
RESTORE d 0 damaged
RESTORE d -1 dumped
MGET a c d
LCS a b
PERSIST a
SELECT 0`
  .trim()
  .split("\n")
  .map((line) => line.split(" ").map((word) => (word === "dumped" ? DUMPED : word)));

type Words = (typeof LINES)[number];
type Way = (connection: RawConnection, commands: readonly Words[]) => Promise<string[]>;

async function oneByOne(connection: RawConnection, commands: readonly Words[]): Promise<string[]> {
  const replies: string[] = [];
  for (const words of commands) replies.push((await connection.call(...words)).toString("latin1"));
  return replies;
}

const CALL = "return redis.pcall(unpack(ARGV))";

const WAYS: Readonly<Record<string, Way>> = {
  alone: oneByOne,
  "inside MULTI": (connection, commands) => oneByOne(connection, [["MULTI"], ...commands, ["EXEC"]]),
  "in a script": (connection, commands) =>
    oneByOne(
      connection,
      commands.map((words) => ["EVAL", CALL, "0", ...words]),
    ),
};

describe("a command that is derived from others", () => {
  let server: MemoryServer;
  let own: RawConnection;
  const say = async (...words: Words) => (await own.call(...words)).toString("latin1");

  before(async () => {
    server = await startMemoryServer();
    own = await RawConnection.open(Number(server.address.split(":")[1]));
  });

  after(async () => {
    own.close();
    await server.stop();
  });

  for (const [where, way] of Object.entries(WAYS)) {
    it(`is answered ${where} as by redis-server`, { skip: skipWithoutRedis() }, async (t) => {
      const redis: RedisServer = await startRedis(DEFAULT_VALUE_BYTES_MAX);
      const theirs = await RawConnection.open(redis.port);
      t.after(() => redis.stop());
      await say("FLUSHDB");
      assert.deepEqual(await way(own, LINES), (await way(theirs, LINES)).map(asExpectedHere));
      theirs.close();
    });
  }

  it("finds a hash of 10 short fields no larger than redis-server does", {
    skip: skipWithoutRedis(),
  }, async (t) => {
    const redis: RedisServer = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    const theirs = await RawConnection.open(redis.port);
    t.after(() => redis.stop());
    const fields = Array.from({ length: 10 }, (_, i) => [`field${i}`, `value${i}`]).flat();
    const commands = [
      ["HSET", "user:1", ...fields],
      ["MEMORY", "USAGE", "user:1"],
    ];
    const bytesIn = async (server: RawConnection) => Number((await oneByOne(server, commands))[1].slice(1));
    const [ownBytes, theirBytes] = [await bytesIn(own), await bytesIn(theirs)];
    theirs.close();
    assert.ok(
      ownBytes > fields.join("").length && ownBytes <= theirBytes,
      `${ownBytes} and ${theirBytes} bytes`,
    );
  });

  it("measures what its transaction has written", async () => {
    const commands = [["MULTI"], ["SET", "long", "x".repeat(1_000)], ["MEMORY", "USAGE", "long"], ["EXEC"]];
    const [reply] = (await oneByOne(own, commands)).slice(-1);
    assert.equal(reply, `*2\r\n+OK\r\n${await say("MEMORY", "USAGE", "long")}`);
    assert.match(reply, /:10\d\d\r\n$/);
  });

  it("writes nothing in a script that only reads", async () => {
    const reply = await say("EVAL_RO", CALL, "0", "RESTORE", "restored", "0", DUMPED);
    assert.match(reply, /^-ERR Write commands are not allowed from read-only scripts/);
    assert.equal(await say("EXISTS", "restored"), ":0\r\n");
  });

  it("selects no other keyspace in a script", async () => {
    assert.match(await say("EVAL", CALL, "0", "SELECT", "1"), /^-ERR This Redis command is not allowed/);
  });

  it("is in a transaction 64 times at most, when it is LCS", async () => {
    const many = Array.from({ length: 65 }, () => ["LCS", "a", "b"]);
    const [last, refusal, aborted] = (await WAYS["inside MULTI"](own, many)).slice(-3);
    assert.equal(last, "+QUEUED\r\n");
    assert.match(refusal, /more than 64 of LCS/);
    assert.match(aborted, /^-EXECABORT/);
  });
});
