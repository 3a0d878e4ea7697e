/** Which scripts a node knows, and what becomes of one that runs out of memory. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { LuaScripts, SOURCES_BYTES_MAX } from "../../../../src/scripts/scripts.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";

/** Sends all at once, and returns the replies as they came. */
async function open(t: TestContext) {
  const clock = new HandClock();
  const database = new MemoryDatabase({ clock });
  await database.scripts.prepare();
  const server = await startMemoryServer(0, database, clock);
  const connection = await RawConnection.open(Number(server.address.split(":")[1]));
  t.after(async () => {
    connection.close();
    await server.stop();
  });
  const send = async (...commands: readonly string[][]) => {
    connection.send(Buffer.concat(commands.map(encodeRequest)));
    return await Promise.all(commands.map(async () => String(await connection.reply()).trimEnd()));
  };
  return { database, send };
}

/** Six of them are more than is kept compiled. */
const large = (i: number): string[] => ["EVAL", `return ${i} -- ${"x".repeat(800_000)}`, "0"];
const SIX = [1, 2, 3, 4, 5, 6];

test("a script is found, and one that has begun is carried out, however many others have come since", async (t) => {
  const { send } = await open(t);
  const [loaded] = await send(["SCRIPT", "LOAD", "return 7"]);
  const replies = await send(["MULTI"], ...SIX.map(large), ["EXEC"], ["EVALSHA", loaded.slice(-40), "0"]);
  assert.deepEqual(replies.slice(-2), [["*6", ...SIX.map((i) => `:${i}`)].join("\r\n"), ":7"]);
});

test("a script that has begun is carried out though all are flushed, and is unknown afterwards", async (t) => {
  const { database, send } = await open(t);
  const { scripts } = database;
  const carryOut = scripts.carryOut.bind(scripts);
  t.mock.method(scripts, "carryOut", (...run: Parameters<typeof carryOut>) => {
    scripts.flush();
    return carryOut(...run);
  });
  const [loaded, reply] = await send(["SCRIPT", "LOAD", "return 7"], ["EVAL", "return 7", "0"]);
  assert.equal(reply, ":7");
  assert.match((await send(["EVALSHA", loaded.slice(-40), "0"]))[0], /^-NOSCRIPT/);
});

test("beyond their bound, the texts that were not used for longest are forgotten", () => {
  const sources = new LuaScripts({ seed: 1, nowMs: () => 0 });
  const third = latin1ToBytes("x".repeat(SOURCES_BYTES_MAX / 3 - 1_024));
  for (const name of ["a", "b", "c", "a", "b", "d"]) sources.keep(name, third);
  assert.deepEqual(
    ["a", "b", "c", "d"].filter((name) => sources.has(name)),
    ["a", "b", "d"],
  );
});

test("a script that ends for want of memory has written nothing", async (t) => {
  const { send } = await open(t);
  t.mock.method(performance, "now", () => 0);
  const script = "redis.call('SET', 'k', 1) return #string.rep(string.rep('x', 2^20), 2^10)";
  assert.deepEqual(await send(["EVAL", script, "0"], ["EXISTS", "k"]), ["-ERR not enough memory", ":0"]);
});

test("a script that may only read publishes nothing", async (t) => {
  const { send } = await open(t);
  const [reply] = await send(["EVAL_RO", "return redis.call('PUBLISH', 'c', 1)", "0"]);
  assert.match(reply, /^-ERR Write commands are not allowed from read-only scripts/);
});
