/** Fastify's rate limiter with its Redis store, over HTTP. */
import assert from "node:assert/strict";
import rateLimit from "@fastify/rate-limit";
import Fastify from "fastify";
import { Redis } from "ioredis";
import { addressOf, fail, host, name } from "../../dist/test/apps/support/program.js";

const redis = new Redis(addressOf(1));
redis.on("error", fail);
const app = Fastify();
await app.register(rateLimit, { max: 2, timeWindow: "1 minute", redis, nameSpace: `${name}:` });
app.get("/", async () => ({ hello: "world" }));
app.get("/own", { config: { rateLimit: { max: 1, timeWindow: "1 minute" } } }, async () => ({}));
const base = await app.listen({ port: 0, host });

const get = async (path) => {
  const response = await fetch(base + path, { headers: { connection: "close" } });
  assert.notEqual(response.status, 500, await response.clone().text());
  return [response.status, response.headers.get("x-ratelimit-remaining")];
};
assert.deepEqual(
  [await get("/"), await get("/"), await get("/")],
  [
    [200, "1"],
    [200, "0"],
    [429, "0"],
  ],
);
assert.deepEqual(
  [await get("/own"), await get("/own")],
  [
    [200, "0"],
    [429, "0"],
  ],
);
await app.close();
const keys = await redis.keys(`${name}:*`);
assert.equal(await redis.del(keys), 2);
await redis.quit();
