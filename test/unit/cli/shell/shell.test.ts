import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { afterEach, test } from "node:test";
import { splitAddresses } from "../../../../src/cli/connection.js";
import { Endpoints } from "../../../../src/cli/endpoints.js";
import { runLines, runOnce } from "../../../../src/cli/shell/batch.js";
import { complete } from "../../../../src/cli/shell/complete.js";
import { print } from "../../../../src/cli/shell/result.js";
import { Shell, type ShellOptions } from "../../../../src/cli/shell/shell.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { type MemoryServer, startMemoryServer } from "../../../support/memory-server.js";

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function startServer(): Promise<MemoryServer> {
  const server = await startMemoryServer();
  cleanups.push(() => server.stop());
  return server;
}

async function openShell(addresses: string, options: Partial<ShellOptions> = {}): Promise<Shell> {
  const shell = await Shell.open({
    endpoints: new Endpoints(splitAddresses(addresses)),
    verbose: false,
    timeoutMs: 5_000,
    ...options,
  });
  cleanups.push(() => shell.close());
  return shell;
}

/** What a terminal would show. */
async function run(shell: Shell, line: string): Promise<string> {
  const result = await shell.execute(line);
  return String(print(result, { to: "terminal", json: false }).out ?? `<${result.kind}>`);
}

test("commands are answered in any case, with quoted arguments", async () => {
  const shell = await openShell((await startServer()).address);
  assert.equal(await run(shell, 'put mykey "my value"'), "OK");
  assert.equal(await run(shell, "GET mykey"), '"my value"');
  assert.equal(await run(shell, "Delete mykey"), "(integer) 1");
  assert.equal(await run(shell, "get mykey"), "NOT FOUND");
  assert.equal(await run(shell, "getdel mykey"), "(nil)");
  assert.match(await run(shell, "gte mykey"), /^\(error\) ERR unknown command 'gte'/);
  assert.match(await run(shell, "get"), /^\(error\) ERR wrong number of arguments/);
  assert.match(await run(shell, 'get "k'), /^\(error\) ERR unbalanced quotes/);
  assert.equal(await run(shell, "  "), "<nothing>");
  assert.equal(await run(shell, "exit"), "<exit>");
  assert.equal(await run(shell, "QUIT"), "<exit>");
});

test("MULTI is refused with all up to EXEC, and so is WATCH: the shell connects anew by itself", async () => {
  const shell = await openShell((await startServer()).address);
  assert.match(await run(shell, "watch a"), /WATCH is not supported/);
  assert.match(await run(shell, "multi"), /MULTI is not supported/);
  for (const line of ["MSET a 1 b 2", "SELECT 0", "MSET a 1 b 2", "QUERY a"]) {
    assert.match(await run(shell, line), /not carried out: it follows a MULTI/);
  }
  assert.equal(await run(shell, "exit"), "<exit>");
  assert.match(await run(shell, "EXEC"), /EXECABORT/);
  assert.equal(await run(shell, "GET a"), "NOT FOUND");
  for (const line of ["MULTI", "RESET"]) await run(shell, line);
  assert.equal(await run(shell, "SET a 1"), "OK");
});

test("SELECT, AUTH and RESET that are given up leave keyspace and login as they were", async () => {
  const shell = await openShell((await startServer()).address);
  for (const line of ["KEYSPACE CREATE cart", "SELECT cart", "SET where cart"]) await run(shell, line);
  for (const line of ["SELECT 0", "RESET", "AUTH default any", "HELLO 3 AUTH default any"]) {
    const { endpoints } = shell;
    const late = shell.execute(line);
    shell.giveUp();
    await late;
    assert.equal(shell.keyspace, "cart", line);
    assert.equal(shell.endpoints, endpoints, line);
    assert.equal(await run(shell, "GET where"), '"cart"', line);
  }
  assert.match(await run(shell, "RESET now"), /wrong number of arguments for 'reset'/);
  assert.equal(await run(shell, "RESET"), "RESET");
  assert.equal(await run(shell, "GET where"), "NOT FOUND");
});

