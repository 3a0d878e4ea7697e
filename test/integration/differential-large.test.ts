/** Commands on collections so large that they are carried out in steps and answered in parts, against a real redis-server. */
import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { listOf } from "../../src/core/lists.js";
import { Cluster } from "../support/cluster.js";
import { RawConnection } from "../support/raw-replies.js";
import { skipWithoutRedis, startRedis } from "../support/redis-server.js";

const SIZE = 12_000;
const items = (make: (i: number) => (string | number)[]): string[] => listOf(SIZE, make).flat().map(String);

const FILLING = [
  ["ZADD", "{a}z", ...items((i) => [((i * 7_919) % 1_009) / 4 - 100, `m${i}`])],
  ["ZADD", "{a}y", ...items((i) => [i % 3, `m${i + 2_000}`])],
  ["ZADD", "{a}lex", ...items((i) => [0, `m${i}`])],
  ["SADD", "{a}s", ...items((i) => [`m${i + 1_000}`])],
  ["SADD", "t", ...items((i) => [`m${i + 3_000}`])],
  ["HSET", "h", ...items((i) => [`f${i}`, `v${i}`])],
  ["RPUSH", "{a}l", ...items((i) => [i % 7, `e${i}`, "x"])],
];

/** `@` is a key of the same partition, and then one of another. */
const IN_ORDER = `
  ZRANGE {a}z 0 -1; ZRANGE {a}z 0 -1 REV WITHSCORES; ZRANGEBYSCORE {a}z -90 +inf WITHSCORES LIMIT 3 9000; ZRANGEBYLEX {a}lex [m1 +
  ZUNION 3 {a}z {a}y {a}s WEIGHTS 2 -1 0.5 WITHSCORES; ZINTER 2 {a}z t AGGREGATE MIN WITHSCORES; ZDIFF 2 {a}z none
  ZINTERCARD 2 {a}z {a}y; ZINTERCARD 2 {a}z {a}y LIMIT 9000; SINTERCARD 2 {a}s t; LRANGE {a}l 5 -5
  ZUNIONSTORE @ 2 {a}z {a}y; ZRANGE @ 0 -1 WITHSCORES; ZINTERSTORE @ 2 @ {a}s AGGREGATE MAX; ZRANGE @ 0 -1 WITHSCORES
  ZRANGESTORE @ {a}z 100 11000 REV; ZRANK @ m77; ZREMRANGEBYSCORE @ -inf -60; ZPOPMAX @ 5000; ZPOPMIN @ 20000; EXISTS @
  COPY {a}z @; ZREMRANGEBYRANK @ 10 -11; ZRANGE @ 0 -1; ZCARD {a}z; COPY {a}l {a}moved REPLACE; RENAME {a}moved @
  LREM @ -10000 x; LINSERT @ BEFORE e11999 new; RPOP @ 9000; LMPOP 2 none @ LEFT COUNT 8500; LPOP @ 99999
  SUNIONSTORE @ {a}s t; SDIFFSTORE @ @ t; SCARD @; DEL @`;
const IN_ANY_ORDER = `
  SMEMBERS t; HKEYS h; HVALS h; HGETALL h; SUNION {a}s t; SINTER {a}s {a}s; SDIFF t none; SRANDMEMBER t 99999
  SINTERSTORE @ {a}s t; SPOP @ 99999; HRANDFIELD h 99999; ZRANDMEMBER {a}z 99999`;

/** `#` stands for the ids of all entries but the first few. */
const OF_STREAMS = `
  XRANGE {a}x - +; XREVRANGE {a}x + - COUNT 2000; XREAD COUNT 2500 STREAMS {a}x none @ 0 0 2990
  XGROUP CREATE {a}x g 0; XGROUP CREATE @ g 0; XREADGROUP GROUP g c COUNT 2000 STREAMS {a}x @ > >; XDEL @ 5 6 7
  XREADGROUP GROUP g c STREAMS @ @ > >; XREADGROUP GROUP g c STREAMS @ 0; XPENDING @ g; XCLAIM @ g d 0 #; XCLAIM @ g e 0 # JUSTID
  XAUTOCLAIM @ g d 0 0 COUNT 2000; XAUTOCLAIM @ g c 0 1500 COUNT 9999 JUSTID; XPENDING @ g; XACK {a}x g #; XPENDING {a}x g
  XPENDING @ g - + 9999; XPENDING @ g 1000 + 1500 c; XPENDING @ g IDLE 3600000 - + 5
  XGROUP DELCONSUMER @ g c; XPENDING @ g; XDEL @ #; XRANGE @ - +; XGROUP DESTROY {a}x g; DEL @
  ZRANGESTORE @ {a}z 0 -1; ZMPOP 2 none @ MAX COUNT 9000; BZMPOP 0 1 @ MIN COUNT 9000`;
