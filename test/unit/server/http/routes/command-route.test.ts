import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request, type ServerResponse } from "node:http";
import { text as textOf } from "node:stream/consumers";
import { describe, it } from "node:test";
import { LongList } from "../../../../../src/commands/reply.js";
import type { Args } from "../../../../../src/commands/types.js";
import type { ReplySink, RequestContext } from "../../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../../src/platform/clock.js";
import { silentLogger } from "../../../../../src/platform/logger.js";
import { accessTo } from "../../../../../src/server/access-to.js";
import { HeldBytes } from "../../../../../src/server/http/bodies/body.js";
import { MemoryDatabase } from "../../../../support/memory-database.js";
import { startHarness, until } from "../harness.js";

describe("POST /command", () => {
  it("carries out any command, and several in their order", async (t) => {
    const { send } = await startHarness(t);
    const run = async (body: object, path = "/command") => (await send("POST", path, { body })).json();
    assert.deepEqual(await run({ command: ["SET", "a", 5] }), { reply: "OK" });
    assert.deepEqual(await run({ commands: [["INCR", "a"], ["GET", "a"], ["GET", "none"], ["INCR"]] }), {
      replies: [6, "6", null, { error: "wrong number of arguments for 'incr' command", code: "WRONG_ARITY" }],
    });
    assert.deepEqual(await run({ command: ["set", { base64: "/w==" }, { base64: "AP8=" }] }), {
      reply: "OK",
    });
    assert.deepEqual(await run({ command: ["GET", { base64: "/w==" }] }), { reply: { base64: "AP8=" } });
    assert.deepEqual(await run({ command: ["ACL", "WHOAMI"] }, "/keyspaces/default/command"), {
      reply: "default",
    });
    assert.deepEqual(await run({ command: ["SET", "big", "9223372036854775806"] }), { reply: "OK" });
    assert.deepEqual(await run({ command: ["INCR", "big"] }), { reply: "9223372036854775807" });
  });

  it("has one order for the commands of a request, by which a stale read waits for the write before it", async (t) => {
    const { send, database } = await startHarness(t);
    const commands = [
      ["SET", "k", "v"],
      ["GET", "k"],
    ];
    await send("POST", "/command?consistency=one", { body: { commands } });
    const [write, read] = database.contexts.slice(-2);
    assert.ok(write.order !== undefined && read.order === write.order && read.readLevel === "one");
  });

  it("refuses a request of several commands as a whole for a level that there is not", async (t) => {
    const { send, database } = await startHarness(t);
    const before = database.contexts.length;
    const answer = await send("POST", "/command?consistency=foo", {
      body: { commands: [["SET", "k", "v"]] },
    });
    assert.equal(answer.status, 400);
    assert.equal(database.contexts.length, before);
  });

  it("flushes all keyspaces at the level that the request names", async (t) => {
    const { send, database } = await startHarness(t);
    const answer = await send("POST", "/command?consistency=all", { body: { command: ["FLUSHALL"] } });
    assert.deepEqual(answer.json(), { reply: "OK" });
    assert.deepEqual(new Set(database.contexts.map(({ writeLevel }) => writeLevel)), new Set(["all"]));
  });

  it("lets others have their turn between commands that take time and wait for nothing", async (t) => {
    const { send, database, clock } = await startHarness(t);
    const events: string[] = [];
    t.mock.method(database, "submit", (_args: Args, _context: RequestContext, sink: ReplySink) => {
      if (events.length === 0) setImmediate(() => events.push("others"));
      events.push("command");
      clock.advance(3);
      sink.onReply(null);
    });
    const commands = ["a", "b", "c"].map((key) => ["GET", key]);
    const answer = await send("POST", "/command", { body: { commands } });
    assert.deepEqual(answer.json(), { replies: [null, null, null] });
    assert.deepEqual(events, ["command", "command", "others", "command"]);
  });

  it("tells a map as pairs where the object would look like an error, or like bytes", async (t) => {
    const { send } = await startHarness(t);
    const told = async (...fields: string[]) => {
      const commands = [
        ["DEL", "h"],
        ["HSET", "h", ...fields],
        ["HGETALL", "h"],
      ];
      return ((await send("POST", "/command", { body: { commands } })).json() as { replies: unknown[] })
        .replies[2];
    };
    assert.deepEqual(await told("error", "late", "id", "7"), { error: "late", id: "7" });
    assert.deepEqual(await told("base64", "AP8="), [["base64", "AP8="]]);
    const pairs = await told("error", "late", "code", "7");
    assert.ok(Array.isArray(pairs));
    assert.deepEqual(Object.fromEntries(pairs), { error: "late", code: "7" });
  });

  it("carries out scripts, also after a node's first", async (t) => {
    const clock = systemClock();
    const { send } = await startHarness(t, { database: new MemoryDatabase({ clock }), clock });
    const script = ["EVAL", "return redis.call('INCR', KEYS[1])", 1, "n"];
    const answer = await send("POST", "/command", { body: { commands: [script, script] } });
    assert.deepEqual(answer.json(), { replies: [1, 2] });
  });

  it("holds a script to its user's rights, its level and the bound on replies, and takes a deep one", async (t) => {
    const clock = systemClock();
    const database = new MemoryDatabase({ clock });
    const { send } = await startHarness(t, { database, clock });
    const run = async (words: readonly string[], query = "", headers = {}) =>
      (await send("POST", `/command${query}`, { headers, body: { command: [...words, "0"] } })).text;
    const deep = await run(["EVAL", "local t = {} for i = 1, 40 do t = {t} end return t"]);
    assert.equal(deep, `{"reply":${"[".repeat(41)}${"]".repeat(41)}}`);
    assert.match(await run(["EVAL_RO", "return string.rep('x', 3e6)"]), /VALUE_TOO_LARGE/);
    const submit = t.mock.method(database, "submit");
    await run(["EVAL", "return redis.call('SET', 'secret', 1)"], "?consistency=all");
    assert.equal(submit.mock.calls[0].arguments[1].writeLevel, "all");

    const access = accessTo({ database, clock, logger: silentLogger });
    await access.setUser("app", ["on", ">p", "+eval", "+get", "~app:*"]);
    const asApp = async (call: string) =>
      await run(["EVAL", `return redis.call(${call})`], "", { authorization: `Basic ${btoa("app:p")}` });
    assert.equal(await asApp("'GET', 'app:1'"), '{"reply":null}');
    for (const call of ["'GET', 'secret'", "'SET', 'app:1', 'x'"])
      assert.match(await asApp(call), /"error":.*(?:permission|can't)/);
  });

  it("refuses what it cannot do, and says why", async (t) => {
    const { send } = await startHarness(t);
    const cases: readonly (readonly [object, number, RegExp])[] = [
      [{ command: ["NOPE"] }, 400, /unknown command 'NOPE'/],
      [{ command: ["SELECT", 1] }, 400, /SELECT is about a connection/],
      [{ command: [] }, 400, /a list of words/],
      [{ command: ["GET", null] }, 400, /a word is a text/],
      [{ command: ["GET", { base64: "?" }] }, 400, /a word is a text/],
      [{ command: ["GET", "a"], commands: [] }, 400, /expected "command"/],
      [{}, 400, /expected "command"/],
      [{ commands: Array.from({ length: 1001 }, () => ["PING"]) }, 400, /at most 1000/],
    ];
    for (const [body, status, text] of cases) {
      const answer = await send("POST", "/command", { body });
      assert.equal(answer.status, status, answer.text);
      assert.match((answer.json() as { error: string }).error, text);
    }
  });

  it("carries out nothing where commands rest on a SELECT or the like", async (t) => {
    const { send } = await startHarness(t);
    for (const setting of [
      ["select", 5],
      ["AUTH", "app", "secret"],
      ["CONSISTENCY", "WRITE", "all"],
    ]) {
      const answer = await send("POST", "/command", {
        body: { commands: [["PING"], setting, ["SET", "k", "v"]] },
      });
      assert.equal(answer.status, 400, answer.text);
    }
    assert.deepEqual((await send("POST", "/command", { body: { command: ["DBSIZE"] } })).json(), {
      reply: 0,
    });
  });

  it("counts for WAIT only replicas that have confirmed what the request has written", async (t) => {
    const database = new MemoryDatabase({ clock: systemClock() });
    const { send } = await startHarness(t, { database });
    // Of three replicas, one never confirms.
    database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
    const commands = [
      ["SET", "k", "v"],
      ["WAIT", 2, 0],
      ["WAITAOF", 1, 2, 0],
    ];
    assert.deepEqual((await send("POST", "/command", { body: { commands } })).json(), {
      replies: ["OK", 1, [1, 1]],
    });
  });

  it("takes numbers as they are written", async (t) => {
    const { send } = await startHarness(t);
    const headers = { "content-type": "application/json" };
    const body = '{"command":["SET","id-1 2",12345678901234567890]}';
    assert.equal((await send("POST", "/command", { headers, body })).status, 200);
    const stored = (await send("POST", "/command", { body: { command: ["GET", "id-1 2"] } })).json();
    assert.deepEqual(stored, { reply: "12345678901234567890" });
  });

  it("carries out nothing of a transaction that it refuses", async (t) => {
    const { send } = await startHarness(t);
    const commands = [["MULTI"], ["INCR", "a"], ["EXEC"], ["GET", "a"]];
    const { replies } = (await send("POST", "/command", { body: { commands } })).json() as {
      replies: unknown[];
    };
    assert.match(JSON.stringify(replies[0]), /MULTI is not supported/);
    assert.match(JSON.stringify(replies[1]), /not carried out/);
    assert.equal(replies[3], null);
  });

  it("tells what a write has answered, and does no more when there is no room for its reply", async (t) => {
    const { send } = await startHarness(t);
    const value = "x".repeat(2_500_000);
    await send("PUT", "/kv/long", { body: { value } });
    const body = {
      commands: [
        ["GETDEL", "long"],
        ["INCR", "a"],
      ],
    };
    const { replies } = (await send("POST", "/command", { body })).json() as { replies: unknown[] };
    assert.equal(replies[0], value);
    assert.match(JSON.stringify(replies[1]), /not carried out: the replies/);
    assert.deepEqual((await send("POST", "/command", { body: { command: ["GET", "a"] } })).json(), {
      reply: null,
    });
  });

  it("makes a long reply in slices, no faster than its client takes them", async (t) => {
    const { send, server, database } = await startHarness(t);
    const [length, item] = [64_000, "x".repeat(1_000)];
    const seen = { items: 0, ofTurn: 0, ofTurnMax: 0 };
    const itemAt = (): string => {
      if (seen.ofTurn === 0) setImmediate(() => (seen.ofTurn = 0));
      seen.items += 1;
      seen.ofTurn += 1;
      seen.ofTurnMax = Math.max(seen.ofTurnMax, seen.ofTurn);
      return item;
    };
    const list = new LongList(length, length * item.length, itemAt);
    t.mock.method(database, "submit", (...[, , sink]: Parameters<typeof database.submit>) =>
      sink.onReply(list),
    );
    const headers = { "content-type": "application/json" };
    const asked = request({
      host: "127.0.0.1",
      port: server.port,
      method: "POST",
      path: "/command",
      headers,
    });
    asked.end(JSON.stringify({ command: ["LPOP", "list", length] }));
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    const counted = seen.items;
    // Each of these takes a turn at least, which is enough for a slice.
    for (let i = 0; i < 1_000; i += 1) await send("GET", "/health");
    assert.ok(seen.items - counted < length / 2, `${seen.items - counted} items that nobody has taken`);
    const expected = JSON.stringify({ reply: Array.from({ length }, () => item) });
    assert.equal(response.headers["content-length"], String(expected.length));
    assert.ok((await textOf(response)) === expected);
    assert.ok(seen.ofTurnMax <= 1_000, `${seen.ofTurnMax} items in one turn`);
  });

  it("holds a long reply against the bound on all requests until its client leaves", async (t) => {
    const { send, server, errors } = await startHarness(t, { limits: { heldBytesMax: 1_000_000 } });
    const headers = { "content-type": "application/json" };
    const asked = request({
      host: "127.0.0.1",
      port: server.port,
      method: "POST",
      path: "/command",
      headers,
    });
    asked.end(JSON.stringify({ command: ["EVAL", "return ('\\1'):rep(8e6)", 0] }));
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    const ping = async () => (await send("POST", "/command", { body: { command: ["PING"] } })).status;
    assert.equal(await ping(), 429);
    response.destroy();
    await until(async () => (await ping()) === 200);
    assert.deepEqual(errors, []);
  });

  it("counts the JSON that it keeps of a reply among the held bytes", async (t) => {
    const { send } = await startHarness(t);
    const open = Reflect.get(HeldBytes.prototype, "open");
    let heldAtEndBytes = 0;
    t.mock.method(HeldBytes.prototype, "open", function (this: HeldBytes, response: ServerResponse) {
      response.prependListener("finish", () => (heldAtEndBytes = this.total));
      return open.call(this, response);
    });
    // JSON takes six bytes for each of these.
    const body = { command: ["EVAL", "return ('\\1'):rep(5e5)", 0] };
    const { bytes } = await send("POST", "/command", { body });
    await until(() => heldAtEndBytes > 0);
    assert.ok(heldAtEndBytes >= bytes.length, `${heldAtEndBytes} bytes for a body of ${bytes.length}`);
  });

  it("tells all that a script or a pop has answered, however long", async (t) => {
    const { send } = await startHarness(t);
    const fill = "for i = 1, 20000 do redis.call('RPUSH', 'list', i .. ('é'):rep(100)) end";
    await send("POST", "/command", { body: { command: ["EVAL", fill, 0] } });
    const popped = await send("POST", "/command", {
      body: { commands: [["PING"], ["LPOP", "list", 20_000]] },
    });
    const items = Array.from({ length: 20_000 }, (_, i) => `${i + 1}${"é".repeat(100)}`);
    assert.ok(popped.text === JSON.stringify({ replies: ["PONG", items] }));
    const script = await send("POST", "/command", {
      body: { command: ["EVAL", "return ('\\1'):rep(3e6)", 0] },
    });
    assert.ok(script.text === JSON.stringify({ reply: "\u0001".repeat(3e6) }));
  });

  it("refuses a read whose reply is beyond the bound", async (t) => {
    const { send } = await startHarness(t);
    await send("PUT", "/kv/long", { body: { value: "x".repeat(1_500_000) } });
    const run = async (body: object) => await send("POST", "/command", { body });
    assert.equal((await run({ command: ["GET", "long"] })).status, 200);
    const { replies } = (
      await run({
        commands: [
          ["GET", "long"],
          ["GET", "long"],
          ["STRLEN", "long"],
        ],
      })
    ).json() as {
      replies: readonly unknown[];
    };
    assert.match(JSON.stringify(replies[1]), /too long: ask for less/);
    assert.equal(replies[2], 1_500_000);
  });
});