test("the prompt follows a SELECT in quotes", async () => {
  const shell = await openShell((await startServer()).address);
  await run(shell, "KEYSPACE CREATE cart");
  assert.equal(await run(shell, '"select" cart'), "OK");
  assert.equal(shell.keyspace, "cart");
});

test("CLIENT REPLY is refused: every line has its answer", async () => {
  const shell = await openShell((await startServer()).address);
  assert.match(await run(shell, "client reply off"), /CLIENT REPLY is not supported/);
  assert.equal(await run(shell, "PING"), "PONG");
});

test("help names every command that clients may send, and describes one", async () => {
  const shell = await openShell((await startServer()).address);
  const overview = await run(shell, "help");
  for (const name of ["GET", "SCAN", "KEYSPACE", "CONSISTENCY", "EXIT"]) {
    assert.match(overview, new RegExp(`\\b${name}\\b`), name);
  }
  assert.doesNotMatch(overview, /SCANPART/);
  assert.match(await run(shell, "help get"), /^GET: /);
  assert.match(await run(shell, "help nope"), /no such command: nope/);
});

test("a keyspace is selected by name or number, and one that does not exist changes nothing", async () => {
  const shell = await openShell((await startServer()).address);
  assert.match(await run(shell, "keyspace create cart"), /^OK|^\(integer\)/);
  assert.equal(await run(shell, "select cart"), "OK");
  assert.equal(shell.keyspace, "cart");
  await run(shell, "set k in-cart");
  assert.match(await run(shell, "select nope"), /no such keyspace/);
  assert.equal(await run(shell, "get k"), '"in-cart"');
  assert.equal(await run(shell, "select 0"), "OK");
  assert.equal(shell.keyspace, undefined);
  assert.equal(await run(shell, "get k"), "NOT FOUND");
});

test("keyspace and consistency outlive the node that the shell was connected to", async () => {
  const first = await startMemoryServer();
  const second = await startMemoryServer(0, first.database);
  cleanups.push(() => second.stop());
  const shell = await openShell(`${first.address},${second.address}`);
  await run(shell, "keyspace create cart");
  await run(shell, "select cart");
  await run(shell, "set k v");
  assert.equal(await run(shell, "consistency read stale"), "OK");
  await first.stop();
  assert.equal(await run(shell, "get k"), '"v"');
  assert.equal(await run(shell, "consistency read"), '"stale"');
});

test("-v shows each replica: OK after a write, the value after a read, DOWN when it does not answer", async () => {
  const server = await startServer();
  const shell = await openShell(server.address, { verbose: true });
  assert.equal(await run(shell, "PUT mykey myvalue"), "[n1] OK");
  assert.equal(await run(shell, "PUT other v EX 100 NX"), "[n1] OK");
  assert.equal(await run(shell, "TTL other"), "[n1] (integer) 100");
  assert.equal(await run(shell, "PUT other w NX"), "(nil)\n[n1] OK", "a write that did nothing says so");
  assert.equal(await run(shell, "PERSIST nokey"), "(integer) 0\n[n1] OK");
  assert.equal(await run(shell, "DEL other"), "[n1] OK");
  assert.equal(await run(shell, "GET mykey"), "[n1] VALUE myvalue");
  assert.equal(await run(shell, "GET nokey"), "[n1] NOT FOUND");
  assert.equal(await run(shell, "STRLEN mykey"), "[n1] (integer) 7");
  assert.equal(await run(shell, "DEL mykey"), "[n1] OK");
  assert.match(await run(shell, "INCRBY mykey x"), /^\(error\) ERR value is not an integer/);
  assert.equal(await run(shell, "DBSIZE"), "(integer) 0");
  server.database.respAddress = "127.0.0.1:1";
  assert.equal(await run(shell, "PUT mykey again"), "[n1] DOWN");
});

/** Notes the names of the commands that reach the database, which knows none by the name `unknown`. */
function noteCommands({ database }: MemoryServer, unknown?: string): string[] {
  const names: string[] = [];
  const execute = database.execute.bind(database);
  database.execute = (args, keyspace) => {
    names.push(args.text(0));
    if (args.text(0) !== unknown) return execute(args, keyspace);
    return new MinikeyError("UNKNOWN_COMMAND", `unknown command '${unknown}'`);
  };
  return names;
}

