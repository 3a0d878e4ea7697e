/** cache-manager over @keyv/redis: set, wrap, many at once, clear. */
import assert from "node:assert/strict";
import { createKeyv } from "@keyv/redis";
import { createCache } from "cache-manager";
import { fail, name, until, urlOf } from "../../dist/test/apps/support/program.js";

const keyv = createKeyv(urlOf(1), { namespace: name, throwOnErrors: true }).on("error", fail);
const cache = createCache({ stores: [keyv], ttl: 60_000 });

await cache.set("foo", { bar: 1 });
assert.deepEqual(await cache.get("foo"), { bar: 1 });
assert.equal(await cache.get("none"), undefined);
await cache.mset([
  { key: "a", value: 1, ttl: 60_000 },
  { key: "b", value: 2 },
]);
assert.deepEqual(await cache.mget(["a", "b", "none"]), [1, 2, undefined]);
assert.ok((await cache.ttl("a")) > Date.now());
let calls = 0;
const wrapped = (key, ttlMs) => cache.wrap(key, async () => ++calls, ttlMs);
assert.deepEqual([await wrapped("long", 60_000), await wrapped("long", 60_000)], [1, 1]);
assert.equal(await wrapped("short", 200), 2);
await until("a value has expired", async () => (await wrapped("short", 200)) === 3);
assert.equal(await cache.del("foo"), true);
assert.equal(await cache.get("foo"), undefined);
await cache.clear();
assert.deepEqual(await cache.mget(["a", "b"]), [undefined, undefined]);
await cache.disconnect();
