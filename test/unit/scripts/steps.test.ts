/** Scripts that pause, on a clock that goes on with each look at it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../../src/commands/reply.js";
import { Slice } from "../../../src/commands/reply.js";
import { TooLongForTurn } from "../../../src/commands/script-runner.js";
import { Draft } from "../../../src/commands/transactions/draft.js";
import { StagedView } from "../../../src/commands/transactions/staged-view.js";
import { makeArgs } from "../../../src/commands/types.js";
import { type Bytes, latin1ToBytes } from "../../../src/core/bytes.js";
import { listOf } from "../../../src/core/lists.js";
import { atOnce, type Work } from "../../../src/core/work.js";
import { LuaScripts } from "../../../src/scripts/scripts.js";
import { LuaStack } from "../../../src/scripts/state.js";
import { LogRecorder } from "../../support/log-recorder.js";
import { countKept } from "./kept-values.js";

/** Some ten steps. */
const SPIN = "for _ = 1, 2e4 do end";

const shown = (reply: Reply): unknown => {
  if (Array.isArray(reply)) return reply.map(shown);
  if (reply instanceof Error) return reply.message.replace(/ script: \w+/, "");
  return reply instanceof Slice ? reply.bytes.latin1Slice(reply.start, reply.end) : reply;
};

const newDraft = (): Draft =>
  new Draft({ entry: () => undefined, page: () => assert.fail("there are no pages") });

async function open(msALook = 1 / 8) {
  let timeMs = 0;
  const logger = new LogRecorder();
  const scripts = new LuaScripts({ seed: 1, nowMs: () => (timeMs += msALook), logger });
  await scripts.prepare();
  const newView = (): StagedView => new StagedView({ nowMs: 0, valueBytesMax: 1_024, scripts }, newDraft());
  const begin = (source: string, ...words: string[]) => {
    const number = scripts.begin({
      name: scripts.load(latin1ToBytes(source)),
      isReadOnly: false,
      emptyKeys: [],
      refusal: () => undefined,
      onTry: () => undefined,
      onRefused: () => undefined,
      hasSelected: () => true,
      receiverCount: () => 0,
    });
    const args = makeArgs(["SCRIPT.RUN", `${number}`, `${Math.min(words.length, 1)}`, ...words]);
    const run = (view = newView()) => shown(view.run(() => scripts.carryOut(number, view, args)));
    const steps = (view = newView()): Work<Reply> => view.running(scripts.steps(number, view, args));
    return { number, run, steps };
  };
  return { scripts, logger, newView, begin, nowMs: () => timeMs };
}

/** A step of each in turn, until all have ended. */
function inTurns(all: readonly Work<Reply>[]): { replies: unknown[]; turns: number } {
  const replies = new Map<Work<Reply>, unknown>();
  let turns = 0;
  for (; replies.size < all.length; turns += 1) {
    for (const steps of all.filter((one) => !replies.has(one))) {
      const step = steps.next();
      if (step.done === true) replies.set(steps, shown(step.value));
    }
  }
  return { replies: all.map((steps) => replies.get(steps)), turns };
}

test("a script that takes more than 15 ms is given up, whatever it catches, and is not tried at once again", async () => {
  const { begin, newView } = await open();
  const script = begin("redis.call('SET', 'k', 1) pcall(function() while true do end end)");
  assert.throws(() => script.run(), TooLongForTurn);
  const view = newView();
  assert.throws(() => script.run(view), TooLongForTurn);
  assert.equal(view.touchedCount, 0);
});

test("the scripts of one transaction have these 15 ms together", async () => {
  const { begin, newView } = await open(1);
  const scripts = listOf(30, () => begin("return 1"));
  for (const script of scripts) assert.equal(script.run(), 1);
  const view = newView();
  assert.throws(() => scripts.map((script) => script.run(view)), TooLongForTurn);
});