test("-v shows what a write answers, and does not fetch the value for its version", async () => {
  const server = await startServer();
  const names = noteCommands(server);
  const shell = await openShell(server.address, { verbose: true });
  assert.equal(await run(shell, "RPUSH q job1 job2"), "(integer) 2\n[n1] OK");
  assert.equal(await run(shell, "LPOP q"), '"job1"\n[n1] OK');
  assert.ok(names.includes("LPOP") && !names.includes("KV.GET"), names.join());
  await run(shell, "SET k OK");
  assert.equal(await run(shell, "GETDEL k"), '"OK"\n[n1] OK');
});

test("-v follows a write on nodes that do not know KV.ITEMS", async () => {
  const server = await startServer();
  noteCommands(server, "KV.ITEMS");
  const shell = await openShell(server.address, { verbose: true });
  assert.equal(await run(shell, "SET k v"), "[n1] OK");
});

test("-v counts as a failure what is one without it, and with --json prints JSON alone", async () => {
  const server = await startServer();
  const shell = await openShell(server.address, { verbose: true });
  const printed = capture();
  const once = async (line: string, json = false): Promise<[number, string, string]> => {
    const status = await runOnce(shell, line, { ...printed, json });
    const { out, err } = printed.texts();
    return [status, out, err];
  };
  assert.deepEqual(await once("SET k v"), [0, "[n1] OK\n", ""]);
  assert.deepEqual(await once("GET k"), [0, "[n1] VALUE v\n", ""]);
  assert.deepEqual(await once("GET nokey"), [1, "[n1] NOT FOUND\n", ""]);
  await once("KV.PUT doc json any 0 0 1.50");
  const [status, out, err] = await once("STRLEN doc");
  assert.deepEqual([status, out.startsWith("[n1] (error) WRONGTYPE")], [1, true]);
  assert.match(err, /^minikey: .*wrong kind of value\n$/);

  assert.deepEqual(await once("GET doc", true), [
    0,
    '{"reply":1.50,"replicas":[{"node":"n1","state":"ok","reply":1.50}]}\n',
    "",
  ]);
  assert.deepEqual(await once("INCR n", true), [
    0,
    '{"reply":1,"replicas":[{"node":"n1","state":"ok"}]}\n',
    "",
  ]);
  const missing = '{"reply":null,"replicas":[{"node":"n1","state":"missing","reply":null}]}\n';
  assert.deepEqual(await once("GET nokey", true), [1, missing, ""]);
  const help = await once("HELP", true);
  assert.match(JSON.parse(help[1]) as string, /^Strings\n/);

  const lines = Readable.from(["GET k\nGET nokey\nSTRLEN doc\n"]);
  assert.equal(await runLines(shell, lines, { ...printed, json: true }), 1);
  const replies = printed
    .texts()
    .out.trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { reply: unknown });
  assert.deepEqual(
    replies.slice(0, 2).map(({ reply }) => reply),
    ["v", null],
  );
  assert.equal((replies[2].reply as { code: string }).code, "WRONG_TYPE");

  // A replica that is down is no failure of a write that was answered.
  server.database.respAddress = "127.0.0.1:1";
  assert.deepEqual(await once("SET k v", true), [
    0,
    '{"reply":"OK","replicas":[{"node":"n1","state":"down"}]}\n',
    "",
  ]);
});

test("nothing listening: one line names every address and says how to start a cluster", async () => {
  await assert.rejects(openShell("127.0.0.1:1,2"), {
    message:
      "no node answers (127.0.0.1:1: connection refused; 127.0.0.1:2: connection refused). " +
      "Is the cluster running? `minikey cluster` starts one on this machine; --connect names another",
    exitStatus: 1,
  });
});

interface Printed {
  readonly stdout: PassThrough;
  readonly stderr: PassThrough;
  readonly texts: () => { readonly out: string; readonly err: string };
}

function capture(): Printed {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const take = (stream: PassThrough): string => String(stream.read(stream.readableLength) ?? "");
  const texts = (): { out: string; err: string } => ({ out: take(stdout), err: take(stderr) });
  return { stdout, stderr, texts };
}

