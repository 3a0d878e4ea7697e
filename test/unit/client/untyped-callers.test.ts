/** What the types forbid, and a program in JavaScript does all the same. */
import assert from "node:assert/strict";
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

const NO_NUMBERS = [Number.NaN, "5s", "", true, {}];
const LIMITS = ["timeoutMs", "connectTimeoutMs", "stallMs", "pendingMax"];

test("connect names a limit that is negative or no number", async (t) => {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  for (const name of LIMITS) {
    const refusal = { code: "BAD_REQUEST", message: new RegExp(`^${name}: expected a number`) };
    for (const value of [...NO_NUMBERS, -1])
      assert.throws(() => connect(server.address, { [name]: value }), refusal);
    for (const value of [Number.POSITIVE_INFINITY, 2 ** 32, "60000", 60_000n, null, undefined]) {
      const client = connect(server.address, { [name]: value });
      t.after(() => client.close());
      await client.ping();
    }
  }
  assert.throws(() => connect(server.address, { connectTimeoutMs: 0 }), { code: "BAD_REQUEST" });
});

test("a call whose timeout is no number is not sent, and one whose deadline has passed is no mistake", async (t) => {
  const client = await start(t);
  const refusal = { code: "BAD_REQUEST", message: /^timeoutMs: expected a number/ };
  for (const timeoutMs of NO_NUMBERS)
    await assert.rejects(client.put("k", "v", { timeoutMs } as never), refusal);
  for (const timeoutMs of [Number.POSITIVE_INFINITY, 2 ** 32, "60000", null])
    assert.equal(await client.get("k", { timeoutMs } as never), null);
  await client.ping({ timeoutMs: -1 }).catch((error: unknown) => assert.match(String(error), /within -1 ms/));
});
