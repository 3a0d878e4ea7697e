/** Many commands on the same keys of an append-only file: in few requests, each once, whatever becomes of an answer. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Endpoints } from "../../../../src/cli/endpoints.js";
import { CommandReplay } from "../../../../src/cli/load/command-replay.js";
import { DeferredExpiries } from "../../../../src/cli/load/deferred-expiries.js";
import { connect } from "../../../../src/client/connect.js";
import type { FailoverChannel } from "../../../../src/client/failover-channel.js";
import type { WireReply } from "../../../../src/client/wire.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { startMemoryServer } from "../../../support/memory-server.js";

/** Answers in the server's place. `carryOut` may be called later, too. */
type OnScript = (carryOut: () => Promise<WireReply>) => Promise<WireReply>;

const LOST = new MinikeyError("OUTCOME_UNKNOWN", "no answer");
/** `EVAL script 1 key number` */
const EMPTY_SCRIPT_WORDS = 5;

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);
const pushes = (count: number): string[] => numbers(count).map((i) => `RPUSH list ${i}`);

/** `onScripts`: for the first scripts that hold commands, in turn. */
async function start(t: TestContext, ...onScripts: OnScript[]) {
  const server = await startMemoryServer();
  const client = connect(server.address);
  const direct = new Endpoints([server.address]);
  const side = direct.open({});
  t.after(async () => {
    await Promise.all([client.close(), side.close()]);
    await server.stop();
  });
  let requests = 0;
  const intercept = (channel: FailoverChannel): FailoverChannel => {
    const submit = channel.submit.bind(channel);
    channel.submit = (request) => {
      requests += 1;
      const { args } = request;
      const onScript = args[0] === "EVAL" && args.length > EMPTY_SCRIPT_WORDS ? onScripts.shift() : undefined;
      const carryOut = () => new Promise<WireReply>((onReply) => side.submit({ ...request, onReply }));
      if (onScript === undefined) submit(request);
      else onScript(carryOut).then(request.onReply, assert.ifError);
    };
    return channel;
  };
  const endpoints = new Endpoints([server.address]);
  endpoints.open = (options) => intercept(direct.open(options));
  const list = () => client.command("LRANGE", "list", 0, -1);
  return { endpoints, client, list, requests: () => requests };
}

/** Each line is in database 0, unless `databaseOf` says otherwise. */
async function replay(endpoints: Endpoints, lines: readonly string[], databaseOf = (_index: number) => 0) {
  const target = { endpoints, timeoutMs: 10_000, keyspace: undefined };
  const expiries = new DeferredExpiries(target);
  const bad: string[] = [];
  const commands = new CommandReplay({
    ...target,
    expiries,
    onBad: ({ line, reason }) => bad.push(`${line}: ${reason}`),
  });
  try {
    for (const [i, line] of lines.entries()) {
      const words = line.split(" ");
      const bytes = words.map((word) => latin1ToBytes(word));
      await commands.run({ name: words[0], words: bytes, database: databaseOf(i), line: i + 1 });
    }
    await commands.idle();
  } finally {
    await expiries.restore();
    await commands.close();
  }
  return { count: commands.count, bad };
}

test("commands of one key share their requests, and no other key stays behind", async (t) => {
  const { endpoints, client, list, requests } = await start(t);
  assert.deepEqual(await replay(endpoints, pushes(2_500)), { count: 2_500, bad: [] });
  assert.ok(requests() < 25, `${requests()} requests`);
  assert.deepEqual(await list(), numbers(2_500));
  assert.deepEqual(await client.command("KEYS", "*"), ["list"]);
});

test("so do those of databases that take turns", async (t) => {
  const { endpoints, list, requests } = await start(t);
  assert.deepEqual(await replay(endpoints, pushes(200), (i) => i % 2), { count: 200, bad: [] });
  assert.ok(requests() < 25, `${requests()} requests`);
  const even = numbers(200).filter((_, i) => i % 2 === 0);
  assert.deepEqual(await list(), even);
});

