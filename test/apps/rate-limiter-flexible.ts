/** rate-limiter-flexible: points by address, a reward and a block, with ioredis and with node-redis. */
import assert from "node:assert/strict";
import { Redis } from "ioredis";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { createClient } from "redis";
import { addressOf, fail, name, urlOf } from "./support/program.js";

const DURATION_MS = 100_000;
const ioredis = new Redis(addressOf(0)).on("error", fail);
const nodeRedis = await createClient({ url: urlOf(1) })
  .on("error", fail)
  .connect();

for (const [kind, store] of [
  ["ioredis", { storeClient: ioredis }],
  ["node-redis", { storeClient: nodeRedis, useRedisPackage: true }],
] as const) {
  const limits = { keyPrefix: `${name}-${kind}`, points: 5, duration: DURATION_MS / 1000 };
  const limiter = new RateLimiterRedis({ ...store, ...limits });
  const first = await limiter.consume("ann", 2);
  assert.deepEqual([first.consumedPoints, first.remainingPoints, first.isFirstInDuration], [2, 3, true]);
  assert.equal((await limiter.consume("ann", 3)).remainingPoints, 0);
  await assert.rejects(
    limiter.consume("ann"),
    (refusal) =>
      refusal instanceof RateLimiterRes && refusal.msBeforeNext > 0 && refusal.msBeforeNext <= DURATION_MS,
  );
  assert.equal((await limiter.reward("ann", 4)).consumedPoints, 2);
  assert.equal((await limiter.get("ann"))?.remainingPoints, 3);
  await limiter.block("bob", 2 * limits.duration);
  assert.ok(((await limiter.get("bob"))?.msBeforeNext ?? 0) > DURATION_MS);
  assert.equal(await limiter.delete("ann"), true);
  assert.equal(await limiter.get("ann"), null);
}
await ioredis.quit();
await nodeRedis.close();
