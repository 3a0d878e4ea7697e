/** The functions of `table` that go up to a table's border, on a clock that goes on with each look at it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Reply, Slice } from "../../../src/commands/reply.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { listOf } from "../../../src/core/lists.js";
import { LuaEngine, RunningScript } from "../../../src/scripts/engine.js";

/** A table `t` whose border is 2^`exponent`, with a value at each power of two. */
const sparse = (exponent: number): string =>
  `local t = {${listOf(exponent + 1, (i) => `[${2 ** i}] = ${i}`).join(", ")}}`;

async function open(msALook: number) {
  let looks = 0;
  const lua = await LuaEngine.load(() => (looks += 1) * msALook);
  const run = (source: string): Reply => {
    const name = lua.compiled.load(latin1ToBytes(source));
    const callee = { call: () => null, mayCall: () => true, log: () => {} };
    const script = new RunningScript({ name, keys: [], args: [], seed: 1, ...callee });
    let reply = lua.step(script);
    while (reply === undefined) reply = lua.step(script);
    if (reply instanceof Error) return reply.message.replace(/ script: .*/, "");
    return reply instanceof Slice ? reply.bytes.latin1Slice(reply.start, reply.end) : reply;
  };
  return { run, countLooks: () => looks };
}

for (const call of [
  "table.remove(t, 1)",
  "table.remove(t, '2')",
  "pcall(table.remove, t, 1)",
  "table.insert(t, 1, 0)",
  "table.insert({1, 2, 3}, -65535, 0)",
  "table.sort(t, rawequal)",
  "table.sort(t, function() return false end)",
  "table.foreachi(t, math.randomseed)",
]) {
  test(`${call} is stopped when the script's time is over, and the next script runs`, async () => {
    const { run } = await open(2);
    assert.equal(run(`${sparse(20)} return #t`), 2 ** 20);
    assert.throws(() => run(`${sparse(20)} ${call}`), /ran for longer than/);
    assert.equal(run("return table.remove({7, 8}, 1)"), 7);
  });
}

test("the other functions of `table` take no time for a huge border", async () => {
  const { run } = await open(2);
  const of = (call: string): Reply => run(`${sparse(29)} return ${call}`);
  assert.equal(of("table.getn(t)"), 2 ** 29);
  assert.equal(of("table.maxn(t)"), 2 ** 29);
  assert.equal(of("table.remove(t)"), 29);
  assert.equal(of("table.insert(t, 7) or t[2^29 + 1]"), 7);
  assert.equal(of("table.foreach(t, function() end)"), null);
  assert.match(of("table.concat(t)") as string, /invalid value \(nil\) at index 3/);
  assert.match(of("table.sort(t)") as string, /attempt to compare/);
});

test("the clock is looked at before each long move in a list", async () => {
  const { run, countLooks } = await open(0);
  const looksOf = (calls: string): number => {
    const before = countLooks();
    run(`local t = {} for i = 1, 1e5 do t[i] = i end for i = 1, 50 do ${calls} end`);
    return countLooks() - before;
  };
  assert.ok(looksOf("table.remove(t, 1) table.insert(t, 1, i)") >= looksOf("") + 100);
});