test("a command that fails among them is reported as by itself, and the others go on together", async (t) => {
  const { endpoints, list, requests } = await start(t);
  const lines = pushes(200).toSpliced(50, 0, "INCR list", "RPUSH list");
  assert.deepEqual(await replay(endpoints, lines), {
    count: 200,
    bad: [
      "51: Operation against a key holding the wrong kind of value",
      "52: wrong number of arguments for 'rpush' command",
    ],
  });
  assert.ok(requests() < 25, `${requests()} requests`);
  assert.deepEqual(await list(), numbers(200));
});

test("a command of more words than a script takes keeps its place", async (t) => {
  const { endpoints, list } = await start(t);
  const lines = [...pushes(10), `RPUSH list ${numbers(9_000).join(" ")}`, ...pushes(10)];
  assert.deepEqual(await replay(endpoints, lines), { count: 21, bad: [] });
  assert.deepEqual(await list(), [...numbers(10), ...numbers(9_000), ...numbers(10)]);
});

test("a key that is too long keeps no other command out of its script", async (t) => {
  const { endpoints, list, requests } = await start(t);
  const { count, bad } = await replay(endpoints, [...pushes(200), `SET ${"k".repeat(2_000)} v`]);
  assert.deepEqual([count, bad], [200, ["201: key of 2000 bytes is larger than the limit of 1024 bytes"]]);
  assert.ok(requests() < 15, `${requests()} requests`);
  assert.deepEqual(await list(), numbers(200));
});

test("commands that write too much for one script go in shorter ones", async (t) => {
  const { endpoints, client, requests } = await start(t);
  // Each counts as writing the whole string.
  const lines = [`SET log ${"x".repeat(100_000)}`, ...numbers(1_000).map(() => "APPEND log y")];
  assert.deepEqual(await replay(endpoints, lines), { count: 1_001, bad: [] });
  assert.ok(requests() < 25, `${requests()} requests`);
  assert.equal(await client.command("STRLEN", "log"), 101_000);
});

test("a script whose answer is lost counts once", async (t) => {
  const { endpoints, list } = await start(t, async (carryOut) => {
    await carryOut();
    return LOST;
  });
  assert.deepEqual(await replay(endpoints, pushes(20)), { count: 20, bad: [] });
  assert.deepEqual(await list(), numbers(20));
});

test("a script that was given up does nothing when it arrives after all", async (t) => {
  const late: (() => Promise<WireReply>)[] = [];
  const holdUp: OnScript = (carryOut) => {
    late.push(carryOut);
    return Promise.resolve(LOST);
  };
  const { endpoints, list } = await start(t, holdUp, async (carryOut) => {
    await late[0]();
    return await carryOut();
  });
  assert.deepEqual(await replay(endpoints, pushes(20)), { count: 20, bad: [] });
  await late[0]();
  assert.deepEqual(await list(), numbers(20));
});

test("where scripts are refused, the commands go one after the other", async (t) => {
  const refuse: OnScript = () => Promise.resolve(new MinikeyError("NO_PERMISSION", "not this key"));
  const { endpoints, list, requests } = await start(t, ...Array.from({ length: 50 }, () => refuse));
  assert.deepEqual(await replay(endpoints, pushes(50)), { count: 50, bad: [] });
  assert.ok(requests() < 75, `${requests()} requests`);
  assert.deepEqual(await list(), numbers(50));
});

test("the load stops, and leaves true expiries, when the progress key cannot tell what became of a script", async (t) => {
  const { endpoints, client, list } = await start(t, async (carryOut) => {
    await carryOut();
    for await (const key of client.scan({ prefix: "minikey:load:" })) await client.command("DEL", key);
    return LOST;
  });
  const soonMs = Date.now() + 3_600_000;
  // The large value ends the first script.
  const lines = [`SET k v PXAT ${soonMs}`, ...pushes(20), `SET large ${"x".repeat(2 ** 20)}`, "DEL k"];
  await assert.rejects(replay(endpoints, lines), { message: "stopped at command 1: no answer" });
  assert.deepEqual(await list(), numbers(20));
  assert.equal(await client.command("PEXPIRETIME", "k"), soonMs);
});
