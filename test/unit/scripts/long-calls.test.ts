/** Commands and replies of a script that take many steps, on a clock that ends a step at each look. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../src/codec/byte-writer.js";
import { spanOf } from "../../../src/collections/node.js";
import { LongList, MapReply, PairsReply, type Reply, Slice } from "../../../src/commands/reply.js";
import { encodeReply, replyBytesOf } from "../../../src/commands/reply-encoding.js";
import { TooLongForTurn } from "../../../src/commands/script-runner.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { countUpTo, type Work } from "../../../src/core/work.js";
import { LuaEngine, RunningScript, type RunOptions } from "../../../src/scripts/engine.js";
import { SteppedCommand } from "../../../src/scripts/host.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { countKept } from "./kept-values.js";

const STEPS = 20;
const ITEMS = 30_000;

function* slowly(end: () => Reply): Work<Reply> {
  yield* countUpTo(STEPS, () => undefined, 1);
  return end();
}

const missing = new Error("not at hand");
const MEGABYTE = new Slice(latin1ToBytes("x".repeat(2 ** 20)), 0, 2 ** 20);

const numbers = (): LongList => new LongList(ITEMS, 0, (i) => i + 1);
/** As `XREAD` and `XINFO` answer. */
const around = (list: Reply): Reply => [
  new PairsReply([
    ["short", [1, null]],
    ["long", list],
  ]),
  new MapReply([["inner", [new MapReply([["long", list]])]]]),
  "last",
];

/** By the name that a script calls. */
const COMMANDS: Readonly<Record<string, () => Reply>> = {
  number: () => 7,
  failing: () => new MinikeyError("BAD_REQUEST", "late"),
  list: numbers,
  nested: () => around(numbers()),
  "nested at once": () => around(numbers().toArray()),
  huge: () => new LongList(ITEMS, 0, (i) => new Slice(MEGABYTE.bytes, i, MEGABYTE.end)),
  throwing() {
    throw missing;
  },
};

async function open() {
  const clock = { timeMs: 0, msALook: 1 };
  const lua = await LuaEngine.load(() => (clock.timeMs += clock.msALook));
  const optionsOf = (source: string): RunOptions => ({
    name: lua.compiled.load(latin1ToBytes(source)),
    keys: [spanOf(latin1ToBytes("key"))],
    args: [],
    seed: 1,
    call: (args) => new SteppedCommand(slowly(COMMANDS[args.key(0)])),
    mayCall: () => true,
    log: () => undefined,
  });
  const inSteps = (source: string): { reply: Reply; steps: number } => {
    const script = new RunningScript(optionsOf(source));
    for (let steps = 1; ; steps += 1) {
      const reply = lua.step(script);
      if (reply !== undefined) return { reply, steps };
      // Others run in between, and collect what nobody holds.
      if (steps < 4 * STEPS) lua.run(optionsOf("collectgarbage()"), Number.POSITIVE_INFINITY);
    }
  };
  const atOnce = (source: string): Reply => lua.run(optionsOf(source), Number.POSITIVE_INFINITY);
  return { lua, clock, optionsOf, inSteps, atOnce };
}

function encoded(reply: Reply): string {
  const writer = new ByteWriter();
  encodeReply(writer, reply);
  return writer.toBytes().latin1Slice();
}

test("a script pauses amid a command, and gets its result or its error as at once", async () => {
  const { inSteps, atOnce } = await open();
  for (const command of ["number", "failing", "list"]) {
    for (const call of [`redis.call('${command}')`, `redis.pcall('${command}')`]) {
      for (const source of [
        `\nreturn ${call}`,
        `local before, result, none = 1, ${call} return {before, result, none == nil, KEYS[1]}`,
        `return {pcall(function() return select(2, pcall(function() return 1, ${call} end)) end)}`,
        `return {xpcall(function() ${call} return 'passed' end, type), redis.call('number')}`,
      ]) {
        const { reply, steps } = inSteps(source);
        assert.ok(encoded(reply) === encoded(atOnce(source)), source);
        assert.ok(steps >= STEPS, `${source}: ${steps} steps`);
      }
    }
  }
});

test("so it does where pcall is given redis.call itself", async () => {
  const { inSteps, atOnce } = await open();
  for (const source of ["return {pcall(redis.call, 'failing')}", "return {pcall(redis.pcall, 'number')}"]) {
    const { reply, steps } = inSteps(source);
    assert.equal(encoded(reply), encoded(atOnce(source)));
    assert.ok(steps >= STEPS, `${source}: ${steps} steps`);
  }
});

test("where it cannot pause, the command is carried out without", async () => {
  const { inSteps } = await open();
  assert.deepEqual(inSteps("return coroutine.wrap(function() return #redis.call('list') end)()"), {
    reply: ITEMS,
    steps: 1,
  });
});

