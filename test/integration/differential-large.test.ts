/** Commands on collections so large that they are carried out in steps and answered in parts, against a real redis-server. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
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
  LREM @ -10000 x; LINSERT @ BEFORE e11999 new; RPOP @ 9000; LPOP @ 99999; SUNIONSTORE @ {a}s t; SDIFFSTORE @ @ t; SCARD @; DEL @`;
const IN_ANY_ORDER = `
  SMEMBERS t; HKEYS h; HVALS h; HGETALL h; SUNION {a}s t; SINTER {a}s {a}s; SDIFF t none; SRANDMEMBER t 99999
  SINTERSTORE @ {a}s t; SPOP @ 99999`;

const commandsIn = (text: string, target: string): string[][] =>
  text
    .trim()
    .split(/;|\n/)
    .map((line) => line.trim().replaceAll("@", target).split(" "));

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

  for (const [protocol, target] of [
    ["2", "{a}to"],
    ["3", "to"],
  ]) {
    it(`are answered alike in RESP${protocol}, and stored alike at ${target}`, async (t) => {
      const both = await Promise.all(
        [redis.port, cluster.nodes[0].respPort].map(async (port) => await RawConnection.open(port)),
      );
      t.after(() => both.forEach((connection) => connection.close()));
      const ask = async (words: readonly string[]) =>
        await Promise.all(both.map(async (one) => await one.call(...words)));
      await ask(["HELLO", protocol]);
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
