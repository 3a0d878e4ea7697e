/** The rights of commands that are carried out later than they are taken: over sockets, with a database in memory. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Args, copyArgs } from "../../../../src/commands/types.js";
import type { ReplySink, RequestContext } from "../../../../src/node/protocol/database.js";
import { systemClock } from "../../../../src/platform/clock.js";
import type { Clock } from "../../../../src/ports/clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";
import { wordsOf } from "../../../support/words.js";

/** As a node, it carries a script out after the commands that arrived with it were taken. */
class LateScripts extends MemoryDatabase {
  override submit(args: Args, context: RequestContext, sink: ReplySink): void {
    const selected = { ...context };
    if (args.text(0) === "SCRIPT.RUN") setImmediate(() => super.submit(args, selected, sink));
    else super.submit(args, context, sink);
  }
}

/** Sends the lines in one piece, and resolves with their replies. */
async function ask(connection: RawConnection, ...lines: string[]): Promise<string[]> {
  connection.send(Buffer.concat(lines.map((line) => encodeRequest(wordsOf(line)))));
  const replies: string[] = [];
  while (replies.length < lines.length) replies.push(String(await connection.reply()).trimEnd());
  return replies;
}

/** `app` has logged in as a user with the rules. */
async function start(t: TestContext, rules: string) {
  const database = new LateScripts({ clock: systemClock() });
  const server = await startMemoryServer(0, database);
  const port = Number(server.address.split(":")[1]);
  const [admin, app] = [await RawConnection.open(port), await RawConnection.open(port)];
  t.after(async () => {
    admin.close();
    app.close();
    await server.stop();
  });
  assert.deepEqual(await ask(admin, `ACL SETUSER app on nopass ${rules}`), ["+OK"]);
  assert.deepEqual(await ask(app, "AUTH app any"), ["+OK"]);
  return { database, admin, app };
}

const WRITING_SCRIPT = `EVAL "return redis.call('set', KEYS[1], 1)" 1 k`;

test("a script has the rights of the keyspace that it runs in, whatever is selected behind it", async (t) => {
  const { database, app } = await start(t, "+@all ~* db=0 (+select +eval +get ~* db=1)");
  await database.scripts.prepare();
  const [, alone] = await ask(app, "SELECT 1", WRITING_SCRIPT, "SELECT 0");
  assert.match(alone, /^-.*no permissions/i);
  const inTransaction = await ask(app, "SELECT 1", "MULTI", WRITING_SCRIPT, "EXEC", "SELECT 0");
  assert.match(inTransaction[3], /no permissions/i);
  assert.deepEqual(await ask(app, "SELECT 1", "GET k"), ["+OK", "$-1"]);
});

test("a script keeps its rights when RESET follows it", async (t) => {
  const { database, app } = await start(t, "+@all ~* db=1");
  await database.scripts.prepare();
  assert.deepEqual(await ask(app, "SELECT 1", WRITING_SCRIPT, "RESET"), ["+OK", "+OK", "+RESET"]);
});

const TRANSFER = `EVAL "redis.call('decr', KEYS[1]) return redis.call('incr', KEYS[2])" 2 from to`;

for (const lines of [[TRANSFER], ["MULTI", TRANSFER, "EXEC"]]) {
  test(`a script keeps the rights that its ${lines.at(-1)?.slice(0, 4)} was taken with`, async (t) => {
    const { database, admin, app } = await start(t, "+@all ~*");
    await database.scripts.prepare();
    const held = t.mock.method(database, "submit", (args: Args, context: RequestContext, sink: ReplySink) => {
      held.mock.restore();
      const own = copyArgs(args);
      ask(admin, "ACL SETUSER app resetkeys ~from").then(
        () => database.submit(own, context, sink),
        assert.ifError,
      );
    });
    await ask(app, ...lines);
    assert.deepEqual(await ask(admin, "GET from", "GET to"), ["$2\r\n-1", "$1\r\n1"]);
    assert.match((await ask(app, TRANSFER))[0], /^-NOPERM /);
  });
}

test("the first script of a node keeps its rights while Lua is loaded", async (t) => {
  const { database, admin, app } = await start(t, "+@all ~*");
  const held = t.mock.method(database.scripts, "prepare", async () => {
    held.mock.restore();
    await ask(admin, "ACL SETUSER app resetkeys ~from");
    await database.scripts.prepare();
  });
  assert.deepEqual(await ask(app, TRANSFER), [":1"]);
  assert.match((await ask(app, TRANSFER))[0], /^-NOPERM /);
});