test("scripts that take turns have each their own keys, arguments, protocol, random numbers and settings", async () => {
  const { begin } = await open();
  const source = `redis.setresp(tonumber(ARGV[1])) math.randomseed(ARGV[1]) cjson.encode_number_precision(ARGV[1])
    KEYS[2] = 'own ' .. KEYS[1] ${SPIN}
    return {KEYS[2], ARGV[1], type(redis.call('GET', 'k')), math.random(1e9), cjson.encode(1 / 3)}`;
  const both = [begin(source, "a", "2"), begin(source, "b", "3")];
  const [first, second] = both.map(({ steps }) => shown(atOnce(steps())) as unknown[]);
  const { replies, turns } = inTurns(both.map(({ steps }) => steps()));
  assert.deepEqual(replies, [
    ["own a", "2", "boolean", first[3], "0.33"],
    ["own b", "3", "nil", second[3], "0.333"],
  ]);
  assert.ok(turns > 5, `${turns} turns`);
});

test("a script pauses between any two instructions, also amid a call with many values", async () => {
  const { begin } = await open(1);
  const source = `local function three(i) return i, i + 1, i + 2 end
    local sum = 0
    for i = 1, 3000 do
      local t = {three(i)} sum = sum + select('#', unpack(t)) + t[3]
      if i % 7 == 0 then sum = sum + #{redis.call('PING'), three(i)} end
    end
    return sum`;
  const steps = begin(source).steps();
  const collecting = begin("return collectgarbage()");
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) assert.equal(collecting.run(), 0);
  assert.equal(step.value, 9_000 + (3_000 * 3_001) / 2 + 6_000 + 4 * 428);
});

test("it pauses right behind a command when its step is over", async () => {
  const { begin } = await open(1);
  assert.equal(inTurns([begin("for i = 1, 10 do redis.call('PING') end").steps()]).turns, 11);
});

test("it does not pause where Lua cannot, and goes on there", async () => {
  const { begin } = await open();
  const spinning = `function() ${SPIN} redis.call('PING') return 1 end`;
  for (const source of [
    `return coroutine.wrap(${spinning})()`,
    `return setmetatable({}, {__index = ${spinning}}).x`,
    `for i in ${spinning} do return i end`,
    `return tonumber((string.gsub('a', 'a', ${spinning})))`,
  ]) {
    assert.deepEqual(inTurns([begin(source).steps()]), { replies: [1], turns: 1 }, source);
  }
});

test("a loop pauses between its calls of what cannot", async () => {
  const { begin } = await open(1);
  for (let length = 0; length < 100; length += 1) {
    const body = `local function f() local x = 0 ${"x = x + 1 ".repeat(length)} end`;
    assert.ok(
      inTurns([
        begin(
          `${body} local t = setmetatable({}, {__index = f}) for _ = 1, 4e3 do local _ = t.x end`,
        ).steps(),
      ]).turns > 2,
      `${length}`,
    );
  }
  for (const call of ["pcall", "xpcall"]) {
    const spinning = `setmetatable({}, {__call = function() ${SPIN} end})`;
    assert.equal(inTurns([begin(`for _ = 1, 5 do ${call}(${spinning}, error) end`).steps()]).turns, 6);
  }
});

test("it pauses inside pcall and xpcall, however they are nested, for longer than a second", async () => {
  const { begin } = await open(1);
  const source = `local function nest(depth, ...)
      if depth == 0 then for _ = 1, 3e5 do end return KEYS[1], ... end
      if depth % 2 == 0 then return select(2, pcall(nest, depth - 1, ...)) end
      return select(2, xpcall(function() return nest(depth - 1, depth) end, error))
    end
    return {nest(20)}`;
  const { replies, turns } = inTurns(["a", "b"].map((key) => begin(source, key).steps()));
  assert.deepEqual(replies, [
    ["a", 1],
    ["b", 1],
  ]);
  assert.ok(turns > 1_000, `${turns} turns`);
});