test("-c prints the value alone; an error goes to stderr with status 1", async () => {
  const shell = await openShell((await startServer()).address);
  await run(shell, "KV.PUT doc json any 0 0 '{\"a\":1}'");
  const printed = capture();
  assert.equal(await runOnce(shell, "GET doc", { ...printed, json: false }), 0);
  assert.deepEqual(printed.texts(), { out: "doc -> [ a -> 1 ]\n", err: "" });
  assert.equal(await runOnce(shell, "GET doc", { ...printed, json: true }), 0);
  assert.deepEqual(printed.texts(), { out: '{"a":1}\n', err: "" });
  await run(shell, "SET hello world");
  assert.equal(await runOnce(shell, "GET hello", { ...printed, json: false }), 0);
  assert.deepEqual(printed.texts(), { out: "world\n", err: "" });
  assert.equal(await runOnce(shell, "INCR doc", { ...printed, json: false }), 1);
  const { out, err } = printed.texts();
  assert.equal(out, "");
  assert.match(err, /^minikey: .*wrong kind of value\n$/);
  assert.equal(await runOnce(shell, "INCR doc", { ...printed, json: true }), 1);
  assert.equal(JSON.parse(printed.texts().out).code, "WRONG_TYPE");
});

test("a document is shown in the notation of records, bytes that look like one as they are", async () => {
  const shell = await openShell((await startServer()).address);
  await run(shell, 'KV.PUT person1 json any 0 0 \'{"name":"John","age":22,"tags":["a",{"b":null}]}\'');
  assert.equal(
    await run(shell, "get person1"),
    "person1 -> [ name -> John | age -> 22 | tags -> [ a, [ b -> null ] ] ]",
  );
  await run(shell, 'KV.PUT "a key" json any 0 0 1.50');
  assert.equal(await run(shell, 'GET "a key"'), "a key -> 1.50");
  await run(shell, "SET text '{\"a\":1}'");
  assert.equal(await run(shell, "GET text"), '"{\\"a\\":1}"');
  const verbose = await openShell((await startServer()).address, { verbose: true });
  await run(verbose, 'KV.PUT doc json any 0 0 \'{"a":"b"}\'');
  assert.equal(await run(verbose, "GET doc"), "[n1] VALUE [ a -> b ]");
});

test("QUERY takes the rest of the line as the path; a path to a whole value is answered as GET", async () => {
  const shell = await openShell((await startServer()).address);
  await run(shell, `KV.PUT "a b.c" json any 0 0 '{"d":{"e":[1,"two"]}}'`);
  await run(shell, "SET hello world");
  assert.equal(await run(shell, "query   a b.c.d  "), "a b.c.d -> [ e -> [ 1, two ] ]");
  assert.equal(await run(shell, 'QUERY "a b.c".d.e.1'), '"a b.c".d.e.1 -> two');
  assert.equal(await run(shell, 'QUERY "a b.c"'), "a b.c -> [ d -> [ e -> [ 1, two ] ] ]");
  assert.equal(await run(shell, "QUERY hello"), '"world"');
  assert.equal(await run(shell, "QUERY hello.x"), 'NOT FOUND\n(hello is text and has no field "x")');
  assert.match(await run(shell, 'QUERY "a'), /^\(error\) ERR path, column 1: the quotes are not closed/);
  assert.match(await run(shell, "QUERY"), /^\(error\) ERR the path is empty/);
});

test("COMPUTE takes the rest of the line; quotes are the paths' own", async () => {
  const shell = await openShell((await startServer()).address);
  await run(shell, `KV.PUT "a b" json any 0 0 '{"c":12,"d":"text"}'`);
  assert.equal(await run(shell, 'compute 2 * (x + 3) WHERE x = QUERY "a b".c'), "30");
  assert.equal(
    await run(shell, `COMPUTE 'cos(x) - 1' where x=query "a b".c AND y = QUERY "a b".c`),
    "(error) ERR y is bound, but the formula does not use it",
  );
  assert.equal(await run(shell, "COMPUTE 2^0.5"), "1.4142135623730951");
  assert.match(
    await run(shell, 'COMPUTE x WHERE x = QUERY "a b".nr'),
    /^\(error\) NOTFOUND x = QUERY "a b".nr: /,
  );
  const printed = capture();
  assert.equal(await runOnce(shell, "COMPUTE 1/8", { ...printed, json: true }), 0);
  assert.deepEqual(printed.texts(), { out: "0.125\n", err: "" });
  assert.equal(await runOnce(shell, 'COMPUTE x WHERE x = QUERY "a b".d', { ...printed, json: false }), 1);
  assert.match(printed.texts().err, /^minikey: x = QUERY "a b".d: expected a number, got text/);
});

