/** The settings of `cjson`, `cmsgpack` in steps, and tables that stand for RESP3's types, beside redis-server. */
import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { systemClock } from "../../src/platform/clock.js";
import { type RespServer, startRespServer } from "../../src/server/resp/server.js";
import { LogRecorder } from "../support/log-recorder.js";
import { MemoryDatabase } from "../support/memory-database.js";
import { RawConnection } from "../support/raw-replies.js";
import { skipWithoutRedis, startRedis } from "../support/redis-server.js";

const lines = (text: string): string[] => text.trim().split("\n");

/** Redis keeps the settings of `cjson` for later scripts, so each of these has an instance of its own: `c`. */
const CJSON = lines(String.raw`
return {c.encode_sparse_array()}
return {c.encode_sparse_array(true,3,4)}
c.encode_sparse_array('on') return {c.encode_sparse_array(nil,nil,7)}
return c.encode_sparse_array(1,2,3,4)
return c.encode_sparse_array(true,-1)
return c.encode_sparse_array(true,1,'x')
pcall(c.encode_sparse_array,true,5,'x') return {c.encode_sparse_array()}
return c.encode_sparse_array(1)
return c.encode_sparse_array({})
return c.encode({[11]=1})
c.encode_sparse_array(true) return c.encode({{[11]=1},{[10]=1}})
c.encode_sparse_array(false,0) return c.encode({[30]=1})
c.encode_sparse_array(true,1,0) return c.encode({{1,2},{[2]=1}})
return c.encode({[1e12]=1})
return {c.encode_number_precision(),c.encode_max_depth(),c.decode_max_depth()}
return {c.encode_invalid_numbers(),c.decode_invalid_numbers(),c.encode_keep_buffer()}
return {c.encode_keep_buffer('off'),c.encode_keep_buffer(),c.encode_keep_buffer(true)}
return {c.encode_number_precision(2.7),c.encode_number_precision('3'),c.encode_number_precision(nil)}
return c.encode_number_precision(15)
return c.encode_number_precision(0/0)
return c.encode_number_precision(true)
return c.encode_number_precision(1,2)
c.encode_number_precision(1) return c.encode({2.5,3.5,-0.25,15,25,9.5,0.15,0.45,-0.0,{[1.25]=1}})
local t={} for p=1,14 do c.encode_number_precision(p) for e=-30,50 do t[#t+1]=c.encode({2^e,-5*2^e,10^e/3,10^e}) end end return table.concat(t)
return c.encode({100000000000005,100000000000015,5e-324,1.7976931348623157e308})
return c.encode_max_depth(0)
return c.decode_max_depth(2^31)
return {c.encode_max_depth(2^31-1),c.decode_max_depth(5000)}
c.encode_max_depth(2) return c.encode({{1}})
c.encode_max_depth(1) return c.encode({{1}})
c.decode_max_depth(2) return c.decode('[[1]]')
c.decode_max_depth(1) return c.decode(' [ {"a":1}]')
return c.decode(('['):rep(1001))
return {c.encode_invalid_numbers('null'),c.encode_invalid_numbers('on'),c.encode_invalid_numbers(false)}
return c.decode_invalid_numbers('null')
return {pcall(c.decode_invalid_numbers,'null')}
return c.encode(0/0)
return c.encode({[1/0]=1})
c.encode_invalid_numbers(true) return c.encode({1/0,-1/0,tonumber('nan'),{[1/0]=1}})
c.encode_invalid_numbers('null') return c.encode({1/0,0/0,{[-1/0]=1}})
c.encode_number_precision(2) return {c.encode(1/3),cjson.encode(1/3),c.new().encode(1/3)}
local t={} for name,v in pairs(c) do t[#t+1]=name..type(v)..type(cjson[name]) end table.sort(t) return t
return c.decode('["a\tb","c\nd\1"]')
return pcall(c.decode,'"a\0b"') and 1 or 0
return c.decode('[1,2]\0 and more')
return c.decode('[\0001]')
return c.decode('[1,\v2]')
return c.decode('[1]\f')
return c.encode(c.decode('[0,7,10,007,123456789012345,12345678901234567890,{"a":12},1e2,3 ,-4,2.50]'))
c.decode_invalid_numbers(false) return pcall(c.decode,'[007]') and 1 or 0
local t={} for i=0,255 do t[#t+1]=string.char(i) end return redis.sha1hex(c.encode({[table.concat(t,'x')]=t}))
local t={} for p=1,14 do c.encode_number_precision(p) for e=-6,15 do t[#t+1]=c.encode({1.5*10^e,0.1+10^e,-1.2345*10^e}) end end return table.concat(t)
c.own=1 return {c.own,c.null==cjson.null,c._NAME,c._VERSION}
`).map((script) => `local c=cjson.new() ${script}`);

const NUMBERS =
  "inf -inf +inf -Infinity infx NaN nan(1) +1 +.5 0x10 -0x1f 0x1.8p2 0x 01 -01 1. .5 -.5 - + 1e 0 -0.5e1";

const DECODED_NUMBERS = NUMBERS.split(" ").flatMap((text) =>
  [true, false].map(
    (isOn) => `local c=cjson.new() c.decode_invalid_numbers(${isOn}) return tostring(c.decode('${text}'))`,
  ),
);