const IDS = listOf(3_000, (i) => `${i + 1}-0`);

const commandsIn = (text: string, target: string): string[][] =>
  text
    .trim()
    .split(/;|\n/)
    .map((line) => line.trim().replaceAll("@", target).split(" "));

/** `XPENDING` alone has two integers in a row: a time, and a count. */
const withoutIdle = (reply: Buffer): string => reply.toString("latin1").replaceAll(/:\d+\r\n(?=:)/g, "");

/** Its head, and its items sorted; those of `HGETALL` two by two. */
function sorted(reply: Buffer, [name]: readonly string[]): string[] {
  const [head, ...lines] = reply.toString().split("\r\n");
  const width = name === "HGETALL" ? 4 : 2;
  return [
    head,
    ...listOf((lines.length - 1) / width, (i) => lines.slice(i * width, (i + 1) * width).join()).sort(),
  ];
}

describe("large collections, compared with redis-server", { skip: skipWithoutRedis() }, () => {
  let cluster: Cluster;
  let redis: Awaited<ReturnType<typeof startRedis>>;

  before(async () => {
    [cluster, redis] = await Promise.all([Cluster.start({}), startRedis(DEFAULT_VALUE_BYTES_MAX)]);
    for (const port of [redis.port, cluster.nodes[0].respPort]) {
      const connection = await RawConnection.open(port);
      for (const words of FILLING) assert.match(String(await connection.call(...words)), /^:/);
      connection.close();
    }
  });
  after(async () => await Promise.all([cluster.destroy(), redis.stop()]));

  /** Gives the reply of redis-server first. */
  async function askingBoth(t: TestContext, protocol: string) {
    const both = await Promise.all(
      [redis.port, cluster.nodes[0].respPort].map(async (port) => await RawConnection.open(port)),
    );
    t.after(() => both.forEach((connection) => connection.close()));
    const ask = async (words: readonly string[]) =>
      await Promise.all(both.map(async (one) => await one.call(...words)));
    await ask(["HELLO", protocol]);
    return ask;
  }

  for (const [protocol, target] of [
    ["2", "{a}to"],
    ["3", "to"],
  ]) {
    it(`streams too, in RESP${protocol}, with a second one at ${target}`, async (t) => {
      const ask = await askingBoth(t, protocol);
      await ask(["DEL", "{a}x", target]);
      const adding = ["{a}x", target].flatMap((key) => IDS.map((id) => ["XADD", key, id, "n", id, "f", "v"]));
      await Promise.all(adding.map(ask));
      for (const line of commandsIn(OF_STREAMS, target)) {
        const [theirs, own] = await ask(line.flatMap((word) => (word === "#" ? IDS.slice(10) : word)));
        assert.ok(
          withoutIdle(own) === withoutIdle(theirs),
          `${line.join(" ")}: ${own.toString("latin1", 0, 200)}`,
        );
      }
      const lists = [["LRANGE", "{a}l", "0", "-1"], ["XLEN", "{a}x"], ["XRANGE", "{a}x", "-", "+"], ["PING"]];
      for (const words of [["MULTI"], ...lists]) await ask(words);
      const [theirs, own] = await ask(["EXEC"]);
      assert.ok(own.equals(theirs), "long lists among the replies of EXEC");
    });

    it(`are answered alike in RESP${protocol}, and stored alike at ${target}`, async (t) => {
      const ask = await askingBoth(t, protocol);
      for (const words of commandsIn(IN_ORDER, target)) {
        const [theirs, own] = await ask(words);
        assert.ok(own.equals(theirs), `${words.join(" ")}: ${own.toString("latin1", 0, 200)}`);
      }
      for (const words of commandsIn(IN_ANY_ORDER, target)) {
        const [theirs, own] = await ask(words);
        assert.deepEqual(sorted(own, words), sorted(theirs, words), words.join(" "));
      }
      const script =
        "redis.setresp(3) return {#redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES'), redis.call('HGETALL', 'h').map.f7}";
      const [theirs, own] = await ask(["EVAL", script, "1", "{a}z"]);
      assert.equal(String(own), String(theirs));
    });
  }
});
