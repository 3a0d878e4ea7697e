/** rate-limit-redis: express-rate-limit's store, over HTTP. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { RedisStore } from "rate-limit-redis";
import { createClient } from "redis";
import { fail, listen, name, urlOf } from "../../dist/test/apps/support/program.js";

const client = await createClient({ url: urlOf(0) })
  .on("error", fail)
  .connect();
const store = new RedisStore({ sendCommand: (...args) => client.sendCommand(args), prefix: `${name}:` });
const app = express();
app.use(rateLimit({ windowMs: 60_000, limit: 3, standardHeaders: "draft-6", legacyHeaders: false, store }));
app.get("/", (_request, response) => response.json({}));
app.use((error, _request, response, _next) => response.status(500).json({ error: error.message }));
const http = createServer(app);
const base = await listen(http);

const seen = [];
for (let i = 0; i < 5; i++) {
  const response = await fetch(base, { headers: { connection: "close" } });
  assert.notEqual(response.status, 500, await response.clone().text());
  seen.push([response.status, response.headers.get("ratelimit-remaining")]);
}
assert.deepEqual(seen, [
  [200, "2"],
  [200, "1"],
  [200, "0"],
  [429, "0"],
  [429, "0"],
]);
await store.resetKey("127.0.0.1");
assert.equal((await fetch(base, { headers: { connection: "close" } })).status, 200);
await store.resetKey("127.0.0.1");
http.close();
await client.close();
