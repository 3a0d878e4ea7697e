/** Loads of files of Redis: expiries that are over, Ctrl-C, transactions and databases. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { type TestContext, test } from "node:test";
import { connect } from "../../../../src/client/connect.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { minikeyPath } from "../../../support/repository.js";
import { runMinikey } from "../../../support/run-minikey.js";
import { waitFor } from "../../../support/wait.js";

type Client = ReturnType<typeof connect>;

const PAST = 1_700_000_000_000;
const SOON = Date.now() + 3_600_000;
const FAR = 4_102_444_800_000;

async function start(t: TestContext, database = 0) {
  const data = new MemoryDatabase({ clock: systemClock() });
  const server = await startMemoryServer(0, data);
  const client = connect(`redis://${server.address}/${database}`);
  t.after(async () => {
    await client.close();
    await server.stop();
  });
  return { address: server.address, client, data };
}

function commands(...lines: string[]): string {
  const all = lines.map((line) => line.split(" "));
  return all
    .map((words) => `*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join("")}`)
    .join("");
}

// Snapshots, a character for each byte.
const text = (short: string): string => String.fromCharCode(short.length) + short;
const head = (mark: string, value: 0 | 1): string =>
  `REDIS0010\xfa${text(mark)}\xc0${String.fromCharCode(value)}`;
const END = `\xff${"\0".repeat(8)}`;

function expiring(key: string, atMs: number | bigint): string {
  const moment = Buffer.alloc(8);
  moment.writeBigInt64LE(BigInt(atMs));
  return `\xfc${moment.toString("latin1")}\0${text(key)}${text("v")}`;
}

const load = (address: string, input: string, ...flags: string[]): ReturnType<typeof runMinikey> =>
  runMinikey(["load", "-", "--connect", address, ...flags], Buffer.from(input, "latin1"));

/** -1 for a key without expiry, -2 for a missing one. */
async function assertExpiries(client: Client, expected: Record<string, number>): Promise<void> {
  const found: Record<string, number> = {};
  for (const key of Object.keys(expected)) found[key] = Number(await client.command("PEXPIRETIME", key));
  assert.deepEqual(found, expected);
}

/** Gives a load its input without an end, and presses Ctrl-C once `key` is there. Resolves with standard error. */
async function interrupt(
  address: string,
  client: Client,
  input: string,
  key: string,
  ...flags: string[]
): Promise<string> {
  const child = spawn(process.execPath, [minikeyPath, "load", "-", "--connect", address, ...flags]);
  let err = "";
  child.stderr.on("data", (chunk: Buffer) => (err += chunk.toString()));
  const ended = new Promise((resolve) => child.once("close", resolve));
  child.stdin.on("error", () => {});
  child.stdin.write(Buffer.from(input, "latin1"));
  try {
    await waitFor(`${key} is stored`, async () => (await client.command("EXISTS", key)) === 1);
  } finally {
    child.kill("SIGINT");
  }
  await ended;
  return err;
}

test("nothing expires while the commands of an append-only file are carried out", async (t) => {
  const { address, client } = await start(t);
  const input = commands(
    "SELECT 0",
    ...[`SET session v PXAT ${PAST}`, `PEXPIREAT session ${SOON}`],
    ...["HSET h a 1", `PEXPIREAT h ${PAST}`, "PERSIST h", "HSET h b 2"],
    ...[`SET limit 1 PXAT ${PAST}`, "INCR limit"],
    ...[`SET kept 1 EXAT ${PAST / 1000}`, "SET kept 2 KEEPTTL"],
    ...[`SET replaced 1 PXAT ${PAST}`, "SET replaced 2"],
    ...[`SET {a}old v PXAT ${SOON}`, "RENAME {a}old {a}new", "COPY {a}new {a}copy"],
    ...[`SET longer v PXAT ${PAST}`, `PEXPIREAT longer ${FAR} GT`],
    ...[`SET shorter v PXAT ${FAR}`, `PEXPIREAT shorter ${SOON} LT`],
    ...["SET relative v", "EXPIRE relative -5", "PERSIST relative", "SETEX minute 60 v"],
  );
  const { status, out } = await load(address, input);
  assert.match(out, /0 failed.*carried out 23 commands\n$/);
  assert.equal(status, 0);
  await assertExpiries(client, { session: SOON, h: -1, limit: -2, kept: -2, replaced: -1, relative: -1 });
  await assertExpiries(client, { "{a}old": -2, "{a}new": SOON, "{a}copy": SOON, longer: FAR, shorter: SOON });
  assert.equal(await client.command("HLEN", "h"), 2);
  const ttl = Number(await client.command("TTL", "minute"));
  assert.ok(ttl > 0 && ttl <= 60, `${ttl}`);
});