test("a key that is not there is NOT FOUND with status 1, null as JSON", async () => {
  const shell = await openShell((await startServer()).address);
  const printed = capture();
  assert.equal(await runOnce(shell, "GET nokey", { ...printed, json: false }), 1);
  assert.deepEqual(printed.texts(), { out: "NOT FOUND\n", err: "" });
  assert.equal(await runOnce(shell, "GET nokey", { ...printed, json: true }), 1);
  assert.deepEqual(printed.texts(), { out: "null\n", err: "" });
  const input = Readable.from(["get nokey\nset nokey v\nget nokey\n"]);
  assert.equal(await runLines(shell, input, { ...printed, json: false }), 1);
  assert.deepEqual(printed.texts(), { out: "NOT FOUND\nOK\nv\n", err: "" });
});

test("piped lines are answered in order; an error is a result and the status is 1", async () => {
  const shell = await openShell((await startServer()).address);
  const printed = capture();
  const input = Readable.from(["set a 1\r\nincr a\nnope\nget ", "a\n\nexit\nget a\n"]);
  assert.equal(await runLines(shell, input, { ...printed, json: false }), 1);
  assert.equal(
    printed.texts().out,
    "OK\n2\n(error) ERR unknown command 'nope', with args beginning with: \n2\n",
  );
});

test("a piped value with Unicode's line separator is one value", async () => {
  const shell = await openShell((await startServer()).address);
  const printed = capture();
  const input = Readable.from(['SET a "1\u2028FLUSHDB\u20292"\nSTRLEN a\n']);
  assert.equal(await runLines(shell, input, { ...printed, json: false }), 0);
  assert.equal(printed.texts().out, "OK\n15\n");
});

test("Tab completes commands in the case typed, and key names by their prefix, quoted where needed", async () => {
  const shell = await openShell((await startServer()).address);
  for (const key of ["city:a", "city:b c", "[x]1", "xx"]) await run(shell, `set "${key}" v`);
  assert.deepEqual(await complete(shell, "getr"), [["getrange "], "getr"]);
  assert.deepEqual(await complete(shell, "GETR"), [["GETRANGE "], "GETR"]);
  assert.deepEqual(await complete(shell, "get city:"), [["city:a", '"city:b c"'], "city:"]);
  assert.deepEqual(await complete(shell, 'get "city:b '), [['"city:b c"'], '"city:b ']);
  assert.deepEqual(await complete(shell, "get [x]"), [["[x]1"], "[x]"]);
  assert.deepEqual(await complete(shell, "help getr"), [["getrange "], "getr"]);
});

for (const select of ["SELECT cart", '"select" 999', 'SELECT "cart', "SELECT", "USE cart", "RESET now"]) {
  test(`piped lines behind a refused ${select} touch no keys until a keyspace is selected`, async () => {
    const shell = await openShell((await startServer()).address);
    const printed = capture();
    const refused = ["SET a lost", "FLUSHDB", "QUERY a"];
    const lines = ["SET a kept", select, ...refused, "", "KEYSPACE CREATE cart", "SELECT cart", "SET a new"];
    const input = Readable.from([[...lines, "SELECT 0", "GET a"].join("\n")]);
    assert.equal(await runLines(shell, input, { ...printed, json: false }), 1);
    const results = printed.texts().out.trimEnd().split("\n").slice(2);
    for (const result of results.splice(0, refused.length)) assert.match(result, /not carried out: line 2 /);
    assert.deepEqual(results, ["OK", "OK", "OK", "OK", "kept"]);
  });
}
