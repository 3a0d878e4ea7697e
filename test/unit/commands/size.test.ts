/** `KV.SIZE`, which `MEMORY USAGE` and `OBJECT ENCODING` ask. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Tree } from "../../../src/collections/tree.js";
import { type Word } from "../../../src/commands/words.js";
import { keyspaceId } from "../../../src/core/ids.js";
import { execute } from "../../../src/server/execute.js";
import { HandClock } from "../../support/hand-clock.js";
import { MemoryDatabase } from "../../support/memory-database.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;

const words = (count: number, textBytes = 8): string[] =>
  Array.from({ length: count }, (_, i) => `${i}`.padEnd(textBytes, "x"));
const pairs = (items: readonly string[]): string[] => items.flatMap((item) => [item, "v"]);
const scored = (items: readonly string[]): string[] => items.flatMap((item) => ["1", item]);
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);

/** As redis-server 7.2 says of values that were set at once. */
const ENCODINGS: readonly (readonly [encoding: string, command: readonly string[]])[] = [
  ["int", ["SET", "k", "12"]],
  ["embstr", ["SET", "k", "a".repeat(44)]],
  ["raw", ["SET", "k", "a".repeat(45)]],
  ["json", ["JSON.SET", "k", "$", "{}"]],
  ["listpack", ["HSET", "k", ...pairs(words(128))]],
  ["hashtable", ["HSET", "k", ...pairs(words(129))]],
  ["hashtable", ["HSET", "k", "f", "a".repeat(65)]],
  ["hashtable", ["HSET", "k", ...pairs(words(2_000))]],
  ["listpack", ["RPUSH", "k", ...words(10)]],
  ["quicklist", ["RPUSH", "k", ...words(2_000)]],
  ["intset", ["SADD", "k", ...numbers(512)]],
  ["hashtable", ["SADD", "k", ...numbers(513)]],
  ["listpack", ["SADD", "k", "a", "1"]],
  ["listpack", ["ZADD", "k", ...scored(words(128))]],
  ["skiplist", ["ZADD", "k", ...scored(words(129))]],
  ["skiplist", ["ZADD", "k", ...scored(words(1, 65))]],
];

test("each value has the encoding that Redis would choose for it", async () => {
  for (const [encoding, command] of ENCODINGS) {
    const database = new MemoryDatabase({ clock: new HandClock() });
    await execute(database, CONTEXT, command);
    const [, found] = (await execute(database, CONTEXT, ["KV.SIZE", "k"])) as [number, string];
    assert.equal(found, encoding, command.slice(0, 3).join(" "));
  }
});

test("the size of a large collection is about that of its items", async () => {
  const database = new MemoryDatabase({ clock: new HandClock() });
  const run = (...command: readonly Word[]) => execute(database, CONTEXT, command);
  assert.equal(await run("KV.SIZE", "none"), null);
  await run("HSET", "k", ...pairs(words(20_000, 50)));
  const [sizeBytes] = (await run("KV.SIZE", "k")) as [number, string];
  assert.ok(sizeBytes > 900_000 && sizeBytes < 1_300_000, `${sizeBytes}`);
});

test("a few large values are not all read for it", async (t) => {
  const database = new MemoryDatabase({ clock: new HandClock() });
  await execute(database, CONTEXT, [
    "HSET",
    "k",
    ...words(400).flatMap((name) => [name, "v".repeat(20_000)]),
  ]);
  const leaves = t.mock.method(Tree.prototype, "leafAt").mock;
  const [, encoding] = (await execute(database, CONTEXT, ["KV.SIZE", "k"])) as [number, string];
  assert.equal(encoding, "hashtable");
  assert.ok(leaves.callCount() < 30, `${leaves.callCount()} leaves`);
});
