/**
 * Each command of a type on a key of each type, beside redis-server: by itself, inside `MULTI` and inside a script. The random
 * commands of differential.test.ts meet these pairs by chance only, and their transactions have no lists, sets or sorted sets.
 */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { COMMANDS } from "../../src/commands/table.js";
import { listOf } from "../../src/core/lists.js";
import { Cluster } from "../support/cluster.js";
import { randomCommand } from "../support/differential-commands.js";
import { encodeRequest, RawConnection } from "../support/raw-replies.js";
import { isRedis72, type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { decode, plainOf } from "../support/reply-text.js";
import { Seeded } from "../support/seeded.js";

/** By the group of their commands. Hashes and sets have one item, since theirs have no order. */
const VALUES: Readonly<Record<string, string>> = {
  string: "call('SET', key, 1)",
  hash: "call('HSET', key, 'a', 1)",
  list: "call('RPUSH', key, 'a', 'b', 'c')",
  set: "call('SADD', key, 'a')",
  "sorted-set": "call('ZADD', key, 1, 'a', 2, 'b')",
  stream: "call('XADD', key, 1, 'a', 1) call('XGROUP', 'CREATE', key, 'g', 0)",
};

/** `k` has each type in turn. `other`, in another partition, has the command's own. */
const LINES = `
GET k, GETSET k v, GETDEL k, GETEX k PERSIST, SET k v, SET k v GET, SETNX k v, SETEX k 99 v, PSETEX k 99000 v, APPEND k v
STRLEN k, GETRANGE k 0 1, SUBSTR k 0 1, SETRANGE k 1 v, INCR k, DECR k, INCRBY k 2, DECRBY k 2, INCRBYFLOAT k 0.5
MGET other k, MSET other v k v, MSETNX k v, LCS k other, LCS other k
HSET k b 2, HMSET k b 2, HSETNX k b 2, HDEL k a, HINCRBY k a 2, HINCRBYFLOAT k a 0.5, HGET k a, HMGET k a b, HEXISTS k a
HSTRLEN k a, HLEN k, HGETALL k, HKEYS k, HVALS k, HSCAN k 0, HRANDFIELD k, HRANDFIELD k 2 WITHVALUES
LPUSH k d, RPUSH k d, LPUSHX k d, RPUSHX k d, LPOP k, LPOP k 2, RPOP k, RPOP k 2, LMPOP 2 k other LEFT, LMPOP 2 other k LEFT
LMOVE k other LEFT RIGHT, LMOVE other k LEFT RIGHT, RPOPLPUSH k other, RPOPLPUSH other k, LLEN k, LINDEX k 1, LSET k 1 d
LRANGE k 0 -1, LTRIM k 1 1, LINSERT k BEFORE b d, LREM k 0 b, LPOS k b, BLPOP k other 0, BRPOP k other 0, BLPOP other k 0
BLMOVE k other LEFT RIGHT 0, BLMOVE other k LEFT RIGHT 0, BRPOPLPUSH k other 0, BRPOPLPUSH other k 0, BLMPOP 0 2 k other LEFT
SADD k b, SREM k a, SMOVE k other a, SMOVE other k a, SPOP k, SPOP k 2, SISMEMBER k a, SMISMEMBER k a b, SCARD k, SMEMBERS k
SSCAN k 0, SRANDMEMBER k, SRANDMEMBER k -2, SINTER other k, SINTERCARD 2 other k, SUNION other k, SDIFF other k, SDIFF k other
SINTERSTORE k other, SINTERSTORE other k, SUNIONSTORE k other, SUNIONSTORE other k, SDIFFSTORE k other, SDIFFSTORE other k
ZADD k 3 c, ZADD k INCR 3 a, ZINCRBY k 2 a, ZREM k a, ZREMRANGEBYRANK k 0 0, ZREMRANGEBYSCORE k 1 1, ZREMRANGEBYLEX k - [a
ZPOPMIN k, ZPOPMAX k 2, ZCARD k, ZSCORE k a, ZMSCORE k a c, ZRANK k b, ZREVRANK k b, ZCOUNT k 1 1, ZLEXCOUNT k - +
ZRANGE k 0 -1 WITHSCORES, ZREVRANGE k 0 -1, ZRANGEBYSCORE k 1 2, ZREVRANGEBYSCORE k 2 1, ZRANGEBYLEX k - +, ZREVRANGEBYLEX k + -
ZRANGESTORE k other 0 0, ZRANGESTORE other k 0 0, ZSCAN k 0 MATCH a, ZRANDMEMBER k 0, ZUNION 2 other k WITHSCORES
ZINTER 2 other k WITHSCORES, ZDIFF 2 other k, ZINTERCARD 2 other k, ZUNIONSTORE k 1 other, ZUNIONSTORE other 1 k
ZINTERSTORE k 1 other, ZINTERSTORE other 1 k, ZDIFFSTORE k 1 other, ZDIFFSTORE other 1 k, ZMPOP 2 k other MIN
BZPOPMIN k other 0, BZPOPMAX k other 0, BZMPOP 0 2 k other MAX, ZSCAN k 0 MATCH b COUNT 9
ZRANGESTORE other k 0 0 REV, ZRANGESTORE other k (a + BYLEX, ZRANGESTORE other k + - BYLEX REV LIMIT 1 1
ZINTERSTORE other 2 other k AGGREGATE MAX
XADD k 2 b 2, XLEN k, XRANGE k - +, XREVRANGE k + -, XDEL k 1, XTRIM k MAXLEN 0, XSETID k 5, XREAD STREAMS other k 0 0
XREADGROUP GROUP g c STREAMS other k > >, XGROUP CREATE k h 0 MKSTREAM, XGROUP SETID k g 1, XGROUP DESTROY k g
XGROUP CREATECONSUMER k g c, XGROUP DELCONSUMER k g c, XACK k g 1, XPENDING k g, XCLAIM k g c 0 1, XAUTOCLAIM k g c 0 0
XINFO GROUPS k, XINFO CONSUMERS k g, XREAD BLOCK 0 STREAMS k 0, XREADGROUP GROUP g c BLOCK 0 STREAMS k >
${isRedis72() ? "ZRANK k b WITHSCORE, ZRANK k c WITHSCORE, ZREVRANK k b WITHSCORE" : ""}
`
  .trim()
  .split(/, |\n/);

const SHOW = `
local readers = { none = {'EXISTS'}, string = {'GET'}, hash = {'HLEN'}, list = {'LRANGE', 0, -1}, set = {'SCARD'},
  zset = {'ZRANGE', 0, -1, 'WITHSCORES'}, stream = {'XRANGE', '-', '+'} }
local shown = {}
for i, key in ipairs(KEYS) do
  local kind = redis.call('TYPE', key).ok
  shown[i] = { kind, redis.call(readers[kind][1], key, unpack(readers[kind], 2)) }
end
return shown`;

type Words = readonly string[];

const WAYS: Readonly<Record<string, (words: Words) => readonly Words[]>> = {
  "by itself": (words) => [words],
  "inside MULTI": (words) => [["MULTI"], words, ["EXISTS", "k", "other"], ["EXEC"]],
  // Redis refuses `BLOCK` there, and 7.0 all commands that block.
  "inside a script": (words) =>
    words.includes("BLOCK") || (words[0].startsWith("B") && !isRedis72())
      ? []
      : [["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words]],
};

const DRAWN = 20_000;

function filling(key: string, group: string): Words {
  return ["EVAL", `local call, key = redis.call, KEYS[1] call('DEL', key) ${VALUES[group]}`, "1", key];
}

async function repliesTo(connection: RawConnection, commands: readonly Words[]): Promise<string[]> {
  connection.send(Buffer.concat(commands.map(encodeRequest)));
  return await Promise.all(commands.map(async () => (await connection.reply()).toString()));
}

/** The words that stand for themselves among the arguments that `COMMAND DOCS` tells of, subcommands' too. */
function tokensIn(docs: unknown): string[] {
  if (!Array.isArray(docs)) return [];
  return docs.flatMap((each, i) =>
    i % 2 === 1 && docs[i - 1] === "token" ? [String(each)] : tokensIn(each),
  );
}

describe("the commands of each type, compared with those of redis-server", {
  skip: skipWithoutRedis(),
}, () => {
  const specs = COMMANDS.specs.filter(({ group, internal }) => group in VALUES && !internal);
  let redis: RedisServer;
  let cluster: Cluster;

  before(async () => {
    redis = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    cluster = await Cluster.start({ nodes: 1 });
  });

  after(async () => {
    await redis.stop();
    await cluster.destroy();
  });

  it("are all among the lines", () => {
    const names = new Set(LINES.map((line) => line.split(" ")[0]));
    assert.deepEqual(names, new Set(specs.map(({ name }) => name)));
  });

  for (const [way, commandsOf] of Object.entries(WAYS)) {
    it(`answer alike for a key of each type, and leave the same behind: ${way}`, async (t) => {
      const servers = [
        await RawConnection.open(redis.port),
        await RawConnection.open(cluster.nodes[0].respPort),
      ];
      t.after(() => {
        for (const server of servers) server.close();
      });
      for (const line of LINES) {
        const words = line.split(" ");
        const { group } = COMMANDS.byName(words[0])!;
        const cases: Words[] = [];
        for (const type of Object.keys(VALUES)) {
          cases.push(filling("k", type), filling("other", group), ...commandsOf(words), [
            "EVAL",
            SHOW,
            "2",
            "k",
            "other",
          ]);
        }
        const commands = [["HELLO", "2"], ...cases, ["HELLO", "3"], ...cases];
        const [expected, actual] = await Promise.all(servers.map((server) => repliesTo(server, commands)));
        const isCompared = (_: string, i: number) => commands[i][0] !== "HELLO";
        assert.deepEqual(
          { line, replies: actual.filter(isCompared) },
          { line, replies: expected.filter(isCompared) },
        );
      }
    });
  }

  it("have no option there that both the lines and the random commands leave out", async (t) => {
    const theirs = await RawConnection.open(redis.port);
    t.after(() => theirs.close());
    const random = new Seeded(1);
    const drawn = new Set<string>();
    const lines = LINES.map((line) => line.split(" "));
    for (const command of [...lines, ...listOf(DRAWN, () => randomCommand(random))]) {
      const [name, ...words] = command.map((word) => String(word).toUpperCase());
      for (const word of words) drawn.add(`${name} ${word}`);
    }
    const options: string[] = [];
    for (const { name } of specs) {
      const docs = plainOf(decode(await theirs.call("COMMAND", "DOCS", name)));
      options.push(...tokensIn(docs).map((token) => `${name} ${token}`));
    }
    assert.ok(options.length > 100, `${options.length} options`);
    assert.deepEqual(
      options.filter((option) => !drawn.has(option)),
      [],
    );
  });
});
