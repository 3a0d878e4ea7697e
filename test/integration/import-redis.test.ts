/** `minikey import redis://…`, from a real redis-server. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { openChannel } from "../../src/client/connect.js";
import { requestOf } from "../../src/client/request.js";
import { toPlain } from "../../src/client/values.js";
import type { Argument } from "../../src/client/wire.js";
import { startMemoryServer } from "../support/memory-server.js";
import { skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { type Ended, runMinikey } from "../support/run-minikey.js";

const skip = skipWithoutRedis();
const VALUE_BYTES_MAX = 16 * 1024 * 1024;
const KEYS = 3_000;
const EXPIRY_MS = 4_000_000_000_000;
const PASSWORD = "p@ss";

async function startBoth(t: { readonly after: (run: () => unknown) => void }, ...extraArgs: string[]) {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  const redis = await startRedis(VALUE_BYTES_MAX, extraArgs);
  t.after(() => redis.stop());
  return { server, redis };
}

function countsOf({ out }: Ended): number[] {
  const { created, replaced, unchanged, deleted, failed } = JSON.parse(out);
  return [created, replaced, unchanged, deleted, failed];
}

test("a Redis is copied with its expiry times; again, only what differs", { skip }, async (t) => {
  const { server, redis } = await startBoth(t, "--requirepass", PASSWORD);
  const address = `127.0.0.1:${redis.port}`;
  const channel = openChannel(address, { password: PASSWORD, session: false });
  t.after(() => channel.close());
  const call = (...args: Argument[]) => requestOf(channel, args);
  const run = (...args: string[]): Promise<Ended> =>
    runMinikey(["import", ...args, "--json", "--connect", server.address], "", "pipe", {
      MINIKEY_SOURCE_PASSWORD: PASSWORD,
    });
  const url = `redis://${address}`;
  await Promise.all(Array.from({ length: KEYS }, (_, i) => call("SET", `k${i}`, `value ${i}`)));
  await call("SET", Buffer.from([0xff]), Buffer.from([0, 0x80]), "PXAT", EXPIRY_MS);
  await call("SET", "k".repeat(1_025), "long key");
  await call("SET", "large", Buffer.alloc(9 * 1024 * 1024));

  const first = await run(url);
  assert.deepEqual([first.status, countsOf(first)], [1, [KEYS + 1, 0, 0, 0, 2]]);
  assert.match(first.err, /^"k{100}"…: the key is 1025 bytes; 1024 are the most$/m);
  assert.match(first.err, /^"large": value of 9437184 bytes is larger than the limit/m);

  await call("DEL", "k".repeat(1_025), "large", "k1");
  await call("SET", "k2", "other");
  await call("PEXPIREAT", "k3", EXPIRY_MS);
  // What was a string is none any more.
  await call("DEL", "k4");
  await call("XADD", "k4", "*", "f", "x");
  const target = openChannel(server.address);
  t.after(() => target.close());
  await requestOf(target, ["SET", "own", "stays without --delete"]);
  const second = await run(url);
  assert.deepEqual([second.status, countsOf(second)], [0, [0, 3, KEYS + 1 - 4, 0, 0]]);
  await call("DEL", "k4");
  const third = await run(url, "--delete");
  assert.deepEqual([third.status, third.err, countsOf(third)], [0, "", [0, 0, KEYS - 1, 3, 0]]);
  const ask = (...args: Argument[]) => requestOf(target, args);
  assert.deepEqual(
    [await ask("DBSIZE"), await ask("GET", "k2"), await ask("PEXPIRETIME", "k3"), await ask("GET", "k5")],
    [KEYS - 1, Buffer.from("other"), EXPIRY_MS, Buffer.from("value 5")],
  );
  assert.deepEqual(await ask("GET", Buffer.from([0xff])), Buffer.from([0, 0x80]));

  // Database 3 goes to keyspace 3, and one without keys empties nothing.
  const empty = await run(`${url}/2`, "--delete", "--keyspace", "default");
  assert.equal(empty.status, 1);
  assert.match(empty.err, /has no keys there, so none were removed here/);
  assert.equal(await ask("DBSIZE"), KEYS - 1);
  const other = openChannel(address, { password: PASSWORD, session: false, keyspace: 3 });
  t.after(() => other.close());
  await requestOf(other, ["SET", "k", "of database 3"]);
  assert.deepEqual(countsOf(await run(`${url}/3`)), [1, 0, 0, 0, 0]);
  const keyspace3 = openChannel(server.address, { keyspace: 3 });
  t.after(() => keyspace3.close());
  assert.deepEqual(await requestOf(keyspace3, ["GET", "k"]), Buffer.from("of database 3"));
  const wrong = await runMinikey(["import", `redis://:guess@${address}`, "--connect", server.address]);
  assert.equal(wrong.status, 1);
  assert.match(wrong.err, /refuses the login as "default": wrong name or password/);
  assert.match(
    (await runMinikey(["import", url, "--connect", server.address])).err,
    /asks for a password: put it into/,
  );
});

test("hashes, lists, sets and sorted sets come over, from the server and from its file", {
  skip,
}, async (t) => {
  const { server, redis } = await startBoth(t);
  const loaded = await startMemoryServer();
  t.after(() => loaded.stop());
  const address = `127.0.0.1:${redis.port}`;
  const channel = openChannel(address, { session: false });
  t.after(() => channel.close());
  const call = (...args: Argument[]) => requestOf(channel, args);
  const many = Array.from({ length: 5_000 }, (_, i) => `item ${i}`);
  // Small ones are texts of their own kind in Redis, and large ones not.
  await call("HSET", "hash", "number", -5_000_000_000, "short", -300, "é", "", "long", "x".repeat(60));
  await call("HSET", "hash:large", ...many.flatMap((item) => [item, `of ${item}`]));
  await call("PEXPIREAT", "hash:large", EXPIRY_MS);
  await call("RPUSH", "list", "b", "a", Buffer.from([0xff]), 70_000, "y".repeat(5_000), 127, 4_000);
  await call("RPUSH", "list:large", ...many, "z".repeat(20_000));
  await call("SADD", "set", -1, 2, 70_000);
  await call("SADD", "set:large", ...many);
  await call("ZADD", "scores", 0.1, "a", "-inf", "b", 3, "c", 1e300, "d");
  await call("ZADD", "scores:large", ...many.flatMap((item, i) => [i / 7, item]));

  const run = async (): Promise<number[]> =>
    countsOf(await runMinikey(["import", `redis://${address}`, "--json", "--connect", server.address]));
  assert.deepEqual(await run(), [8, 0, 0, 0, 0]);
  assert.deepEqual(await run(), [0, 0, 8, 0, 0]);
  await call("LSET", "list:large", 2_000, "changed");
  await call("HDEL", "hash:large", "item 7");
  assert.deepEqual(await run(), [0, 2, 6, 0, 0]);

  const target = openChannel(server.address);
  t.after(() => target.close());
  const reads: readonly (readonly Argument[])[] = [
    ["HMGET", "hash", "number", "short", "é", "long"],
    ["HGETALL", "hash"],
    ["HLEN", "hash:large"],
    ["HGET", "hash:large", "item 4999"],
    ["PEXPIRETIME", "hash:large"],
    ["LRANGE", "list", 0, -1],
    ["LRANGE", "list:large", 0, -1],
    ["ZRANGE", "scores", 0, -1, "WITHSCORES"],
    ["ZRANGE", "scores:large", 0, -1, "WITHSCORES"],
    ["SMISMEMBER", "set", -1, 2, 3, 70_000],
    ["SCARD", "set:large"],
  ];
  for (const read of reads)
    assert.deepEqual(await requestOf(target, read), await call(...read), read.join(" "));

  await call("SAVE");
  const configuration = toPlain(await call("CONFIG", "GET", "dir")) as ReadonlyMap<string, string>;
  const file = await runMinikey([
    "load",
    join(configuration.get("dir") ?? "", "dump.rdb"),
    "--connect",
    loaded.address,
  ]);
  assert.match(file.out, /^loaded 8 records \(0 replaced, 0 failed\)/);
  // The order in which a small hash or set tells its items may differ.
  const linesOf = async (from: string): Promise<string[]> =>
    (await runMinikey(["export", "-", "--connect", from])).out
      .split("\n")
      .map((line) => line.split("").toSorted().join(""));
  assert.deepEqual(await linesOf(loaded.address), await linesOf(server.address));
});

test("a stream whose delivery count has overflowed fails alone", { skip }, async (t) => {
  const { server, redis } = await startBoth(t);
  const address = `127.0.0.1:${redis.port}`;
  const channel = openChannel(address, { session: false });
  t.after(() => channel.close());
  const call = (...args: Argument[]) => requestOf(channel, args);
  await call("SET", "text", "1");
  await call("XADD", "odd", "5-5", "a", "b");
  await call("XGROUP", "CREATE", "odd", "g", 0);
  await call("XCLAIM", "odd", "g", "c", 0, "5-5", "FORCE", "RETRYCOUNT", "9223372036854775807", "JUSTID");
  await call("XCLAIM", "odd", "g", "c", 0, "5-5");
  const ended = await runMinikey(["import", `redis://${address}`, "--json", "--connect", server.address]);
  assert.equal(ended.err, '"odd": the delivery count of its entry 5-5 has overflowed\n');
  assert.deepEqual([ended.status, countsOf(ended)], [1, [1, 0, 0, 0, 1]]);
});

test("a key that expires later than any can here fails alone, and is told why", { skip }, async (t) => {
  const { server, redis } = await startBoth(t);
  const address = `127.0.0.1:${redis.port}`;
  const channel = openChannel(address, { session: false });
  t.after(() => channel.close());
  const call = (...args: Argument[]) => requestOf(channel, args);
  await call("SET", "latest", "v", "PXAT", Number.MAX_SAFE_INTEGER);
  await call("SET", "text", "v", "PXAT", "9223372036854775807");
  await call("SADD", "set", "m");
  await call("PEXPIRE", "set", Number.MAX_SAFE_INTEGER);
  const ended = await runMinikey(["import", `redis://${address}`, "--json", "--connect", server.address]);
  const reason =
    "it expires after the year 287396, which no key can here: give it an earlier expiry, or none";
  assert.deepEqual(ended.err.trimEnd().split("\n").sort(), [`"set": ${reason}`, `"text": ${reason}`]);
  assert.deepEqual([ended.status, countsOf(ended)], [1, [1, 0, 0, 0, 2]]);
});
