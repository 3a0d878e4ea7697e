/** Scripts, as redis-server answers them and as programs send them. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, describe, it } from "node:test";
import { Redis } from "ioredis";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { systemClock } from "../../src/platform/clock.js";
import { type RespServer, startRespServer } from "../../src/server/resp/server.js";
import { LogRecorder } from "../support/log-recorder.js";
import { MemoryDatabase } from "../support/memory-database.js";
import { RawConnection } from "../support/raw-replies.js";
import { type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";

/** Each with the keys `k` and `{k}2`, and the arguments `v` and `5`. */
const SCRIPTS = String.raw`
return redis.error_reply('My Err')
return redis.error_reply('FAIL')
return {err='X y'}
return redis.acl_check_cmd('set','a','b')
return redis.acl_check_cmd('nosuch')
local a=1 x=2
return a.b.c
error('boom')
error()
error('up', 2)
coroutine.yield(1)
return pcall(coroutine.yield)
return 1, 2
return redis.log(redis.LOG_DEBUG, 'a', 1, {})
return redis.log(redis.LOG_DEBUG)
return redis.log('x', 'a')
return redis.log(4, 'a')
error({err='T able'})
return {1,2,nil,4}
return {3.99,-3.99,true,false,'x'}
return {ok='fine'}
return redis.status_reply('s')
return {1,{2,{3}},{a=1}}
return ARGV[1]..KEYS[1]..#ARGV..#KEYS
return cjson.encode({1,2,{a=1}})..cjson.encode({[1]=1,[3]=3})..cjson.encode({})
return cjson.encode('a/b"\n\1')
return cjson.encode({1e15,0.1,1/3,123456789012345678,1e-7,-2.5e-5,100,1e14,99999999999999})
return cjson.decode('{"a":{"b":[1,2,"\\u00e9\\ud83d\\ude00"]}}').a.b[3]
return cjson.encode(cjson.decode('{"a":null,"b":[true,1.5e3]}').b)
return cjson.decode('[1,')
return redis.sha1hex('')
return bit.tohex(255)..bit.tohex(-1,-4)..bit.band(7,3)..bit.bxor(1,3)..bit.rol(1,31)..bit.arshift(-8,1)
return cmsgpack.unpack(cmsgpack.pack({1,'a',{b=2.5}}))[3].b*2
return redis.sha1hex(cmsgpack.pack({1,2,-1,300,-40000,1e10,0.5,0.1,'abc',true,false,{x=1},-5e9}))
return redis.sha1hex(struct.pack('>I2bBhHlLd',1,2,3,4,5,6,7,1.5))
return {struct.unpack('>I2s',struct.pack('>I2s',258,'abc'))}
return {struct.unpack('Bc0',struct.pack('Bc0',3,'abcd'))}
return struct.size('>I2bl')
return {bit.tobit(2.5),bit.tobit(3.5),bit.tobit(-1.5),bit.tobit(2^32+5),bit.band('7',3)}
local h=2166136261 for c in ('user:1234'):gmatch('.') do h=bit.tobit(bit.bxor(h,c:byte())*16777619) end return h
return {bit.tobit(2^51+1),bit.tobit(2^53-1),bit.tobit(-2^52-3),bit.tobit(1e18),bit.tobit(1700000000123456)}
return bit.band('0a',255)
math.randomseed('f81d4fae-7dec')
return {select('#',pcall(function() end)),select('#',pcall(unpack,{1,2}))}
return {tostring(tonumber('0x')),tostring(tonumber('0X',16)),tonumber('0x',36),tonumber('0x0')}
return {tostring(tonumber('-0x')),tostring(tonumber(' 0x ',16)),tonumber(' 0 '),tonumber(0)}
return {struct.unpack('>I2','\1\2',nil)}
return {struct.unpack('>!4bI4','\1\2\3\4\0\0\0\5\6',3)}
return {struct.size('!c3i6'),struct.size('!4bi3')}
return {struct.unpack('c2c0s','03abcd\0')}
return struct.unpack('c0','abc')
return struct.pack('s',false)
return struct.pack('c0',{})
return struct.pack(nil,1)
return struct.size({})
return struct.unpack(false,'abc')
return struct.unpack('',false)
return {ok='é'}
return {err='ERR é'}
KEYS=nil return 1
return string.format('%d %5.1f %s',2^33,1.25,'x')
return string.format('%5.2f|%d|%s|%q',1.234,5,'x','y')
return string.format('%d %x %s','1700000000000','1099511627776','1700000000000')
return string.format('%08x %u %o %X %d %5.1f %s',bit.bnot(0),-5,-5,'-1',-3,-1.5,-2)
return string.format('%x %u %x',2^63+2^20,2^63+2^20,-0.5)
return {string.sub('abc',2,9999999999),string.sub('abc',2^31),string.sub('abc',-2^40),string.byte('abc',2,2^53)}
return {tostring(string.find('abc','c',2^32)),tostring(string.match('abc','c',2^32))}
local text=string.format('%d',nil) return text
local key=next(nil) return key
return {tonumber('ffffffffff',16),tonumber(' 0xFF ',16),tonumber('zzzzzzzz',36),tonumber('12',10),tostring(tonumber('9',8))}
return {math.random(ARGV[2])<=5,math.random(ARGV[2],'10')>=5,math.random(1.9)}
return {string.find('a.b','.',1,true),string.match('k:12','(%a):(%d+)'),string.gsub('abc','%w',string.upper)}
return string.find('a','[a')
return string.gsub()
return tostring(1e17)..' '..tostring(0.1)..' '..tonumber('0x10')
return redis.call('incr')
return redis.call('hset','k','f','v','g')
return redis.pcall('mset','k','v','l')
return redis.pcall('ping','a','b')
return redis.pcall('xinfo','stream')
return redis.pcall('xinfo','nosuch','k')
return redis.pcall('xgroup','create','k','g','$','nosuch')
return redis.sha1hex()
return redis.setresp()
return redis.setresp(4)
return unpack({1},1,1e6)
return redis.call('nosuch','k')
return redis.pcall('nosuch','k')
return redis.call('set','a',{})
return redis.call()
return redis.call('subscribe','x')
local ok,e=pcall(redis.call,'nosuch'); return {tostring(ok),e}
return redis.call('set',KEYS[1],100000000*5)
return redis.call('set',KEYS[1],0x100000000*5)
return 0x100000000*5
return redis.call('get',KEYS[1])
return redis.call('set',KEYS[1],0.5)
return {redis.call('get',KEYS[1]),redis.call('get',KEYS[2])}
return redis.call('lpush',KEYS[1],'x')
return redis.pcall('lpush',KEYS[1],'x')
redis.call('del',KEYS[1]) return {redis.call('rpush',KEYS[1],1,2,3),redis.call('lrange',KEYS[1],0,-1)}
redis.call('hset',KEYS[2],'f','v') return redis.call('hgetall',KEYS[2])
redis.setresp(3) return redis.call('hgetall',KEYS[2]).map.f
redis.call('del',KEYS[2]) redis.call('zadd',KEYS[2],1.5,'m') return {redis.call('zscore',KEYS[2],'m'),redis.call('zrange',KEYS[2],0,-1,'withscores')}
redis.setresp(3) return redis.call('zscore',KEYS[2],'m').double*2
redis.call('set',KEYS[1],'before') error('after')
return redis.call('get',KEYS[1])
for
`
  .trim()
  .split("\n");