for (const mark of ["aof-base", "aof-preamble"]) {
  test(`commands extend the expiries of a snapshot that is marked ${mark}`, async (t) => {
    const { address, client } = await start(t, 3);
    const keys = expiring("extended", PAST) + expiring("over", PAST) + expiring("soon", SOON);
    const rest = commands("SELECT 3", `PEXPIREAT extended ${FAR}`, "SELECT 0", "SET other v");
    assert.equal((await load(address, `${head(mark, 1)}\xfe\x03${keys}${END}${rest}`)).status, 0);
    await assertExpiries(client, { extended: FAR, over: -2, soon: SOON });
  });
}

test("a plain snapshot's expiries are stored as they are", async (t) => {
  const { address, client } = await start(t);
  const child = spawn(process.execPath, [minikeyPath, "load", "-", "--connect", address]);
  const ended = new Promise((resolve) => child.once("close", resolve));
  // Enough for the format to be recognized while the input is open.
  const keys = expiring("soon", SOON) + `\0${text("other")}${text("x".repeat(50))}`.repeat(5_000);
  child.stdin.write(Buffer.from(head("aof-base", 0) + keys, "latin1"));
  try {
    await waitFor("the key is stored", async () => (await client.command("EXISTS", "soon")) === 1);
    await assertExpiries(client, { soon: SOON });
  } finally {
    child.stdin.end(Buffer.from(END, "latin1"));
    await ended;
  }
});

test("a load that stops at FLUSHALL leaves the true expiries", async (t) => {
  const { address, client } = await start(t);
  const input = commands("SELECT 0", `SET soon v PXAT ${SOON}`, `SET over v PXAT ${PAST}`, "FLUSHALL");
  assert.equal((await load(address, input)).status, 1);
  await assertExpiries(client, { soon: SOON, over: -2 });
});

test("Ctrl-C after a command leaves the true expiries, and names the next line", async (t) => {
  const { address, client } = await start(t);
  const list = `\x01${text("list")}\x01${text("a")}`;
  const rest = commands(`SET over v PXAT ${PAST}`, `SET soon v PXAT ${SOON}`);
  const err = await interrupt(address, client, head("aof-base", 1) + list + END + rest, "soon");
  assert.match(err, /interrupted after line 3, .*--from-line 4\n$/);
  await assertExpiries(client, { soon: SOON, over: -2 });
});

test("Ctrl-C inside a collection names its own line, which completes it", async (t) => {
  const { address, client } = await start(t);
  // 0x4000 + 10,000 is the length of the list.
  const input = `${head("aof-base", 0)}\x01${text("list")}\x67\x10${text("x".repeat(50)).repeat(10_000)}${END}`;
  const err = await interrupt(address, client, input.slice(0, input.length / 2), "list");
  assert.match(err, /interrupted in line 1; .*--from-line 1\n$/);
  assert.equal((await load(address, input, "--from-line", "1")).status, 0);
  assert.equal(await client.command("LLEN", "list"), 10_000);
});

test("a snapshot's expiry keeps all its bits, and a key with one that is too late fails", async (t) => {
  const { address, client } = await start(t);
  const kept = { a: 2 ** 48, b: 1_970_324_837_000_000, c: Number.MAX_SAFE_INTEGER };
  const keys = Object.entries({ ...kept, late: 2n ** 63n - 1n, zero: 0, before: -5, never: -1 });
  const snapshot = keys.map(([key, atMs]) => expiring(key, atMs)).join("");
  const { out, err } = await load(address, head("aof-base", 0) + snapshot + END);
  await assertExpiries(client, { ...kept, late: -2, zero: -2, before: -2, never: -1 });
  assert.match(out, /1 failed/);
  assert.match(err, /^standard input:4: "late": it expires after the year 287396, /m);
});

test("a command with an expiry that is too late fails, and leaves its key as it was", async (t) => {
  const { address, client } = await start(t);
  const late = 2n ** 63n - 1n;
  const input = commands(
    ...["SET lasting v", `PEXPIREAT lasting ${late}`],
    ...[`SET soon v PXAT ${SOON}`, `PEXPIREAT soon ${late}`],
    `SET new v PXAT ${late}`,
  );
  const { out, err } = await load(address, input);
  await assertExpiries(client, { lasting: -1, soon: SOON, new: -2 });
  assert.match(out, /3 failed/);
  assert.match(err, /^standard input:2: "lasting": invalid expire time /m);
});

test("what fails is named by its key, as no editor finds a line in these files", async (t) => {
  const { address } = await start(t);
  // 0x4000 + 1,025 is the length of the key, and 9 MiB that of the value.
  const longKey = `\0\x44\x01${"k".repeat(1_025)}${text("v")}`;
  const largeValue = `\0${text("large")}\x80\0\x90\0\0${"x".repeat(9 * 2 ** 20)}`;
  const snapshot = head("aof-base", 0) + longKey + largeValue + END;
  const rest = commands("SET text v", "INCR text", "RENAME {a}old {a}new", "XGROUP CREATE text g 0");
  const { err } = await load(address, snapshot + rest);
  assert.match(err, /^standard input:1: "k{100}"…: the key is 1025 bytes; 1024 are the most$/m);
  assert.match(err, /^standard input:2: "large": value of 9437184 bytes is larger than the limit/m);
  assert.match(err, /^standard input:4: "text": value is not an integer/m);
  assert.match(err, /^standard input:5: "{a}old": no such key$/m);
  assert.match(err, /^standard input:6: "text": .*wrong kind of value$/m);
});