test("pcall and xpcall catch the same in steps as at once", async () => {
  const [quick, slow] = [await open(0), await open(1)];
  const bodies = [
    "return",
    "return 1, nil, 3",
    "error('boom')",
    "error('boom', 2)",
    "error({code = 7})",
    "error()",
    "return nil + 1",
    "return missing",
    "redis.call('NOPE')",
    "string.format('%d', nil)",
    "coroutine.yield(1)",
    "return coroutine.wrap(function() coroutine.yield(pcall(function() return 5 end)) end)()",
    "return ('a'):gsub('a', function() return select(2, pcall(function() error('b', 0) end)) end)",
    "local function deep() return 1 + deep() end return deep()",
    "local function deep() local ok, why = pcall(deep) error(why, 0) end deep()",
    "pcall(function() error('inner') end) for _ = 1, 1e3 do end error('outer')",
  ];
  const calls = ["pcall(f)", "xpcall(f, function(e) return {e} end)", "xpcall(f, error)", "xpcall(f, 1)"];
  for (const body of bodies) {
    for (const call of calls) {
      const source = `local function f() for _ = 1, 1e3 do end ${body} end
        local function all(...) return cjson.encode({select('#', ...), ...}) end return all(${call})`;
      const { replies, turns } = inTurns([slow.begin(source).steps()]);
      assert.deepEqual(replies, [quick.begin(source).run()], `${call} of ${body}`);
      assert.ok(turns > 3, `${call} of ${body}: ${turns} turns`);
    }
  }
});

test("it pauses amid long reads and heavy commands, which give what they give at once", async () => {
  const [quick, slow] = [await open(0), await open(1)];
  const draft = newDraft();
  const viewOf = ({ scripts }: typeof quick) =>
    new StagedView({ nowMs: 0, valueBytesMax: 1_024, scripts }, draft);
  const filled = viewOf(quick);
  const filling = `for i = 1, 9000 do
    redis.call('RPUSH', 'l', i) redis.call('HSET', 'h', i, i) redis.call('ZADD', 'z', i, i) redis.call('XADD', 'x', i, 'f', i)
  end`;
  quick.begin(filling).run(filled);
  filled.apply();
  for (const command of [
    "'LRANGE', 'l', 1, -1",
    "'HGETALL', 'h'",
    "'ZREVRANGE', 'z', 0, -1, 'WITHSCORES'",
    "'XRANGE', 'x', '-', '+'",
    "'ZUNIONSTORE', 'u', 1, 'z'",
    "'LPOS', 'l', 9000",
    "'LREM', 'l', 0, 8999",
    "'HDEL', 'h', unpack(cjson.decode('[' .. ('1,'):rep(2000) .. '2]'))",
  ]) {
    for (const protocol of [2, 3]) {
      const source = `redis.setresp(${protocol}) local reply = redis.call(${command})
        if type(reply) ~= 'table' then return reply end
        return cjson.encode(reply.map and reply.map['77'] or {#reply, reply[1], reply[1025], reply[#reply]})`;
      const { replies, turns } = inTurns([slow.begin(source).steps(viewOf(slow))]);
      assert.deepEqual(replies, [quick.begin(source).run(viewOf(quick))], source);
      assert.ok(turns > 8, `${command}: ${turns} turns`);
    }
  }
});

test("it pauses while the entries of a long XREAD go into Lua, as for those of an XRANGE", async () => {
  const { begin, newView } = await open(1 / 64);
  const view = newView();
  atOnce(begin("for i = 1, 9000 do redis.call('XADD', 'x', i, 'f', i) end").steps(view));
  const [range, read] = ["('XRANGE', 'x', '-', '+')", "('XREAD', 'STREAMS', 'x', 0)[1][2]"].map((call) =>
    inTurns([begin(`local all = redis.call${call} return {#all, all[9000]}`).steps(view)]),
  );
  assert.deepEqual(read.replies, [[9_000, ["9000-0", ["f", "9000"]]]]);
  assert.ok(range.turns > 8 && read.turns >= range.turns, `${read.turns} and ${range.turns} turns`);
});