describe("scripts", () => {
  const clock = systemClock();
  const database = new MemoryDatabase({ clock, partitions: 3 });
  let server: RespServer;

  before(async () => {
    const limits = { valueBytesMax: DEFAULT_VALUE_BYTES_MAX };
    server = await startRespServer({
      ...{ host: "127.0.0.1", port: 0, database, clock, limits },
      logger: new LogRecorder(),
    });
  });

  after(() => server.stop());

  it("answer as on redis-server", { skip: skipWithoutRedis() }, async (t) => {
    const redis: RedisServer = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    t.after(() => redis.stop());
    for (const protocol of ["2", "3"]) {
      const connections = [await RawConnection.open(redis.port), await RawConnection.open(server.port)];
      for (const connection of connections) {
        await connection.call("HELLO", protocol);
        await connection.call("FLUSHALL");
      }
      for (const script of SCRIPTS) {
        const [expected, actual] = await Promise.all(
          connections.map(async (connection) =>
            (await connection.call("EVAL", script, "2", "k", "{k}2", "v", "5")).toString(),
          ),
        );
        assert.equal(actual, expected, `RESP${protocol}: ${script}`);
      }
      for (const connection of connections) connection.close();
    }
  });

  it("call commands that block, which do not wait there, as in Redis 7.2", async (t) => {
    const client = new Redis(server.port, "127.0.0.1");
    t.after(() => client.disconnect());
    const call = (line: string) => client.eval("return redis.call(unpack(ARGV))", 0, ...line.split(" "));
    const taken = new Map<string, unknown>([
      ["BLPOP jobs 0", ["jobs", "a"]],
      ["BRPOP none jobs 0", ["jobs", "d"]],
      ["BLMOVE jobs done LEFT LEFT 0", "b"],
      ["BRPOPLPUSH jobs done 0", "c"],
      ["BZPOPMIN due 0", ["due", "x", "1"]],
      ["BZPOPMAX due 0", ["due", "y", "2"]],
    ]);
    await client.rpush("jobs", "a", "b", "c", "d");
    await client.zadd("due", 1, "x", 2, "y");
    for (const [line, reply] of taken) assert.deepEqual(await call(line), reply, line);
    for (const line of taken.keys()) assert.equal(await call(line), null, line);
    assert.deepEqual(await client.lrange("done", 0, -1), ["c", "b"]);
  });

  it("take a first line with flags, and empty keys, as on redis-server", {
    skip: skipWithoutRedis(),
  }, async (t) => {
    const redis: RedisServer = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    t.after(() => redis.stop());
    const connections = [await RawConnection.open(redis.port), await RawConnection.open(server.port)];
    const write = "return redis.call('set', 'flagged', 1)";
    for (const command of [
      ["EVAL", `#!lua\n${write}`, "0"],
      ["EVAL", "#!lua flags=allow-oom,no-cluster\nerror('in line 2')", "0"],
      ["EVAL", `#!lua flags=no-writes\n${write}`, "0"],
      ["EVAL_RO", "#!lua flags=no-writes\nreturn 1", "0"],
      ["EVAL_RO", "#!lua\nreturn 1", "0"],
      ["SCRIPT", "LOAD", "#!lua flags=\nreturn 1"],
      ...["#!lua", "#!js\n", "#!lua flags=some\n", "#!lua name=x\n"].map((source) => ["EVAL", source, "0"]),
      ["EVAL", "return {KEYS, ARGV}", "4", "", "a", "", "b", "", "c"],
    ]) {
      const [expected, actual] = await Promise.all(
        connections.map(async (one) => String(await one.call(...command))),
      );
      assert.equal(actual, expected, command.join(" "));
    }
    for (const connection of connections) connection.close();
  });

  it("draw another member each time", async () => {
    const redis = new Redis(server.port);
    await redis.sadd("lots", ...Array.from({ length: 100 }, (_, i) => i));
    const drawing = "local t = {} for i = 1, 20 do t[i] = redis.call('SRANDMEMBER', KEYS[1]) end return t";
    const drawn = (await redis.eval(drawing, 1, "lots")) as string[];
    await redis.quit();
    assert.ok(new Set(drawn).size > 8, drawn.join(" "));
  });

  it("of ioredis are sent by their names, take undeclared keys, and stand inside MULTI", async () => {
    const redis = new Redis(server.port);
    redis.defineCommand("move", {
      numberOfKeys: 1,
      lua: "local v = redis.call('GET', KEYS[1]) redis.call('SET', 'moved:' .. v, ARGV[1]) return redis.call('DEL', KEYS[1])",
    });
    await redis.mset("one", "a", "two", "b");
    const client = redis as unknown as { move(key: string, value: string): Promise<number> };
    assert.equal(await client.move("one", "x"), 1);
    assert.equal(await client.move("two", "y"), 1);
    assert.deepEqual(await redis.mget("moved:a", "moved:b", "one"), ["x", "y", null]);
    const replies = await redis
      .multi()
      .set("n", 1)
      .eval("return redis.call('INCR', KEYS[1])", 1, "n")
      .get("n")
      .exec();
    assert.deepEqual(replies, [
      [null, "OK"],
      [null, 2],
      [null, "2"],
    ]);
    await assert.rejects(redis.eval_ro("return redis.call('SET', 'a', 1)", 0), /read-only scripts/);
    await redis.quit();
  });

  it("that are stopped have written nothing", async () => {
    const redis = new Redis(server.port);
    const endless = "redis.call('SET', 'half', 1) coroutine.wrap(function() while true do end end)()";
    await assert.rejects(redis.eval(endless, 0), /ran for longer/);
    assert.equal(await redis.exists("half"), 0);
    await redis.quit();
  });

  it("are loaded and run in one transaction", async () => {
    const redis = new Redis(server.port);
    const source = "return 'loaded in MULTI'";
    const name = createHash("sha1").update(source).digest("hex");
    const commands = redis.multi().script("EXISTS", name).script("LOAD", source).evalsha(name, 0);
    const replies = (await commands.exec())?.map(([error, reply]) => error ?? reply);
    assert.deepEqual(replies, [[0], name, "loaded in MULTI"]);
    await redis.quit();
  });

  it("publish what they say when it is done, and are told how many listen", async () => {
    const [subscriber, redis] = [new Redis(server.port), new Redis(server.port)];
    const heard = new Promise((resolve) => {
      subscriber.on("message", (channel, message) => resolve([channel, message]));
    });
    await subscriber.subscribe("news");
    await subscriber.psubscribe("n*");
    const publish = "return {redis.call('PUBLISH', 'news', ARGV[1]), redis.call('PUBLISH', 'other', 1)}";
    assert.deepEqual(await redis.eval(publish, 0, "hello"), [2, 0]);
    assert.deepEqual(await heard, ["news", "hello"]);
    await Promise.all([subscriber.quit(), redis.quit()]);
  });
});
