import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";
import { type Reply, Slice } from "../../../src/commands/reply.js";
import { type Args } from "../../../src/commands/types.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { LuaEngine, RunningScript } from "../../../src/scripts/engine.js";
import type { Callee } from "../../../src/scripts/host.js";
import { LuaStack } from "../../../src/scripts/state.js";

/** For tests of what a slow machine takes more than a script's time for. A mock would keep each of its calls. */
function stopClock(t: TestContext): void {
  performance.now = () => 0;
  t.after(() => Reflect.deleteProperty(performance, "now"));
}

describe("Lua", () => {
  let lua: LuaEngine;

  before(async () => {
    lua = await LuaEngine.load(() => performance.now());
  });

  /** In steps. */
  const run = (source: string, call: Callee["call"] = () => null, seed = 1): Reply => {
    const name = lua.compiled.load(latin1ToBytes(source));
    const script = new RunningScript({
      name,
      keys: [],
      args: [],
      seed,
      call,
      mayCall: () => true,
      log: () => {},
    });
    let reply = lua.step(script);
    while (reply === undefined) reply = lua.step(script);
    return reply instanceof Slice ? reply.bytes.latin1Slice(reply.start, reply.end) : reply;
  };

  const errorOf = (source: string): string => {
    const reply = run(source);
    assert.ok(reply instanceof MinikeyError);
    return reply.message;
  };

  it("leaves the arguments of a call as they are when later ones are made, short or long", () => {
    const calls: Args[] = [];
    const source = "for i = 1, 300 do redis.call('x', string.rep('\\255', i * 37), i / 4, '') end";
    run(source, (args) => calls.push(args));
    assert.deepEqual(
      calls.map((args) => Array.from({ length: args.count }, (_, i) => args.key(i))),
      Array.from({ length: 300 }, (_, i) => ["x", "\u00ff".repeat((i + 1) * 37), String((i + 1) / 4), ""]),
    );
  });

  it("hands -0 to a command as 0, as Redis 7.2 does", () => {
    assert.equal(
      run("local cost = tonumber('0') return redis.call('incrby', 'k', -cost)", (args) => args.key(2)),
      "0",
    );
  });

  it("hands NaN to a command with the sign that tostring shows", () => {
    const source = "local n = tonumber('nan') return redis.call('x', n, 'between', -n, 1.5)";
    assert.equal(
      run(source, (args) => [1, 2, 3, 4].map((i) => args.key(i)).join()),
      "nan,between,-nan,1.5",
    );
  });

  it("reads the sign of NaN in tonumber", () => {
    assert.equal(run("return tonumber(' -NaN') .. ',' .. tonumber('+nan')"), "-nan,nan");
    assert.equal(run("return tostring(tonumber(-tonumber('nan')))"), "-nan");
  });

  it("refuses a width of three digits in a format, whatever the number", () => {
    for (const number of ["1", "-1", "2^40"]) {
      assert.match(errorOf(`return string.format('%100d', ${number})`), /width or precision too long/);
    }
  });

  it("names nothing of the prelude in the error that ends a script, also when the script's line is lost in a tail call", () => {
    assert.match(
      errorOf("return string.format('%d', nil)"),
      /^ERR bad argument #2 to 'format' \(number expected, got nil\) script: \w+$/,
    );
  });

  it("names nothing of the prelude in an error that pcall catches", () => {
    assert.equal(
      run("return select(2, pcall(string.format, '%d', nil))"),
      "bad argument #2 to 'format' (number expected, got nil)",
    );
    assert.equal(run("return select(2, pcall(function() error('mine') end))"), "user_script:1: mine");
  });

  it("refuses to unpack more than 32 bits count, and runs the next script", () => {
    for (const range of [
      "0, 2^31 - 1",
      "-2^31, 2^31 - 1",
      "-2^31",
      "'-2147483647', '1'",
      "1e300, 1",
      "1, 1e6",
    ]) {
      assert.match(errorOf(`unpack({1, 2, 3}, ${range})`), /^ERR user_script:1: too many results to unpack/);
    }
    assert.deepEqual(run("return {unpack({1, 2, 3}, 2)}"), [2, 3]);
    assert.deepEqual(run("return {unpack({1, 2, 3}, nil, 2)}"), [1, 2]);
    assert.deepEqual(run("return {unpack({[2^31 - 1] = 7}, 2^31 - 1, 2^31 - 1)}"), [7]);
    assert.match(errorOf("unpack(nil, -2^31)"), /^ERR user_script:1: bad argument #1 to 'unpack'/);
  });

  it("takes a table for what its fields say, however many items it has beside them", () => {
    for (const count of [0, 1, 8, 9, 100]) {
      const list = `local t = {} for i = 1, ${count} do t[i] = i end`;
      assert.deepEqual(
        run(`${list} return t`),
        Array.from({ length: count }, (_, i) => i + 1),
      );
      assert.equal(errorOf(`${list} t.err = 'ERR no list' return t`), "ERR no list");
    }
  });

  it("lets through what a command throws, whatever the script would catch, and goes on afterwards", () => {
    const missing = new Error("not at hand");
    const call = () => {
      throw missing;
    };
    const catching =
      "return {pcall(redis.call, 'GET', 'a'), xpcall(function() redis.pcall('GET') end, print)}";
    for (const source of ["return redis.call('GET', 'a')", "redis.pcall('GET', 'a')", catching]) {
      assert.throws(() => run(source, call), missing);
    }
    const inCoroutine = "return coroutine.wrap(function() return redis.call('GET', 'a') end)()";
    assert.throws(() => run(inCoroutine, call), missing);
    assert.equal(
      run("return redis.call('GET', 'a')", () => 7),
      7,
    );
  });

  it("names `xpcall` and the script's line when its handler is missing", () => {
    assert.match(errorOf("return (xpcall(type))"), /user_script:1: bad argument #2 to 'xpcall'/);
  });

  it("stops a script that never ends where it cannot pause, and one that wants all memory", (t) => {
    assert.throws(
      () => run("while true do pcall(coroutine.wrap(function() while true do end end)) end"),
      /ran for longer than/,
    );
    stopClock(t);
    assert.throws(() => run("local s = 'x' while true do s = s .. s end"), /not enough memory/);
    assert.throws(() => run("return string.rep('x', 2000000000)"), /not enough memory|too large/);
    assert.equal(run("return 'well'"), "well");
  });

  it("stops a script that lets a command do all the work", () => {
    let calls = 0;
    const slow = (): null => {
      calls += 1;
      const untilMs = performance.now() + 100;
      while (performance.now() < untilMs);
      return null;
    };
    const source = "coroutine.wrap(function() while true do redis.call('GET', 'k') end end)()";
    assert.throws(() => run(source, slow), /ran for longer than/);
    assert(calls < 15);
  });

  it("stops a script whose time goes in Lua's own functions", () => {
    // Without a bound each takes hours.
    for (const search of [
      "match(s, '(.-)x')",
      "find(s, '(.-)x', 0/0)",
      "gsub(s, 'a*b', '')",
      "gsub(s, '', ('%0'):rep(1e5))",
      "gmatch(s, '.-.-x')()",
      "find(s, half .. 'b', 1, true)",
    ]) {
      const source = `local half = ('a'):rep(1e3):rep(1e3) local s = half .. half return string.${search}`;
      assert.throws(() => run(source), /ran for longer than/, search);
    }
  });

  it("looks at the clock within a hundred calls of those, and before each search that may be long", (t) => {
    const looks = t.mock.method(performance, "now", () => 0).mock;
    run("for i = 1, 1000 do ('a'):upper() end");
    assert.ok(looks.callCount() >= 10, `${looks.callCount()} looks`);
    looks.resetCalls();
    run("local s = ('a'):rep(1e5) for i = 1, 20 do s:find('a.b') end");
    assert.ok(looks.callCount() >= 20, `${looks.callCount()} looks`);
  });

  it("refuses at once what would keep Lua's own functions from looking at it", (t) => {
    stopClock(t);
    for (const position of ["-2^22", "'-4194304'", "2^31"]) {
      assert.match(errorOf(`table.insert({}, ${position}, 1)`), /position out of bounds/);
    }
    assert.match(errorOf("return struct.size(('x'):rep(65537))"), /a format has at most 65536 characters/);
    assert.equal(run("local t = {2} table.insert(t, 1, 1) table.insert(t, 2^40) return #t"), 3);
  });

  it("looks at it while it repeats a text many times, and for each long text that it is handed", (t) => {
    const looks = t.mock.method(performance, "now", () => 0).mock;
    assert.equal(run("return ('abc'):rep(1000001.5)"), "abc".repeat(1_000_001));
    assert.ok(looks.callCount() >= 6, `${looks.callCount()} looks`);
    looks.resetCalls();
    run("redis.call('MGET')", () => Array.from({ length: 20 }, () => "x".repeat(100_000)));
    assert.ok(looks.callCount() >= 20, `${looks.callCount()} looks`);
  });

  it("looks at it while it is handed a long list", (t) => {
    const looks = t.mock.method(performance, "now", () => 0).mock;
    run("redis.call('LRANGE')", () => Array.from({ length: 20_000 }, () => 1));
    assert.ok(looks.callCount() >= 20, `${looks.callCount()} looks`);
  });

  it("copies no long text to look at a few of its bytes", (t) => {
    stopClock(t);
    const copies = t.mock.method(LuaStack.prototype, "latin1At").mock;
    const fields = "local s, at, n = ('one,two,'):rep(2000), 1, 0 while at < #s do";
    assert.equal(run(`${fields} at = select(2, s:find('[^,]+', at)) + 2 n = n + 1 end return n`), 4_000);
    assert.ok(copies.calls.every(({ result = "" }) => result.length < 100));
  });

  it("lets a long search through that is quick", (t) => {
    stopClock(t);
    const words = "local s, n = ('one,two,'):rep(2000), 0 for _ in s:gmatch('[^,]+') do n = n + 1 end";
    assert.equal(
      run(`${words} return n + select(2, s:gsub('(%a+),(%a+)', '%2')) + s:find('t.-o', -5)`),
      21_997,
    );
  });

  it("lets no script copy gigabytes out of Lua", (t) => {
    stopClock(t);
    const many = "local s, t = ('x'):rep(1e7), {} for i = 1, 400 do t[i] = s end";
    for (const copy of [
      "cmsgpack.pack(t)",
      "struct.pack(('s'):rep(400), unpack(t))",
      "redis.call('RPUSH', 'k', unpack(t))",
    ]) {
      const fail = () => assert.fail("the command was carried out");
      const before = process.resourceUsage().maxRSS;
      assert.throws(() => run(`${many} return #${copy}`, fail), /more than 256 MiB/, copy);
      assert.ok(process.resourceUsage().maxRSS - before < 2 ** 20, `${copy} took a gigabyte`);
    }
  });

  it("does not count what cjson, cmsgpack and struct have given back to Lua", (t) => {
    stopClock(t);
    const tables = t.mock.method(LuaStack.prototype, "pushTable").mock;
    const almostAll = (): Reply => {
      (tables.calls[0].this as LuaStack).made.sizeBytes = 256 * 2 ** 20 - 10_000;
      return null;
    };
    for (const call of ["cjson.encode(s)", "cjson.decode(s)", "cmsgpack.pack(s)", "struct.pack('s', s)"]) {
      const source = `local s = '[1,2,3]' redis.call('x') for i = 1, 200 do ${call} end return 'well'`;
      assert.equal(run(source, almostAll), "well", call);
    }
  });

  it("looks at the clock for each long text that cjson and cmsgpack go through", (t) => {
    const looks = t.mock.method(performance, "now", () => 0).mock;
    const fromNow = (): Reply => {
      looks.resetCalls();
      return null;
    };
    const texts = "local s = (' '):rep(1024):rep(1024) .. 1 local all = {s, s, s, s, s, s, s, s, s, s}";
    for (const call of ["for i = 1, 10 do cjson.decode(s) end", "cjson.encode(all)", "cmsgpack.pack(all)"]) {
      run(`${texts} redis.call('x') ${call}`, fromNow);
      assert.ok(looks.callCount() >= 10, `${call}: ${looks.callCount()} looks`);
    }
  });

  it("unpacks the nearest number to an integer of 64 bits", () => {
    const same = "local n = -2^53 - 2 return cmsgpack.unpack(cmsgpack.pack(n)) == n";
    assert.equal(run(same), 1);
    const nearest = String.raw`return cmsgpack.unpack('\207\64\0\0\0\0\0\2\1') == 2^62 + 1024`;
    assert.equal(run(nearest), 1);
  });

  it("stops a script in the middle of a long cmsgpack.unpack", (t) => {
    let nowMs = 0;
    t.mock.method(performance, "now", () => nowMs);
    const pushes = t.mock.method(LuaStack.prototype, "pushBoolean", function (this: LuaStack) {
      nowMs += 1;
      this.pushNil();
    }).mock;
    const source = String.raw`return #cmsgpack.unpack('\220\40\0' .. ('\195'):rep(10240))`;
    assert.throws(() => run(source), /without a pause/);
    assert.ok(pushes.callCount() < 3_000);
  });

  it("has its memory again after a script that filled it, or told the collector to stop", (t) => {
    stopClock(t);
    const filling = "local a = {} for i = 1, 30 do a[i] = string.rep(i .. 'x', 5000000) end";
    assert.throws(() => run(filling), /not enough memory/);
    const piling =
      "collectgarbage('stop') for i = 1, 100 do local t = string.rep(i .. 'x', 50000) end return 'well'";
    for (let i = 0; i < 24; i += 1) assert.equal(run(`${piling} .. ''`), "well");
    assert.equal(
      run("local t = {} for i = 1, 10000 do t[i] = { i } end return #string.rep('z', 1000000)"),
      1e6,
    );
  });

  it("goes on collecting garbage, however a script spells its wish to stop that", (t) => {
    stopClock(t);
    const littering = "for i = 1, 2000 do local t = string.rep(i .. 'x', 50000) end return 'well'";
    for (const wish of ["'stop'", "'stop\\0'", "'setpause\\0more', 1e6"]) {
      assert.equal(run(`collectgarbage(${wish}) ${littering}`), "well", wish);
    }
  });

  it("ends a script, and nothing else, by what Lua's functions cannot do", () => {
    assert.throws(() => run("return string.find(('a'):rep(200000), ('a?'):rep(20000))"), {
      code: "SCRIPT_ERROR",
      message: /the script was ended/,
    });
    for (const make of ["return t", "return cjson.encode(t)"]) {
      const attempt = `local t = {} for i = 1, 40 do t = { t, t } end ${make}`;
      assert.throws(() => run(attempt), /ran for longer|more than 256 MiB/);
    }
    assert.equal(run("return #struct.pack('i', 0/0)"), 4);
    assert.match(errorOf("return struct.unpack('i', 'abcd', 0/0)"), /offset must be 1 or greater/);
    assert.match(errorOf("return struct.unpack('bc0', '\\251abc')"), /too short/);
    assert.equal(run("return 'well'"), "well");
  });

  it("lets no script change anything for the next", () => {
    for (const attempt of [
      "local _, real = pairs(redis) real.call = 1",
      "local _, real = pairs(_G) real.redis = 1",
      "for _, fields in pairs(_G) do if type(fields) == 'table' then pcall(table.insert, fields, 'left') end end",
      "table.insert(_G, 'left')",
      "string.rep = nil",
      "KEYS = nil",
      "ARGV = 1",
      "KEYS.left = 1",
    ]) {
      run(attempt);
      assert.equal(
        run(
          "return type(redis.call) .. type(string.rep) .. #redis .. #_G .. #KEYS .. type(ARGV) .. type(KEYS.left)",
        ),
        "functionfunction000tablenil",
        attempt,
      );
    }
    assert.equal(run("local n = 0 for name in pairs(redis) do n = n + 1 end return n > 10"), 1);
  });

  it("keeps a setting of cjson for one run, however that ends", () => {
    const setting = "local before = cjson.encode(1/3) cjson.encode_number_precision(2)";
    const third = `${setting} return before .. ' ' .. cjson.encode(1/3)`;
    assert.equal(run(third), "0.33333333333333 0.33");
    assert.equal(run(third), "0.33333333333333 0.33");
    assert.throws(() => run(`${setting} redis.call('GET', 'a')`, () => assert.fail("not at hand")));
    assert.equal(run(third), "0.33333333333333 0.33");
  });

  it("nests JSON 1,000 deep at most, whatever a script sets", () => {
    const deep = "cjson.encode_max_depth(1e9) cjson.decode_max_depth(1e9)";
    assert.equal(run(`${deep} return #cjson.encode(cjson.decode(('['):rep(1000) .. (']'):rep(1000)))`), 2000);
    assert.match(errorOf(`${deep} local t = {} t[1] = t cjson.encode(t)`), /excessive nesting \(1001\)/);
    assert.match(errorOf(`${deep} cjson.decode(('['):rep(1e6))`), /nested data structures \(1001\)/);
  });

  it("ends a script that fills a huge sparse array, or returns one long text many times", (t) => {
    stopClock(t);
    const sparse = "cjson.encode_sparse_array(false, 0) return cjson.encode({ [2e9] = 1 })";
    assert.throws(() => run(sparse), /more than 256 MiB/);
    const names =
      "local o, t = { [('x'):rep(1e3):rep(1e4)] = 1 }, {} for i = 1, 30 do t[i] = o end return #cjson.encode(t)";
    assert.throws(() => run(names), /more than 256 MiB/);
    for (const item of ["ok = s", "big_number = s", "verbatim_string = { format = 'txt', string = s }"]) {
      const many = `local s, t = ('x'):rep(1e3):rep(1e4), {} for i = 1, 30 do t[i] = { ${item} } end return t`;
      assert.throws(() => run(many), /more than 256 MiB/, item);
    }
  });

  it("takes no compiled code", () => {
    assert.throws(() => run("\x1bLua"), /unexpected symbol near 'char\(27\)'/);
  });

  it("has integers of 64 bits in string.format", () => {
    const formats = "'%d|%15d|%-15d|%+d|%015d|%x|%#X|%o|%u|%%|%s', ";
    const shown = run(`local n = 2^40 return string.format(${formats}n, n, n, n, -n, n, n, n, -n, 'x')`);
    assert.equal(
      shown,
      "1099511627776|  1099511627776|1099511627776  |+1099511627776|-01099511627776|10000000000|0X10000000000|" +
        "20000000000000|18446742974197923840" +
        "|%|x",
    );
  });

  it("forgets what has not been run for longest, when there are very many scripts", () => {
    const first = lua.compiled.load(latin1ToBytes("return 'first'"));
    const many = Array.from({ length: 50 }, (_, i) =>
      lua.compiled.load(latin1ToBytes(`--${"x".repeat(100_000)}\nreturn ${i}`)),
    );
    assert(!lua.compiled.has(first));
    assert(!lua.compiled.has(many[0]));
    assert(lua.compiled.has(many[49]));
  });

  it("gives the same random numbers for the same seed", () => {
    const numbers = "return math.random(1000000) .. ' ' .. math.random(1000000)";
    assert.equal(run(numbers, undefined, 5), run(numbers, undefined, 5));
    assert.notEqual(run(numbers, undefined, 5), run(numbers, undefined, 6));
  });

  it("keeps bytes as they are, through arguments, cjson, cmsgpack and struct", () => {
    const all = "local s = '' for i = 0, 255 do s = s .. string.char(i) end ";
    const same = `${all} return s == cjson.decode(cjson.encode({s}))[1] and s == cmsgpack.unpack(cmsgpack.pack(s))`;
    const reply = run(`${same} and s == struct.unpack('c256', s) and #redis.call(s) == 256`, (args) => {
      return new Slice(args.bytes, args.start(0), args.end(0));
    });
    assert.equal(reply, 1);
  });

  it("shows no script what another one has done", () => {
    const attempts = [
      "leak = 1",
      "_G.leak = 1",
      "rawset(_G, 'leak', 1)",
      "string.format = nil",
      "rawset(string, 'format', nil)",
      "getmetatable('').__index = nil",
      "setmetatable(_G, {})",
      "redis.call = nil",
      "getmetatable(_G).__index = nil",
      "loadstring(string.char(27) .. 'Lua')()",
      "KEYS.x = 1 ARGV.x = 1 return 1",
    ];
    for (const source of attempts) run(source);
    assert.equal(
      run("return string.format('%d', 3) .. type(redis.call) .. tostring(KEYS.x) .. ('x'):upper()"),
      "3functionnilX",
    );
    assert.ok(run("return leak") instanceof MinikeyError);
    for (const name of ["os", "io", "require", "dofile", "debug", "print", "getfenv", "host"]) {
      assert.match(errorOf(`return ${name}`), /nonexistent global variable/, name);
    }
  });

  it("lets a script ask with rawget whether a global or a library's function exists", () => {
    const asked = [
      "_G, 'cjson'",
      "_G, 'KEYS'",
      "redis, 'setresp'",
      "_G, 'nosuch'",
      "table, 'unpack'",
      "{ 7 }, 1",
    ];
    assert.equal(
      run(`return table.concat({ ${asked.map((one) => `type(rawget(${one}))`).join(", ")} }, ' ')`),
      "table table function nil nil number",
    );
    assert.equal(run("return tostring(rawget(setmetatable({}, { __index = { a = 1 } }), 'a'))"), "nil");
    assert.match(
      errorOf("rawget(1, 2)"),
      /user_script:1: bad argument #1 to 'rawget' \(table expected, got number/,
    );
    assert.match(errorOf("rawget({})"), /user_script:1: bad argument #2 to 'rawget' \(value expected/);
  });

  it("knows a script by its SHA-1 until all are forgotten", () => {
    const name = lua.compiled.load(latin1ToBytes("return 1"));
    assert.equal(name, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    assert.equal(lua.compiled.has(name), true);
    lua.compiled.flush();
    assert.equal(lua.compiled.has(name), false);
    assert.throws(() => lua.compiled.load(latin1ToBytes("return return")), /Error compiling script/);
  });
});