test("XREAD takes none of its words for a key, also where a large collection has that name", async () => {
  const { begin, newView } = await open(0);
  const filling = `for i = 1, 9000 do
    redis.call('SADD', 'streams', i) redis.call('SADD', 'count', i) redis.call('XADD', 'x', i, 'f', i)
  end`;
  for (const words of ["'streams'", "'count', 1, 'streams'"]) {
    const reading = `redis.call('XREAD', ${words}, 'x', 8999)[1][2]`;
    assert.deepEqual(begin(`${filling} return ${reading}`).run(), [["9000-0", ["f", "9000"]]]);
    const view = newView();
    begin(`redis.call('XREAD', ${words}, 'x', 0)`).run(view);
    assert.deepEqual(view.touchedKeys, ["x"]);
  }
});

test("an endless loop inside pcall is killed, and catches nothing of that", async () => {
  const { scripts, begin } = await open();
  const steps = begin("pcall(function() while true do end end) return 'caught'").steps();
  steps.next();
  assert.equal(scripts.kill(), true);
  assert.match(String(shown(atOnce(steps))), /killed by user/);
});

test("it does not pause while it has half of all memory; garbage does not count", async () => {
  const { begin } = await open(1 / 64);
  const turnsWith = (tenMegabytes: number, rest = SPIN): number => {
    const filling = `local s, t = ('x'):rep(1e3):rep(1e4), {} for i = 2, ${tenMegabytes} do t[i] = s .. i end`;
    return inTurns([begin(`${filling} ${rest}`).steps()]).turns;
  };
  assert.equal(turnsWith(15), 1);
  assert.ok(turnsWith(15, `${SPIN} t = nil for _ = 1, 3e6 do end`) > 1, "it has let go of it");
  assert.ok([11, 2].every((held) => turnsWith(held) > 1));
});

const endOf = (steps: Work<Reply>): string => String(shown(atOnce(steps)));

const MEGABYTE = "local s = ('x'):rep(1e3):rep(1e3)";
const ITEMS = "local t = {} for i = 1, 2e3 do t[i] = ('x'):rep(500) .. i end";

for (const [before, call] of [
  [MEGABYTE, "s:upper()"],
  [MEGABYTE, "s:reverse()"],
  [MEGABYTE, "s .. i"],
  [`${MEGABYTE} local kept = s:sub(2)`, "s:sub(2)"],
  [MEGABYTE, "('%s!'):format(s)"],
  [ITEMS, "table.concat(t)"],
  ["local t = {} for i = 1, 2e3 do t[i] = i end", "table.sort(t)"],
  ["", "collectgarbage()"],
]) {
  test(`it pauses behind each long call, however few instructions lie between: ${call}`, async () => {
    const { begin } = await open(1);
    const turnsOf = (times: number): number =>
      inTurns([begin(`${before} for i = 1, ${times} do local _ = ${call} end`).steps()]).turns;
    assert.ok(turnsOf(21) - turnsOf(1) >= 20);
  });
}

test("in a coroutine, where it cannot pause, it is stopped behind the long call that ends its time", async () => {
  const { begin } = await open(100);
  const loop = `local s = ARGV[1] coroutine.wrap(function() for i = 1, 20 do s:upper() end end)()`;
  assert.match(endOf(begin(loop, "k", "x".repeat(600_000)).steps()), /ran for longer than/);
});

