/** redlock: a lock keeps out a client of another node, is extended and released, and may be about several keys. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { Redis } from "ioredis";
import { addressOf, fail, name } from "./support/program.js";

interface Lock {
  extend(ttlMs: number): Promise<Lock>;
  unlock(): Promise<void>;
}

/** The package has no types. */
const Redlock = createRequire(import.meta.url)("redlock") as new (
  clients: Redis[],
  options: { retryCount: number },
) => {
  lock(keys: string | string[], ttlMs: number): Promise<Lock>;
  on(event: "clientError", onError: (error: Error) => void): void;
};

const TTL_MS = 100_000;
const clients = [0, 1].map((node) => new Redis(addressOf(node)).on("error", fail));
const [mine, theirs] = clients.map((client) => new Redlock([client], { retryCount: 0 }));
for (const redlock of [mine, theirs]) redlock.on("clientError", fail);
const [, observer] = clients;

const lock = await mine.lock(name, TTL_MS);
await assert.rejects(theirs.lock(name, TTL_MS), { name: "LockError" });
const extended = await lock.extend(2 * TTL_MS);
assert.ok((await observer.pttl(name)) > TTL_MS);
await extended.unlock();
assert.equal(await observer.exists(name), 0);

const keys = [`${name}:a`, `${name}:b`];
const both = await theirs.lock(keys, TTL_MS);
assert.equal(await observer.exists(keys), 2);
await both.unlock();
assert.equal(await observer.exists(keys), 0);
await Promise.all(clients.map((client) => client.quit()));