test("Ctrl-C does not hide a command whose outcome is unknown", async (t) => {
  const { address, client, data } = await start(t);
  const execute = data.execute.bind(data);
  t.mock.method(data, "execute", (...[args, keyspace]: Parameters<typeof execute>) =>
    args.key(args.count - 1) === "lost"
      ? new MinikeyError("OUTCOME_UNKNOWN", "late")
      : execute(args, keyspace),
  );
  const input = commands("SET a lost", "SET b 1");
  assert.match(await interrupt(address, client, input, "b", "--timeout", "2000"), /stopped at command 1: /);
});

test("a transaction without its end is left out, and Ctrl-C inside one names its first line", async (t) => {
  const { address, client } = await start(t);
  const input = commands("MULTI", "SET a 100", "SET b 0", "EXEC", "MULTI", "DECRBY a 10");
  assert.match(await interrupt(address, client, input, "b"), /interrupted in line 5; .*--from-line 5\n$/);
  const { status, err } = await load(address, input, "--from-line", "5");
  assert.deepEqual(
    [status, err.split("\n").at(-2)],
    [1, "standard input:5: this MULTI has no EXEC, and is left out"],
  );
  assert.deepEqual(await client.mget(["a", "b"]), ["100", "0"]);
  assert.equal((await load(address, input + commands("INCRBY b 10", "EXEC"), "--from-line", "5")).status, 0);
  assert.deepEqual(await client.mget(["a", "b"]), ["90", "10"]);
});

test("one of more than 16 MiB is not kept in memory", async (t) => {
  const { address, client } = await start(t);
  const sets = Array.from({ length: 17 }, (_, i) => `SET k${i} ${"x".repeat(2 ** 20)}`);
  await load(address, commands("MULTI", ...sets));
  assert.equal(await client.command("DBSIZE"), 17);
});

test("with --keyspace the first database of the file alone is loaded, from whichever line on", async (t) => {
  const { address, client } = await start(t, 1);
  const snapshot = `${head("aof-base", 1)}\xfe\x02\0${text("k")}${text("2")}\xfe\x03\0${text("k")}${text("3")}${END}`;
  const rest = commands("SELECT 3", "SET k 3", "FLUSHDB", "SELECT 2", "APPEND k +");
  for (const [fromLine, expected] of [
    ["1", "2+"],
    ["2", "2++"],
  ]) {
    const { err } = await load(address, snapshot + rest, "--keyspace", "k1", "--from-line", fromLine);
    assert.match(err, /keys of database 3 \(1\), commands of database 3 \(2\)/);
    assert.equal(await client.command("GET", "k"), expected);
  }
  const others = ["SELECT 0", "FLUSHALL", "FUNCTION LOAD f", "MULTI"];
  const input = commands(...others, "SELECT 3", "SET k inside", "EXEC");
  await load(address, input, "--keyspace", "k1", "--from-line", "3");
  assert.equal(await client.command("GET", "k"), "inside");
});

test("a FLUSHDB has only its own keyspace emptied", async (t) => {
  const { address } = await start(t);
  const { err } = await load(address, commands("SET a 1", "SELECT 3", "FLUSHDB"));
  assert.match(err, /Empty the keyspace 3, .* --from-line 4\n$/);
});

test("a trim is carried out as Redis logs it, with a LIMIT that no client may send", async (t) => {
  const { address, client } = await start(t);
  const input = commands(
    "XADD s MAXLEN = 1 LIMIT 100 1-1 f v",
    "XADD s NOMKSTREAM LIMIT 1 MINID = 0-0 2-1 f v",
    "XADD s MAXLEN = 3 3-1 LIMIT 5",
    "XTRIM s MAXLEN = 1 LIMIT 1",
  );
  assert.equal((await load(address, input)).status, 0);
  assert.deepEqual(await client.command("XRANGE", "s", "-", "+"), [["3-1", ["LIMIT", "5"]]]);
});

test("an oversized command fails alone", async (t) => {
  const { address, client } = await start(t);
  const oversized = commands(`SET long ${"x".repeat(64 * 2 ** 20 + 1)}`, `SADD many${" m".repeat(2 ** 20)}`);
  const { err } = await load(address, oversized + commands("SET behind 1"));
  assert.match(
    err,
    /:1: a word of the command is longer than 64 MiB\n.*:2: the command has more than 1,048,576/,
  );
  assert.equal(await client.get("behind"), "1");
});

test("a fault behind which nothing can be read is told also from a later line on", async (t) => {
  const { address } = await start(t);
  for (const input of [`${commands("SET a 1")}damage\r\n`, `${head("aof-base", 0)}\0${text("a")}\x09cut`]) {
    const { status, err } = await load(address, input, "--from-line", "9");
    assert.equal(status, 1);
    assert.match(err, /nothing behind it was read/);
  }
});