test("a long transaction has the rights of its EXEC to its end", async (t) => {
  const { admin, app } = await start(t, "+@all ~*");
  const middle = Array.from({ length: 3_000 }, () => "INCR n");
  await ask(app, "MULTI", "DECRBY from 100", ...middle, "INCRBY to 100");
  // Its second turn comes when the rights are gone.
  const after = Reflect.get(Object.getPrototypeOf(systemClock()) as Clock, "after");
  const turns = t.mock.method(
    Object.getPrototypeOf(systemClock()) as Clock,
    "after",
    function (this: Clock, ...[delayMs, run]: Parameters<Clock["after"]>) {
      if (delayMs > 0) return after.call(this, delayMs, run);
      turns.mock.restore();
      ask(admin, "ACL SETUSER app -@all").then(run, assert.ifError);
      return () => undefined;
    },
  );
  assert.doesNotMatch((await ask(app, "EXEC"))[0], /NOPERM/);
  assert.match((await ask(app, "GET n"))[0], /NOPERM/);
  assert.deepEqual(await ask(admin, "GET from", "GET to"), ["$4\r\n-100", "$3\r\n100"]);
});

test("INFO counts the errors in the reply of an EXEC", async (t) => {
  const { admin, app } = await start(t, "+@all ~*");
  await ask(app, "MULTI", "SET a 1", "LPOP a", "SET b 1");
  await ask(admin, "ACL SETUSER app resetkeys ~a");
  await ask(app, "EXEC");
  const [counts] = await ask(admin, "INFO errorstats");
  assert.deepEqual(counts.match(/errorstat_\S+/g), [
    "errorstat_WRONGTYPE:count=1",
    "errorstat_NOPERM:count=1",
  ]);
});

test("an EXEC that is refused says NOPERM", async (t) => {
  const { admin, app } = await start(t, "+@all ~*");
  await ask(app, "MULTI");
  await ask(admin, "ACL SETUSER app -exec");
  assert.match((await ask(app, "EXEC"))[0], /^-EXECABORT Transaction discarded because of: NOPERM User app /);
});

test("CLIENT LIST and ACL LOG name a subcommand that is refused, queued, or answered by the data", async (t) => {
  const { admin, app } = await start(t, "+@all -config ~k");
  const lastOf = async (line: string) => /cmd=(\S+) user=app/.exec((await ask(admin, line))[0])?.[1];
  await ask(app, "CONFIG GET timeout");
  assert.equal(await lastOf("ACL LOG"), "config|get");
  await ask(app, "XINFO STREAM k");
  assert.equal(await lastOf("CLIENT LIST"), "xinfo|stream");
  await ask(app, "MULTI", "OBJECT ENCODING k");
  assert.equal(await lastOf("CLIENT LIST"), "object|encoding");
});

test("+@scripting allows SCRIPT HELP", async (t) => {
  const { app } = await start(t, "+@scripting");
  assert.match((await ask(app, "SCRIPT HELP"))[0], /^\*/);
});

async function block(admin: RawConnection, client: RawConnection, line: string): Promise<void> {
  client.send(encodeRequest(wordsOf(line)));
  await waitFor("it waits", async () => (await ask(admin, "INFO clients"))[0].includes("blocked_clients:1"));
}

for (const [rules, line, change] of [
  ["+@all ~*", "BLPOP q 0", "-blpop"],
  ["+@all ~*", "BLPOP q 0", "resetkeys ~other"],
  ["+@all ~q", "BLPOP q 0", "resetkeys %R~q"],
  ["+@all ~*", "BLPOP q 0", "db=1"],
  ["+@all ~q ~to", "BLMOVE q to LEFT LEFT 0", "resetkeys ~q"],
  ["+@all ~other (+blpop ~q)", "BLPOP q 0", "clearselectors"],
  ["+blpop|q ~*", "BLPOP q 0", "-blpop +blpop|other"],
  ["+blpop ~*", "BLPOP q 0", "-blpop +blpop|other"],
]) {
  test(`a user with ${rules} who waits in ${line} gets nothing after ${change}`, async (t) => {
    const { admin, app } = await start(t, rules);
    await block(admin, app, line);
    await ask(admin, `ACL SETUSER app ${change}`, "RPUSH q job");
    assert.deepEqual(await ask(admin, "LLEN q"), [":1"]);
    assert.match(String(await app.reply()), /^-NOPERM /);
    assert.match((await ask(admin, "ACL LOG"))[0], /^\*1\r\n.*count\r\n:1\r\n.*toplevel.* user=app /s);
  });
}

test("who waits without a login gets nothing once a password is needed", async (t) => {
  const { admin, app } = await start(t, "");
  await ask(app, "RESET");
  await block(admin, app, "BLPOP q 0");
  await ask(admin, "ACL SETUSER default >secret", "RPUSH q job");
  assert.deepEqual(await ask(admin, "LLEN q"), [":1"]);
  assert.match(String(await app.reply()), /^-NOAUTH /);
});

test("a client waits on through changes that leave its command and its keys alone", async (t) => {
  const { admin, app } = await start(t, "+@all ~q (+get ~other)");
  await block(admin, app, "BLPOP q 0");
  for (const change of [
    "-flushall",
    ">secret",
    "off",
    "~more",
    "clearselectors",
    "db=0",
    "allkeys",
    "resetkeys ~q*",
  ]) {
    assert.deepEqual(await ask(admin, `ACL SETUSER app ${change}`), ["+OK"]);
  }
  await ask(admin, "ACL SETUSER another on", "RPUSH q job");
  assert.equal(String(await app.reply()), "*2\r\n$1\r\nq\r\n$3\r\njob\r\n");
});