test("items are moved as by Lua's own functions, over any distance", async () => {
  const { run } = await open(0);
  const tables = [
    sparse(10),
    "local t = {} for i = 1, 1000 do t[i] = i end",
    // A list outside the array part.
    `local t = {${listOf(300, (i) => `[${i + 1}] = ${i}`).join(", ")}}`,
  ];
  const begin = "local n, was = #t, {} for k, v in pairs(t) do was[k] = v end";
  const compare = (expected: string) =>
    `for i = -300, n + 300 do if t[i] ~= (function() ${expected} end)() then return i end end return 'same'`;
  for (const table of tables) {
    for (const at of ["1", "2", "100", "n - 1", "n"]) {
      const remove = `local at = ${at} local r = {table.remove(t, at)} assert(#r <= 1 and r[1] == was[at])`;
      const moved = "if i < at or i > n then return was[i] elseif i < n then return was[i + 1] end";
      assert.equal(run(`${table} ${begin} ${remove} ${compare(moved)}`), "same", at);
    }
    for (const at of ["-200", "0", "1", "100", "n", "n + 1", "n + 200"]) {
      const insert = `local at = ${at} assert(select('#', table.insert(t, at, 'new')) == 0)`;
      const moved = "if i == at then return 'new' elseif i < at or i > n + 1 then return was[i] end";
      assert.equal(run(`${table} ${begin} ${insert} ${compare(`${moved} return was[i - 1]`)}`), "same", at);
    }
    assert.equal(
      run(`${table} return select('#', table.remove(t, 0)) + select('#', table.remove(t, -500))`),
      0,
    );
  }
});

test("they take functions of the library, and refuse wrong arguments, as Lua's own", async () => {
  const { run } = await open(0);
  assert.equal(run("return table.foreachi({5, 6}, math.max)"), 5);
  assert.equal(run("local t = {2, 1} table.sort(t, math.max) return t[1]"), 1);
  assert.match(run("table.remove(nil, 1)") as string, /^ERR user_script:1: bad argument #1 to 'remove'/);
  assert.match(run(`${sparse(10)} table.remove(t, 'x')`) as string, /bad argument #2 to 'remove'/);
  assert.match(run(`${sparse(10)} table.insert(t, 'x', 1)`) as string, /bad argument #2/);
  assert.match(run(`${sparse(10)} table.insert(t, 1, 2, 3)`) as string, /wrong number of arguments/);
  assert.match(run("table.sort({}, 1)") as string, /^ERR user_script:1: bad argument #2 to 'sort'/);
});

/** A table `t` of `count` strings that differ only behind their first 10,000 bytes. */
const longStrings = (count: number): string =>
  `local t, s = {}, ('a'):rep(1e4) for i = 1, ${count} do t[i] = s .. (1000 + i * 7 % ${count}) end`;

test("a plain sort of long strings is stopped when the script's time is over", async () => {
  const { run } = await open(2);
  assert.equal(run(`${longStrings(1000)} return #t`), 1000);
  for (const call of ["table.sort(t)", "table.sort(t, nil)"]) {
    assert.throws(() => run(`${longStrings(1000)} ${call}`), /ran for longer than/);
  }
});

test("a plain sort of long strings has Lua's order and errors", async () => {
  const { run } = await open(0);
  const check = "for i = 1, 1000 do if t[i] ~= s .. (999 + i) then return i end end return 'sorted'";
  assert.equal(run(`${longStrings(1000)} table.sort(t) ${check}`), "sorted");
  const errorOf = (value: string): Reply => run(`${longStrings(1000)} t[3] = ${value} table.sort(t)`);
  assert.equal(errorOf("1"), "ERR attempt to compare number with string");
  assert.equal(errorOf("nil"), "ERR attempt to compare nil with string");
});

test("errors of table.insert name the script's line and the function, as Lua's own", async () => {
  const { run } = await open(0);
  for (const [call, problem] of [
    ["table.insert(nil, 1)", "bad argument #1 to 'insert' (table expected, got nil)"],
    ["table.insert(nil, 1, 1)", "bad argument #1 to 'insert' (table expected, got nil)"],
    ["return table.insert()", "bad argument #1 to 'insert' (table expected, got no value)"],
    ["table.insert({}, 'x', 1)", "bad argument #2 to 'insert' (number expected, got string)"],
    ["table.insert({})", "wrong number of arguments to 'insert'"],
    ["table.insert({}, 1, 2, 3)", "wrong number of arguments to 'insert'"],
  ]) {
    assert.equal(run(call), `ERR user_script:1: ${problem}`);
  }
});