for (const table of ["{}", "ARGV"]) {
  test(`all memory is there for the next script when one has filled it: ${table}`, async () => {
    const { begin } = await open(1 / 8);
    // It tries to pause, and so collects, when it has nearly all.
    const filling = `${MEGABYTE} s = s:rep(4) local t = ${table}
      for i = 1, 1e3 do t[i] = s .. i if i == 58 then for _ = 1, 4e5 do end end end`;
    assert.match(endOf(begin(filling).steps()), /not enough memory/);
    assert.equal(begin("return #ARGV[1]", "k", "x".repeat(5e6)).run(), 5e6);
  });

  test(`and when one is killed while it holds much: ${table}`, async () => {
    const { begin, scripts } = await open(1 / 8);
    const steps = begin(
      `${MEGABYTE} local t = ${table} for i = 1, 100 do t[i] = s .. i end while true do end`,
    ).steps();
    for (let i = 0; i < 300; i += 1) steps.next();
    scripts.kill();
    assert.match(endOf(steps), /killed by user/);
    assert.ok(Number(begin("return collectgarbage('count')").run()) < 10_000);
  });
}

test("scripts that end beside one that holds much cause no collections of their own", async (t) => {
  const { begin } = await open(1 / 8);
  const spinning = listOf(5, () => begin(SPIN).steps());
  for (const steps of spinning) steps.next();
  const collecting = t.mock.method(LuaStack.prototype, "collectAll");
  const holding = begin(
    `${MEGABYTE} local t = {} for i = 1, 40 do t[i] = s .. i end while true do end`,
  ).steps();
  for (let i = 0; i < 100; i += 1) holding.next();
  assert.equal(collecting.mock.callCount(), 1);
  inTurns(spinning);
  assert.equal(collecting.mock.callCount(), 1);
});

const sourceOf = (lines: number): string => `local a = 0\n${"a = a + 1\n".repeat(lines)} return a`;

test("a long text is compiled for two seconds at most, and a short one however long it takes", async () => {
  const { begin, scripts } = await open(700);
  scripts.load(latin1ToBytes(sourceOf(6_000)));
  assert.throws(() => begin(sourceOf(10_000)), /Error compiling script .* more than 2000 ms to compile/);
  const quick = await open(1 / 64);
  assert.equal(quick.begin(sourceOf(10_000)).run(), 10_000);
  assert.equal(quick.begin("return loadstring(ARGV[1])()", "k", sourceOf(10_000)).run(), 10_000);
});

test("a script compiles for no longer than it may run", async () => {
  const slow = await open(200);
  const loading = slow.begin("return loadstring(ARGV[1])()", "k", sourceOf(20_000));
  const beganMs = slow.nowMs();
  assert.match(endOf(loading.steps()), /ran for longer than/);
  assert.ok(slow.nowMs() - beganMs < 2_000);
});

test("struct.unpack reads a long text where it lies", async (t) => {
  const { begin } = await open(1 / 64);
  const script = begin("return {struct.unpack('Bs', ARGV[1], 99997)}", "k", `${"x".repeat(99_999)}\0`);
  const slicing = t.mock.method(Buffer.prototype as Bytes, "latin1Slice");
  assert.deepEqual(script.run(), [120, "xx", 100_001]);
  assert.ok(slicing.mock.calls.every(({ result }) => String(result).length < 1_000));
});

test("an error after a pause names its line, and a script cannot pause by itself", async () => {
  const { begin } = await open();
  const sources = [
    `${SPIN}\nerror('boom')`,
    `${SPIN}\n\nredis.call('NOPE')`,
    `${SPIN}\ncoroutine.yield()`,
    "error(redis)",
  ];
  assert.deepEqual(inTurns(sources.map((source) => begin(source).steps())).replies, [
    "ERR user_script:2: boom, on @user_script:2.",
    "ERR Unknown Redis command called from script, on @user_script:3.",
    "ERR attempt to yield across metamethod/C-call boundary, on @user_script:2.",
    "ERR unknown error, on @user_script:1.",
  ]);
});

test("a slow script is killed until it has ended, and stays so", async () => {
  const { scripts, begin } = await open();
  const [endless, ended] = [begin("while true do end"), begin(SPIN)];
  atOnce(ended.steps());
  assert.equal(scripts.kill(), false);
  const steps = endless.steps();
  steps.next();
  assert.equal(scripts.kill(), true);
  for (const reply of [atOnce(steps), atOnce(endless.steps())])
    assert.match(String(shown(reply)), /killed by user/);
  assert.equal(atOnce(ended.steps()), null);
});