test("a long list takes steps on its way in", async () => {
  const { reply, steps } = (await open()).inSteps(
    "local t = redis.call('list') return {#t, t[1], t[1025], t[#t]}",
  );
  assert.deepEqual(reply, [ITEMS, 1, 1_025, ITEMS]);
  assert.ok(steps >= STEPS + ITEMS / 64, `${steps} steps`);
});

test("so does one inside other lists and maps", async () => {
  const { inSteps, atOnce } = await open();
  const encoding = (name: string, protocol: number) =>
    `redis.setresp(${protocol}) return cjson.encode(redis.call('${name}'))`;
  const { reply, steps } = inSteps(encoding("nested", 2));
  assert.ok(encoded(reply) === encoded(atOnce(encoding("nested at once", 2))));
  assert.ok(steps >= STEPS + (2 * ITEMS) / 64, `${steps} steps`);
  assert.ok(encoded(atOnce(encoding("nested", 3))) === encoded(atOnce(encoding("nested at once", 3))));
});

test("a long reply takes steps on its way out, and is sent in parts", async () => {
  const { inSteps, atOnce } = await open();
  const made = "local t = cjson.decode('[' .. ('[\"ab\",1],'):rep(9999) .. '\"c\"]')";
  const stepsBefore = inSteps(made).steps;
  for (const [result, partOf] of [
    ["t", (reply: Reply) => reply],
    ["{0, t}", (reply: Reply) => (reply as readonly Reply[])[1]],
  ] as const) {
    const { reply, steps } = inSteps(`${made} return ${result}`);
    const whole = atOnce(`${made} return ${result}`);
    assert.ok(encoded(reply) === encoded(whole), result);
    assert.equal(replyBytesOf(reply, 64), replyBytesOf(whole, 64));
    assert.ok(partOf(reply) instanceof LongList);
    assert.ok(steps - stepsBefore > 25, `${steps - stepsBefore} steps`);
  }
  for (const result of [
    "{1, err = 'ERR e'}",
    "{{1, ok = 'fine'}, {double = 1}}",
    "{map = {a = 1}}",
    "{1, nil, 3}",
  ])
    assert.equal(encoded(inSteps(`return ${result}`).reply), encoded(atOnce(`return ${result}`)), result);
});

test("the short strings of a long reply are kept without an object each, among items of all other kinds", async () => {
  const { inSteps, atOnce } = await open();
  const source = `local kinds, t = {'', 7, false, {'inner'}, ('x'):rep(1024), ('y'):rep(1025)}, {}
    for i = 1, 12000 do if i % 5 == 0 then t[i] = kinds[i / 5 % 6 + 1] else t[i] = 'item ' .. i end end
    return t`;
  const { reply } = inSteps(source);
  assert.ok(reply instanceof LongList);
  assert.ok(encoded(reply) === encoded(atOnce(source)));
  assert.equal(replyBytesOf(reply, 64), replyBytesOf(atOnce(source), 64));
  assert.notEqual(reply.itemAt(11_000), reply.itemAt(11_000));
});

test("the texts in a long reply count towards a transaction's limit", async () => {
  const { reply } = (await open()).inSteps(
    "local t = {} for i = 1, 9000 do t[i] = {ok = 'fine'} end return t",
  );
  assert.equal(replyBytesOf(reply), 4 * 9_000);
});

test("Lua keeps nothing of a call that is given up at any step, or is too slow to run at once", async (t) => {
  const { lua, clock, optionsOf } = await open();
  const both = ["list", "nested"].map((name) =>
    optionsOf(`return pcall(function() return redis.call('${name}') end)`),
  );
  const kept = countKept(t);
  for (let steps = 1; steps < STEPS + ITEMS / 1_024; steps += 3) {
    const options = both[steps % 2];
    const script = new RunningScript(options);
    for (let i = 0; i < steps; i += 1) assert.equal(lua.step(script), undefined);
    lua.giveUp(script);
    assert.throws(() => lua.run(options, clock.timeMs + steps), TooLongForTurn);
    assert.equal(kept(), 0, `after ${steps} steps`);
  }
});

test("what a command throws after a pause goes through pcall, and a reply without room stops a script that does not catch that", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { inSteps, atOnce, clock } = await open();
  assert.throws(() => inSteps("pcall(function() redis.call('throwing') end)"), missing);
  clock.msALook = 1 / 2;
  assert.throws(() => inSteps("return #redis.call('huge')"), /not enough memory/);
  assert.equal(inSteps("return pcall(function() redis.call('huge') end) and 1 or -1").reply, -1);
  assert.equal(atOnce("return #redis.call('list')"), ITEMS);
});
