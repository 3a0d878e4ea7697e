/** What the types forbid, and a program in JavaScript does all the same. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { connect } from "../../../src/client/connect.js";
import { startMemoryServer } from "../../support/memory-server.js";

async function start(t: TestContext) {
  const server = await startMemoryServer();
  const client = connect(server.address);
  t.after(() => client.close().then(() => server.stop()));
  return client;
}

test("one key in the place of a list is refused, and a set of keys is not", async (t) => {
  const client = await start(t);
  await client.mset({ 4: "a", 2: "b", 52: "c" });
  for (const key of ["42", Buffer.from("42")]) {
    await assert.rejects(client.deleteMany(key as never), { code: "BAD_REQUEST" });
    await assert.rejects(client.mget(key as never), { code: "BAD_REQUEST" });
  }
  assert.deepEqual(await client.mget(new Set(["4", "2", "52"]) as never), ["a", "b", "c"]);
});

test("a condition or an expiry that is not understood writes nothing", async (t) => {
  const client = await start(t);
  await client.put("lock", "held");
  for (const options of [
    { onlyIf: 7 },
    { onlyIf: "present" },
    { onlyIf: null },
    { NX: true, onlyIf: undefined },
    "EX",
    5_000,
    { NX: true, ttlMs: 5_000 },
    { ttl: 5 },
  ])
    await assert.rejects(client.set("lock", "taken", options as never), { code: "BAD_REQUEST" });
  assert.equal(await client.get("lock"), "held");
  for (const options of [
    false,
    0,
    { onlyIf: 0 },
    { ttl: undefined },
    { ttl: 5, ttlMs: 5_000 },
    { condition: "new" },
  ])
    assert.equal(await client.set("other", "v", options as never), true);
});

test("a number that is refused is named by its option, under the code of the refusal", async (t) => {
  const client = await start(t);
  await client.put("k", "kept");
  const calls = {
    text: (ttlMs: never) => client.put("k", "v", { ttlMs }),
    document: (ttlMs: never) => client.put("k", {}, { ttlMs }),
    version: (version: never) => client.put("k", "v", { onlyIf: { version } }),
    expire: (ttlMs: never) => client.expire("k", ttlMs),
    scan: (pageSize: never) => client.scan({ pageSize }).next(),
  };
  for (const [call, given, code, message] of [
    ["text", 1.5, "NOT_AN_INTEGER", "ttlMs: expected a whole number, got 1.5"],
    ["text", true, "BAD_REQUEST", "ttlMs: expected a whole number, got true"],
    ["text", 2 ** 53 - 1, "BAD_REQUEST", "ttlMs: 9007199254740991 is out of range"],
    ["document", "5s", "NOT_AN_INTEGER", "ttlMs: expected a whole number, got '5s'"],
    ["version", undefined, "BAD_REQUEST", "onlyIf.version: expected a whole number, got undefined"],
    ["expire", Number.NaN, "NOT_AN_INTEGER", "ttlMs: expected a whole number, got NaN"],
    ["expire", 1e21, "NOT_AN_INTEGER", "ttlMs: 1e+21 is out of range"],
    ["scan", 0, "SYNTAX", "pageSize: expected more than 0, got 0"],
    ["scan", Number.POSITIVE_INFINITY, "NOT_AN_INTEGER", "pageSize: expected a whole number, got Infinity"],
  ] as const) {
    await assert.rejects(calls[call](given as never), { code, message, outcome: "not-applied" });
  }
  assert.deepEqual([await client.get("k"), await client.ttl("k")], ["kept", Number.POSITIVE_INFINITY]);
});

test("a number that nodes take is not refused, nor blamed for another mistake", async (t) => {
  const client = await start(t);
  // The fraction is lost when the time of day is added.
  const almostWhole = 60_000.000_000_01;
  for (const ttlMs of ["60000", 60_000n, almostWhole] as never[]) {
    assert.equal(await client.put("k", {}, { ttlMs }), true);
    await assert.rejects(client.put("k", [Number.NaN], { ttlMs }), { message: /\[0\] is NaN/ });
  }
  const options = { ttlMs: 60_000, onlyIf: { version: 1.5 } };
  await assert.rejects(client.put("k", "v", options), { message: /^onlyIf\.version: / });
  assert.equal((await client.scan({ pageSize: "5" as never }).next()).value, "k");
});

const NO_NUMBERS = [Number.NaN, "5s", "", true, {}];
const LIMITS = ["timeoutMs", "connectTimeoutMs", "stallMs", "pendingMax"];

test("connect warns of a limit that is no number, and works with its default", async (t) => {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  const warnings = t.mock.method(process, "emitWarning", () => undefined).mock;
  const warningsOf = async (name: string, value: unknown): Promise<string> => {
    warnings.resetCalls();
    const client = connect(server.address, { [name]: value });
    t.after(() => client.close());
    await client.ping();
    return warnings.calls.map((call) => String(call.arguments[0])).join();
  };
  for (const name of LIMITS) {
    for (const value of NO_NUMBERS)
      assert.match(await warningsOf(name, value), new RegExp(`${name} is .*no number`));
    for (const value of [Number.POSITIVE_INFINITY, 2 ** 32, "60000", null, undefined])
      assert.equal(await warningsOf(name, value), "");
  }
});

test("a call whose timeout is no number has that of its client", async (t) => {
  const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(silent, "listening");
  const client = connect(`127.0.0.1:${(silent.address() as AddressInfo).port}`, { timeoutMs: 50 });
  t.after(() => client.close().then(() => silent.close()));
  for (const timeoutMs of NO_NUMBERS)
    await assert.rejects(client.get("k", { timeoutMs } as never), { message: /within 50 ms/ });
});