test("Lua keeps nothing of a paused script that is tried again, or has ended", async (t) => {
  const { scripts, begin } = await open();
  const { number, steps } = begin("while true do end");
  const kept = countKept(t);
  const tries = [steps(), steps()];
  for (const one of [...tries, tries[1]]) one.next();
  scripts.end(number);
  assert.equal(kept(), 0);
  assert.match(String(shown(atOnce(tries[1]))), /has gone/);
});

test("a script may change one collection far more often than its records fit in what is held back", async () => {
  const { scripts, begin } = await open(0);
  const source = `for i = 1, 80000 do redis.call('HSET', 'h', i % 3, ('x'):rep(300)) end
    redis.call('RPUSH', 'l', 'a') redis.call('RENAME', 'l', 'm') redis.call('RPUSH', 'l', 'b') return redis.call('HLEN', 'h')`;
  const draft = newDraft();
  const view = new StagedView({ nowMs: 0, valueBytesMax: 1_024, scripts }, draft);
  assert.equal(begin(source).run(view), 3);
  view.apply();
  assert.deepEqual(
    ["l", "m"]
      .map((key) => draft.get(key))
      .map((entry) => entry?.bytes.latin1Slice(entry.end - 1, entry.end)),
    ["b", "a"],
  );
});

test("long strings that differ in one byte do not collide: a table's order does not go by which came first", async () => {
  const { begin } = await open(0);
  const source = `local same, tail = 0, ('x'):rep(500)
    for i = 1, 9 do
      local a, b = '0' .. tail, i .. tail
      if next({[a] = 1, [b] = 1}) == next({[b] = 1, [a] = 1}) then same = same + 1 end
    end
    return same > 0`;
  assert.equal(begin(source).run(), 1);
});

test("the scripts under way hold back 256 MiB of messages together", async () => {
  const { scripts, begin } = await open(0);
  const source =
    "local s = ('x'):rep(1e3):rep(1e3) for i = 1, 150 do pcall(redis.call, 'PUBLISH', 'c', s) end";
  const [first, second] = [begin(source), begin(source)];
  assert.deepEqual([first.run(), first.run()], [null, null]);
  assert.match(String(second.run()), /nothing is carried out: .* more than 256 MiB/);
  assert.equal(scripts.end(first.number).length, 150);
  assert.equal(second.run(), null);
});

test("redis.log writes to the node's log, a hundred short lines a second at each level", async () => {
  const { logger, begin } = await open(0);
  begin("for i = 1, 500 do redis.log(redis.LOG_DEBUG, i) end").run();
  begin("redis.log(redis.LOG_WARNING, 'job', 7, {}, 'failed') redis.log(2, ('x'):rep(5000), 'cut')").run();
  const said = (level: string) => logger.lines.filter((line) => line.level === level);
  assert.deepEqual(
    [said("warn"), said("info")].map(([{ fields }]) => fields?.["text"]),
    ["job 7 failed", "x".repeat(1_024)],
  );
  assert.equal(said("debug").length, 101);
  assert.match(String(said("debug").at(-1)?.message), /left out/);
});

test("after a fault in Lua's own code, scripts run in a new engine", async (t) => {
  const { scripts, begin } = await open();
  const { RuntimeError } = Reflect.get(globalThis, "WebAssembly") as { RuntimeError: ErrorConstructor };
  const { run } = begin("return 1");
  t.mock.method(LuaStack.prototype, "pushTable").mock.mockImplementationOnce(() => {
    throw new RuntimeError("memory access out of bounds");
  });
  assert.match(String(run()), /the script was ended: memory access out of bounds/);
  assert.equal(scripts.isReady, false);
  await scripts.prepare();
  assert.equal(begin("return 2").run(), 2);
});