const CMSGPACK = lines(String.raw`
return {cmsgpack.unpack_one(cmsgpack.pack({1,'a'},2,3))}
return {cmsgpack.unpack_one('abc',2)}
return {cmsgpack.unpack_one('abc',3)}
return cmsgpack.unpack_one('abc',4)
return cmsgpack.unpack_one('abc',-1)
return {cmsgpack.unpack_one('')}
return {cmsgpack.unpack_one(12)}
return cmsgpack.unpack_one()
return cmsgpack.unpack_one({})
return cmsgpack.unpack_one('a','b')
return cmsgpack.unpack_one('\205')
return {cmsgpack.unpack_one('a\205')}
return cmsgpack.unpack_limit('abc')
return {cmsgpack.unpack_limit('abc',0)}
return {cmsgpack.unpack_limit('abc',0,1)}
return {cmsgpack.unpack_limit('abc',2)}
return {cmsgpack.unpack_limit('abc','5',1.5)}
return cmsgpack.unpack_limit('abc',-1,1)
return cmsgpack.unpack()
local t={} for e=0,64 do t[#t+1]=redis.sha1hex(cmsgpack.pack(2^e,-2^e,2^e-1,-2^e-1,2^e*1.1,-2^e*1.1)) end return t
local s,at,t=cmsgpack.pack(0.5,-300,('x'):rep(1e5),0.1),0,{} while at~=-1 do at,t[#t+1]=cmsgpack.unpack_one(s,at) end return cjson.encode(t)
`);

const TYPED_TABLES = lines(`
return {verbatim_string={format='txt',string='hé'}}
return {{verbatim_string={format='txt',string=''}},2}
return {{verbatim_string={string='hi'},1},{verbatim_string={format='txt',string=1},2},3}
return {big_number=12}
return {{double=1.5},{double=-1/0},{double='1'}}
return {map={a={set={b=1}}}}
return {map={a=1},big_number='3',double=2}
return {map={a=1},verbatim_string={format='txt',string='hi'}}
`);

/** A reply has no form for these in RESP3. */
const BULK_STRINGS = lines(String.raw`
return {big_number='12'}
return {big_number='1\r\n2\255'}
return {big_number='3',verbatim_string={format='txt',string='hi'},map={}}
return {verbatim_string={format='mkd',string='hi'}}
return {verbatim_string={format='txt',string='h\255i'}}
`);

const CONNECTION_COMMANDS = lines(`
return redis.call('client','setname','a')
return redis.pcall('client','id')
return redis.call('client')
return redis.call('time','x')
return redis.call('echo')
`);

const ARGUMENTS = lines(String.raw`
return {string.gsub('aaa','a','b',1e10)}
return {string.gsub('aaa','a','b',2^31)}
return {string.gsub('aaa','a','b',2^32+2)}
return {string.gsub('aaa','a','b',math.huge)}
return cjson.decode(redis.call('get','none'))
return cjson.decode(12)
for k in pairs(nil) do end
for k in pairs('text') do end
return (rawget())
return {loadstring('return +')}
return {loadstring('return +','name')}
return loadstring('return ...')(7)
return {struct.unpack('s','abc')}
return {struct.unpack('ss','a\0bc\0')}
return {struct.unpack('s','a\0',3)}
return {struct.unpack('>I2','abc',3)}
return {struct.unpack('c2',1234,2)}
local s,at,sum,n=('abcd'):rep(200),1,0 while at<=#s do n,at=struct.unpack('<I4',s,at) sum=sum+n end return sum
`);

describe("scripts beside redis-server", { skip: skipWithoutRedis() }, () => {
  const clock = systemClock();
  let server: RespServer;

  before(async () => {
    server = await startRespServer({
      ...{ host: "127.0.0.1", port: 0, clock, limits: { valueBytesMax: DEFAULT_VALUE_BYTES_MAX } },
      database: new MemoryDatabase({ clock, partitions: 3 }),
      logger: new LogRecorder(),
    });
  });

  after(() => server.stop());

  async function connect(t: TestContext, port: number, protocol: string) {
    const connection = await RawConnection.open(port);
    t.after(() => connection.close());
    await connection.call("HELLO", protocol);
    return async (script: string) => (await connection.call("EVAL", script, "0")).toString("latin1");
  }

  /** `redisProtocol`: the one in which Redis is asked, whichever MinikeyDB is asked in. */
  async function compare(t: TestContext, scripts: readonly string[], redisProtocol?: string): Promise<void> {
    const redis = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    t.after(() => redis.stop());
    for (const protocol of ["2", "3"]) {
      const theirs = await connect(t, redis.port, redisProtocol ?? protocol);
      const ours = await connect(t, server.port, protocol);
      for (const script of scripts) {
        assert.equal(await ours(script), await theirs(script), `RESP${protocol}: ${script}`);
      }
    }
  }

  it("have the settings of cjson", (t) => compare(t, CJSON));

  it("decode numbers that JSON does not have, unless told not to", (t) => compare(t, DECODED_NUMBERS));

  it("unpack MessagePack in steps", (t) => compare(t, CMSGPACK));

  it("take and refuse the arguments of Lua's functions alike", (t) => compare(t, ARGUMENTS));

  it("return RESP3's types", (t) => compare(t, TYPED_TABLES));

  it("return big numbers, and verbatim strings that are no plain text, as in RESP2", (t) =>
    compare(t, BULK_STRINGS, "2"));

  it("are refused CLIENT, and a wrong number of arguments", async (t) => {
    await compare(t, CONNECTION_COMMANDS);
    const run = await connect(t, server.port, "2");
    assert.match(await run("return redis.call('client','foo')"), /^-ERR This Redis command is not allowed/);
  });
});
