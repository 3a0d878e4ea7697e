/** Keyv's Redis store: values with a time to live, many at once, an iterator, clear() of one namespace. */
import assert from "node:assert/strict";
import KeyvRedis from "@keyv/redis";
import { Keyv } from "keyv";
import { fail, name, until, urlOf } from "../../dist/test/apps/support/program.js";

const open = (namespace) => {
  const keyv = new Keyv(new KeyvRedis(urlOf(2), { namespace }), {
    namespace,
    useKeyPrefix: false,
    throwOnErrors: true,
  });
  return keyv.on("error", fail);
};
const [users, cache] = [open(`${name}-users`), open(`${name}-cache`)];

assert.equal(await users.set("ann", { age: 22 }), true);
assert.equal(await users.set("short", "lived", 100), true);
await cache.set("ann", "another");
assert.deepEqual(await users.get("ann"), { age: 22 });
await until("a value has expired", async () => (await users.get("short")) === undefined);
await users.setMany([
  { key: "bob", value: 1 },
  { key: "cat", value: 2, ttl: 60_000 },
]);
assert.deepEqual(await users.getMany(["bob", "cat", "none"]), [1, 2, undefined]);
assert.equal(await users.has("bob"), true);
assert.deepEqual(await users.hasMany(["cat", "none"]), [true, false]);
const found = [];
for await (const [key, value] of users.iterator()) found.push([key, value]);
assert.equal(found.length, 3);
assert.equal(await users.delete("bob"), true);
assert.equal(await users.delete(["cat", "none"]), true);
await users.clear();
assert.equal(await users.get("ann"), undefined);
assert.equal(await cache.get("ann"), "another");
await cache.clear();
await Promise.all([users.disconnect(), cache.disconnect()]);
