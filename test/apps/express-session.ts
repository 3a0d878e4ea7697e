/** express-session with connect-redis: two instances of an application on different nodes share their sessions. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";
import { fail, listen, name, urlOf, visitor } from "./support/program.js";

declare module "express-session" {
  interface SessionData {
    views: number;
  }
}

async function startInstance(node: number) {
  const client = await createClient({ url: urlOf(node) })
    .on("error", fail)
    .connect();
  const store = new RedisStore({ client, prefix: `${name}:` });
  const app = express();
  const cookie = { maxAge: 100_000 };
  app.use(session({ store, resave: false, saveUninitialized: false, secret: "keyboard cat", cookie }));
  app.get("/count", (request, response) => {
    request.session.views = (request.session.views ?? 0) + 1;
    response.json(request.session.views);
  });
  app.get("/look", (request, response) => response.json(request.session.views ?? null));
  app.get("/logout", (request, response, next) =>
    request.session.destroy((error) => (error ? next(error) : response.json("bye"))),
  );
  const http = createServer(app);
  return { client, store, http, url: await listen(http) };
}

const [a, b] = await Promise.all([0, 1].map(startInstance));
const [ann, bob] = [visitor(), visitor()];
assert.equal(await ann(`${a.url}/count`), 1);
assert.equal(await ann(`${b.url}/count`), 2);
assert.equal(await bob(`${b.url}/count`), 1);
assert.equal(await ann(`${a.url}/look`), 2);
assert.equal(await a.store.length(), 2);
const sessions = (await b.store.all()) as readonly { readonly views: number }[];
assert.deepEqual(new Set(sessions.map(({ views }) => views)), new Set([1, 2]));
await ann(`${a.url}/logout`);
assert.equal(await ann(`${b.url}/look`), null);
await a.store.clear();
assert.equal(await bob(`${b.url}/look`), null);
for (const { http, client } of [a, b]) {
  http.close();
  await client.close();
}
