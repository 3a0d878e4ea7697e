/** Fastify's sessions with connect-redis as its store, over HTTP. */
import assert from "node:assert/strict";
import cookie from "@fastify/cookie";
import session from "@fastify/session";
import { RedisStore } from "connect-redis";
import Fastify from "fastify";
import { createClient } from "redis";
import { fail, host, name, urlOf, visitor } from "../../dist/test/apps/support/program.js";

const client = await createClient({ url: urlOf(0) })
  .on("error", fail)
  .connect();
const app = Fastify();
await app.register(cookie);
await app.register(session, {
  secret: "a secret with minimum length of 32 characters",
  cookie: { secure: false, maxAge: 60_000 },
  saveUninitialized: false,
  store: new RedisStore({ client, prefix: `${name}:` }),
});
app.get("/login", (request) => {
  request.session.user = { name: "max" };
  return {};
});
app.get("/", (request) => ({ user: request.session.user ?? null }));
app.get("/logout", (request) => request.session.destroy().then(() => ({})));
const base = await app.listen({ port: 0, host });
const visit = visitor();
const get = (path) => visit(base + path);
assert.deepEqual(await get("/"), { user: null });
await get("/login");
assert.deepEqual(await get("/"), { user: { name: "max" } });
await get("/logout");
assert.deepEqual(await get("/"), { user: null });
await app.close();
await client.close();
