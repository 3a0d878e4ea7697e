/**
 * Keyspace notifications against those of a real redis-server, from a whole node with several partitions in this process.
 * `MINIKEYDB_TEST_SEED=n` draws other commands; `DIFFERENTIAL_COMMANDS=n` makes it longer.
 */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { COMMANDS } from "../../src/commands/table.js";
import { silentLogger } from "../../src/platform/logger.js";
import { openEmbeddedNode } from "../../src/server/embedded.js";
import { startRespServer } from "../../src/server/resp/server.js";
import {
  NAME_ALL_KEYS,
  randomCommand,
  randomTransaction,
  type Words,
} from "../support/differential-commands.js";
import { EventListener } from "../support/keyspace-events.js";
import { encodeRequest, RawConnection } from "../support/raw-replies.js";
import { isRedis72, skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { Seeded, testSeed } from "../support/seeded.js";
import { makeTempDir } from "../support/temp-dir.js";

const SEED = testSeed();
const COMMAND_COUNT = Number(process.env["DIFFERENTIAL_COMMANDS"] ?? 300);

const wordsOf = (line: string): Words => line.trim().split(" ");
const CALL = ["EVAL", "return redis.pcall(unpack(ARGV))", "0"];
const inScript = (words: Words): Words[] => [[...CALL, ...words]];
/** Scripts may call these since Redis 7.2: the redis-server of the tests is sent them by themselves. */
const WAITING = /^(?:b[lr]pop|blmove|brpoplpush|bzpopm(?:in|ax))$/i;
const forRedis = (words: Words): Words =>
  words[1] === CALL[1] && WAITING.test(String(words[CALL.length])) ? words.slice(CALL.length) : words;
const inTransaction = (words: Words): Words[] => [["MULTI"], words, ["EXEC"]];

/** Every write command of Redis that is here, with and without an effect. `@` begins each key. */
const LISTED = `
  SET @a 1; SET @a 2 EX 900; SET @a 3 KEEPTTL; SET @a 4 NX; SET @b 1 XX; PERSIST @a; PERSIST @a; SETNX @b 1; SETEX @c 900 1
  PSETEX @c 900000 1; GETSET @d 1; GETDEL @d; GETEX @a EX 900; GETEX @a PERSIST; GETEX @a PXAT 1; APPEND @a 1; SETRANGE @d 1 x
  INCR @a; DECR @a; INCRBY @a 2; DECRBY @a 2; INCRBYFLOAT @a 0.5; INCR @d; EXPIRE @a 900; PEXPIRE @a 900000 NX
  EXPIREAT @a 9999999999; PEXPIREAT @a 1; MSET @a 1 @b 2 @a 3; MSETNX @e 1 @f 1 @e 2; MSETNX @a 1 @g 1; RENAME @a @b
  RENAME @b @b; RENAMENX @b @a; COPY @a @b; COPY @a @b; COPY @a @b REPLACE; DEL @b @g; UNLINK @c
  HSET @h f 1; HMSET @h g 1; HSETNX @h f 1; HSETNX @h i 1; HINCRBY @h f 1; HINCRBYFLOAT @h f 1.5; HDEL @h x; HDEL @h f g i
  LPUSH @l 1 2 3; RPUSH @l 4 5 6; LPUSHX @l 7; RPUSHX @l 8; LPUSHX @m 1; LSET @l 0 9; LINSERT @l BEFORE 9 0; LREM @l 1 0
  LTRIM @l 0 -1; LTRIM @m 0 -1; LPOP @l; RPOP @l; LMOVE @l @m LEFT RIGHT; LMOVE @m @m RIGHT LEFT; RPOPLPUSH @m @l
  LMPOP 2 @m @l RIGHT; BLPOP @m @l 1; BRPOP @l 1; BLMOVE @l @m LEFT LEFT 1; BRPOPLPUSH @m @l 1; BLMPOP 1 1 @l LEFT; LTRIM @l 1 0
  SADD @s 1 2 3; SADD @s 1; SREM @s 3; SMOVE @s @t 1; SADD @t 2; SUNIONSTORE @u @s @t; SINTERSTORE @u @s @t; SDIFFSTORE @u @s @t
  SMOVE @s @t 2; SPOP @t; SPOP @t 5
  ZADD @z 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i; ZADD @z 1 a; ZADD @z INCR 1 a; ZINCRBY @z 1 a; ZUNIONSTORE @y 1 @z
  ZINTERSTORE @y 1 @z; ZRANGESTORE @y @z 0 1; ZDIFFSTORE @y 2 @y @z; ZDIFFSTORE @y 1 @z; ZREM @z a; ZREMRANGEBYRANK @z 0 0
  ZREMRANGEBYSCORE @z 3 3; ZPOPMIN @z; ZPOPMAX @z; ZMPOP 1 @z MAX; BZPOPMIN @z 1; BZPOPMAX @z 1; BZMPOP 1 1 @z MIN
  ZREMRANGEBYLEX @y - +
  XADD @x 1 f v; XADD @x MAXLEN 5 2 f v; XADD @x MAXLEN 2 3 f v; XGROUP CREATE @x g 0; XGROUP CREATE @w g 0 MKSTREAM
  XGROUP SETID @x g 0; XGROUP CREATECONSUMER @x g c; XREADGROUP GROUP g c COUNT 1 STREAMS @x >
  XREADGROUP GROUP g d STREAMS @x >; XCLAIM @x g e 0 2; XAUTOCLAIM @x g f 0 0; XACK @x g 2; XGROUP DELCONSUMER @x g c
  XGROUP DESTROY @x g; XDEL @x 2; XTRIM @x MAXLEN 0; XSETID @x 9`;

/**
 * Streams follow Redis 7.2, which creates a consumer even when it gets no entry; 7.0 does not. So after random commands the
 * servers have different consumers. The listed commands compare these events.
 */
const OF_CONSUMERS = /xgroup-(?:create|del)consumer/;

interface Server {
  readonly writer: RawConnection;
  readonly listener: EventListener;
}

async function connectTo(port: number): Promise<Server> {
  return { writer: await RawConnection.open(port), listener: await EventListener.open(port) };
}

async function eventsOf({ writer, listener }: Server, commands: readonly Words[]): Promise<string[]> {
  writer.send(Buffer.concat(commands.map(encodeRequest)));
  await Promise.all(commands.map(async () => await writer.reply()));
  return await listener.drain(writer);
}

/**
 * In two cases only the order for each key is fixed: Redis removes an expired key when it is next named, and `DEL` goes
 * partition by partition here.
 */
function comparable(lines: readonly string[]): readonly string[] {
  const onlyDeletes = lines.every((line) => line.endsWith(" del") || line.includes("__:del "));
  if (!onlyDeletes && !lines.some((line) => line.endsWith(" expired"))) return lines;
  const channelOf = (line: string) =>
    line.startsWith("__keyspace") ? line.slice(0, line.lastIndexOf(" ")) : line;
  return lines.toSorted((a, b) => Buffer.from(channelOf(a)).compare(Buffer.from(channelOf(b))));
}

describe("keyspace notifications, compared with those of redis-server", { skip: skipWithoutRedis() }, () => {
  const dataDir = makeTempDir({ after });
  const stops: (() => Promise<void> | void)[] = [];
  let redis: Server;
  let own: Server;

  before(async () => {
    // At this rate of its timer, commands that wait a millisecond take no longer.
    const reference = await startRedis(DEFAULT_VALUE_BYTES_MAX, ["--hz", "500"]);
    stops.push(async () => await reference.stop());
    const limits = { valueBytesMax: DEFAULT_VALUE_BYTES_MAX };
    const logger = silentLogger;
    const opened = await openEmbeddedNode({
      dataDir,
      partitions: 4,
      ...limits,
      logger,
      onFatal: assert.ifError,
    });
    stops.push(async () => await opened.stop());
    const { node: database, clock } = opened;
    const server = await startRespServer({ host: "127.0.0.1", port: 0, database, clock, logger, limits });
    stops.push(async () => await server.stop());
    [redis, own] = [await connectTo(reference.port), await connectTo(server.port)];
    for (const { writer, listener } of [redis, own])
      stops.push(
        () => writer.close(),
        () => listener.close(),
      );
  });
  after(async () => {
    for (const stop of stops.toReversed()) await stop();
  });

  /** Returns the events. */
  async function compare(
    commands: readonly Words[],
    what = "",
    ignored?: RegExp,
  ): Promise<readonly string[]> {
    const [expected, actual] = await Promise.all([
      eventsOf(redis, [...commands.map(forRedis), NAME_ALL_KEYS]),
      eventsOf(own, commands),
    ]);
    const shown = commands.map((words) => words.join(" ").slice(0, 200)).join("; ");
    const compared = (lines: readonly string[]) => ({
      [what + shown]: comparable(lines.filter((line) => ignored?.test(line) !== true)),
    });
    assert.deepEqual(compared(actual), compared(expected));
    return actual;
  }

  const start = async (classes: string) =>
    await compare([["CONFIG", "SET", "notify-keyspace-events", classes], ["FLUSHDB"]]);

  it("CONFIG SET and CONFIG GET take and show the classes alike", async () => {
    for (const classes of ["KEA", "AKEn", "nKg", "dtexzhsl$gE", "ggE", "ed", "K", "q", "KEA ", "a", ""]) {
      for (const words of [
        ["CONFIG", "SET", "notify-keyspace-events", classes],
        ["CONFIG", "GET", "notify-*"],
      ]) {
        assert.equal(
          String(await own.writer.call(...words)),
          String(await redis.writer.call(...words)),
          classes,
        );
      }
    }
    const refused = String(
      await own.writer.call("CONFIG", "SET", "timeout", "9", "notify-keyspace-events", "KEm"),
    );
    assert.match(refused, /^-ERR CONFIG SET failed .* key-miss events \('m'\) are not supported/);
    assert.match(String(await own.writer.call("CONFIG", "GET", "timeout")), /\r\n0\r\n$/);
  });

  const ways = [
    ["in one partition", "{t}", (words: Words) => [words]],
    ["over several partitions", "", (words: Words) => [words]],
    ["inside MULTI", "{t}", inTransaction],
    ["inside a script", "", inScript],
  ] as const;
  for (const [where, prefix, wrap] of ways) {
    it(`every write command sends the same events ${where}`, async () => {
      await start("KEAn");
      const names = new Set<string>();
      for (const line of LISTED.trim().replaceAll("@", prefix).split(/[;\n]/)) {
        for (const event of await compare(wrap(wordsOf(line)))) names.add(event.split(" ")[0]);
      }
      assert(names.has("__keyevent@0__:xsetid"), "nothing was notified");
    });
  }

  it("only the enabled classes and channels are published, with the keyspace's number", async () => {
    const line =
      "SET a 1 EX 900; SET b 1 PXAT 1; HSET h f 1; LPUSH l 1; SADD s 1; ZADD z 1 a; XADD x 1 f v; DEL a h l s z x";
    await compare([
      ["SELECT", "7"],
      ["SET", "a", "1"],
    ]);
    for (const classes of ["Kg", "E$", "Kl", "Ks", "Kh", "Kz", "Kt", "Ex", "En", "KEed", "A", ""]) {
      await start(classes);
      await compare([["MULTI"], ...line.split(";").map(wordsOf), ["EXEC"]], `${classes}: `);
    }
    await compare([["SELECT", "0"]]);
  });

  it("a transaction that is aborted sends nothing, and a script what it wrote before its error", async () => {
    await start("KEAn");
    for (const line of [
      "WATCH a; SET a 1; MULTI; SET b 1; SET c 1; EXEC",
      "MULTI; SET b 1; NOSUCH; EXEC",
      "EVAL redis.call('set','d','x');redis.call('incr','d') 0",
      "MULTI; SET a x; INCR a; LPUSH b 1; RENAME b c; DEL a; EXEC",
      "MULTI; SET a 1; EVAL redis.call('set','b',1);redis.call('incr','c') 0; DEL b; EXEC",
    ]) {
      await compare(line.split("; ").map(wordsOf));
    }
  });

  it(`random commands send the same events (seed ${SEED})`, async () => {
    await start("KEAn");
    const random = new Seeded(SEED);
    for (let done = 0; done < COMMAND_COUNT; ) {
      const words = randomCommand(random);
      if (COMMANDS.byName(String(words[0]).toUpperCase())?.access !== "write") continue;
      const wrapped = random.chance(0.15) ? inScript(words) : [words];
      done += 1;
      await compare(
        random.chance(0.05) ? randomTransaction(random) : wrapped,
        `seed ${SEED}, command ${done}: `,
        isRedis72() ? undefined : OF_CONSUMERS,
      );
    }
  });
});
