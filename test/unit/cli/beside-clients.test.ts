/** `load`, `export` and `import` take several commands for a key. Here a client writes that key between two of them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../../src/client/connect.js";
import { type Args, makeArgs } from "../../../src/commands/types.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { keyspaceId } from "../../../src/core/ids.js";
import { listOf } from "../../../src/core/lists.js";
import { systemClock } from "../../../src/platform/clock.js";
import { MemoryDatabase } from "../../support/memory-database.js";
import { startMemoryServer } from "../../support/memory-server.js";
import { encodeRequest } from "../../support/raw-replies.js";
import { runMinikey } from "../../support/run-minikey.js";
import { ScriptedNode } from "../client/scripted-node.js";

const hasWord = (args: Args, word: string): boolean => listOf(args.count, (i) => args.key(i)).includes(word);

async function start(t: TestContext) {
  const database = new MemoryDatabase({ clock: systemClock() });
  const server = await startMemoryServer(0, database);
  const client = connect(server.address);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  const execute = database.execute.bind(database);
  /** Carries `line` out right behind the first command that has one of these words. */
  const interfere = (words: readonly string[], line: string): void => {
    const { mock } = t.mock.method(database, "execute", (...asked: Parameters<typeof execute>) => {
      if (!words.some((word) => hasWord(asked[0], word))) return execute(...asked);
      mock.restore();
      const reply = execute(...asked);
      execute(makeArgs(line.split(" ")), keyspaceId(0));
      return reply;
    });
  };
  return { database, client, interfere, execute, to: ["--connect", server.address] };
}

for (const push of ["RPUSH", "LPUSH"]) {
  test(`an ${push} between two parts of a list that is loaded cuts nothing off, and is told`, async (t) => {
    const { client, interfere, to } = await start(t);
    interfere(["KV.FILL"], `${push} jobs pushed`);
    const input =
      '{"key":"jobs","type":"list","value":["a"]}\n{"key":"jobs","type":"list","after":1,"value":["b"]}\n';
    const { status, err } = await runMinikey(["load", "-", ...to], input);
    assert.equal(status, 1);
    assert.match(err, /somebody else has changed the list meanwhile; "jobs" is left incomplete/);
    assert.deepEqual(((await client.command("LRANGE", "jobs", 0, -1)) as string[]).toSorted(), [
      "a",
      "pushed",
    ]);
  });
}

const EXPIRED = encodeRequest(["SET", "session", "old", "PXAT", "1700000000000"]);

test("a key that is set anew as its expiry is put back, at the end of a load, stays", async (t) => {
  const { client, interfere, to } = await start(t);
  interfere(["PEXPIRETIME", "SCRIPT.RUN"], "SET session new");
  assert.equal((await runMinikey(["load", "-", ...to], EXPIRED)).status, 0);
  assert.equal(await client.command("GET", "session"), "new");
});

test("where scripts are refused, expiries are put back without", async (t) => {
  const { database, client, execute, to } = await start(t);
  t.mock.method(database, "execute", (...asked: Parameters<typeof execute>) =>
    hasWord(asked[0], "SCRIPT.RUN") ? new MinikeyError("UNSUPPORTED", "no scripts here") : execute(...asked),
  );
  assert.equal((await runMinikey(["load", "-", ...to], EXPIRED)).status, 0);
  assert.equal(await client.command("EXISTS", "session"), 0);
});

for (const [write, lines] of [
  ["SET long done", ['{"key":"long","value":"done"}']],
  ["DEL long", []],
] as const) {
  test(`an export has and counts what ${write} leaves of a list that it has begun to read`, async (t) => {
    const { client, interfere, to } = await start(t);
    await client.command("RPUSH", "long", ...listOf(3_000, () => "x".repeat(100)));
    interfere([`${128 * 1024}`], write);
    const { out, err } = await runMinikey(["export", "-", ...to]);
    assert.deepEqual(out.split("\n").slice(0, -1), lines);
    assert.match(err, new RegExp(`^exported ${lines.length} record`));
  });
}

/** A Redis whose only key is gone when `GETRANGE` asks for it, and there again right afterwards. */
const flickering =
  (replyToGet: string) =>
  (command: string): string =>
    ({
      INFO: "$23\r\nredis_mode:standalone\r\n\r\n",
      SCAN: "*2\r\n$1\r\n0\r\n*1\r\n$4\r\nlock\r\n",
      GETRANGE: "$0\r\n\r\n",
      PEXPIRETIME: ":-1\r\n",
      DBSIZE: ":1\r\n",
      GET: replyToGet,
    })[command.split(" ")[0]] ?? "-ERR unknown command\r\n";

for (const [what, replyToGet, value] of [
  ["asks again for a string that seems empty", "$5\r\ntoken\r\n", "token"],
  ["takes it as empty without the right to GET", "-NOPERM no\r\n", ""],
]) {
  test(`an import ${what}`, async (t) => {
    const { client, to } = await start(t);
    const redis = await ScriptedNode.start(flickering(replyToGet));
    t.after(() => redis.stop());
    const { status, err } = await runMinikey(["import", `redis://${redis.address}`, ...to]);
    assert.equal(status, 0, err);
    assert.equal(await client.command("GET", "lock"), value);
  });
}
