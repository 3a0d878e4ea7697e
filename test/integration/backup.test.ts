/** A backup of three nodes while clients write, restored into a cluster of one. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, withCluster } from "../support/cluster.js";
import { minikeyPath } from "../support/repository.js";
import { runMinikey } from "../support/run-minikey.js";
import { fillStreams, readStreams, STREAM_KEYS } from "../support/sample-streams.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const ACCOUNTS = 24;
const START = 1_000;
const KEYS = 2_000;

const connectTo = (cluster: Cluster): readonly string[] => [
  "--connect",
  `127.0.0.1:${cluster.node("n1").respPort}`,
];

const MANY = Array.from({ length: 500 }, (_, i) => `item ${i}`);

/** Of each type a small value, which is one record, and one of many pages. */
const COLLECTIONS: readonly (readonly [fill: readonly string[], read: readonly string[]])[] = [
  [
    ["HSET", "hash", "a", "1", "é", ""],
    ["HGETALL", "hash"],
  ],
  [
    ["HSET", "hash:large", ...MANY.flatMap((item) => [item, `of ${item}`])],
    ["HGETALL", "hash:large"],
  ],
  [
    ["RPUSH", "list", "b", "a", "b"],
    ["LRANGE", "list", "0", "-1"],
  ],
  [
    ["RPUSH", "list:large", ...MANY],
    ["LRANGE", "list:large", "0", "-1"],
  ],
  [
    ["SADD", "set", "b", "a"],
    ["SMEMBERS", "set"],
  ],
  [
    ["SADD", "set:large", ...MANY],
    ["SMEMBERS", "set:large"],
  ],
  [
    ["ZADD", "scores", "0.1", "a", "-inf", "b"],
    ["ZRANGE", "scores", "0", "-1", "WITHSCORES"],
  ],
  [
    ["ZADD", "scores:large", ...MANY.flatMap((item, i) => [`${i / 7}`, item])],
    ["ZRANGE", "scores:large", "0", "-1", "WITHSCORES"],
  ],
];

/** What they hold. Hashes and sets are in no order. */
async function readCollections(resp: Awaited<ReturnType<Cluster["resp"]>>): Promise<unknown[]> {
  const replies: unknown[] = [];
  for (const [, read] of COLLECTIONS) {
    const reply = (await resp.call(...read)) as readonly string[];
    replies.push(/^[HS]/.test(read[0]) ? reply.map(String).toSorted() : reply);
  }
  return [...replies, await readStreams(resp)];
}

/** Writes one number to two fields of a large hash, which lie in different pages. */
async function changeHash(cluster: Cluster, isOver: () => boolean): Promise<void> {
  const resp = await cluster.resp("n3");
  await resp.call("HSET", "changing", ...MANY.flatMap((item) => [item, "x"]));
  for (let i = 1; !isOver(); i += 1) await resp.call("HSET", "changing", "one", `${i}`, "other", `${i}`);
}

/** Money moves between accounts in all partitions until `isOver`; each client has accounts of its own. */
async function transfer(cluster: Cluster, client: number, isOver: () => boolean): Promise<number> {
  const resp = await cluster.resp(cluster.ids[client]);
  const keys = Array.from({ length: ACCOUNTS }, (_, i) => `account ${client} ${i}`);
  const balances = keys.map(() => START);
  await resp.call("MSET", ...keys.flatMap((key) => [key, `${START}`]));
  let moved = 0;
  while (!isOver()) {
    const [from, to] = [moved % ACCOUNTS, (moved * 7 + 1) % ACCOUNTS];
    if (from !== to) {
      balances[from] -= 1;
      balances[to] += 1;
      await resp.call("MSET", keys[from], `${balances[from]}`, keys[to], `${balances[to]}`);
    }
    moved += 1;
  }
  return moved;
}

/** Counts in one key, and then in another: whoever sees the second must see the first. */
async function count(cluster: Cluster, isOver: () => boolean): Promise<void> {
  const resp = await cluster.resp("n2");
  for (let i = 1; !isOver(); i += 1) {
    await resp.call("SET", "first", `${i}`);
    await resp.call("SET", "second", `${i}`);
  }
}

/** Resolves with what the collections hold. */
async function backUpUnderLoad(cluster: Cluster, path: string): Promise<unknown[]> {
  const resp = await cluster.resp("n1");
  for (const [fill] of COLLECTIONS) await resp.call(...fill);
  await fillStreams(resp, 150);
  const collections = await readCollections(resp);
  const keys = Array.from({ length: KEYS }, (_, i) => `key ${i}`);
  await resp.call("MSET", ...keys.flatMap((key) => [key, `value of ${key}`]));
  await resp.call("SET", "expiring", "x", "PX", "3600000");
  await resp.call("JSON.SET", "document", "$", '{"a":[1,2]}');
  await resp.call("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@read");
  await resp.call("CONFIG", "SET", "notify-keyspace-events", "Ex");
  await resp.call("KEYSPACE", "CREATE", "carts", "CONSISTENCY", "eventual");
  await resp.call("SELECT", "1");
  await resp.call("MSET", "cart 1", "a", "cart 2", "b");
  await resp.call("DEL", "cart 2");
  let isOver = false;
  const loads = [
    ...[0, 1, 2].map(async (client) => await transfer(cluster, client, () => isOver)),
    count(cluster, () => isOver),
    changeHash(cluster, () => isOver),
  ];
  const watching = await cluster.resp("n3");
  await waitFor("clients write", async () => Number(await watching.call("GET", "second")) > 5);
  await waitFor("the hash changes", async () => (await watching.call("HGET", "changing", "other")) !== null);
  const taken = await runMinikey(["backup", path, ...connectTo(cluster)]);
  isOver = true;
  await Promise.all(loads);
  assert.equal(taken.status, 0, taken.err);
  assert.match(taken.out, /keys of 2 keyspaces as of/);
  return collections;
}

async function checkRestored(cluster: Cluster, collections: readonly unknown[]): Promise<void> {
  const resp = await cluster.resp("n1");
  assert.deepEqual(await readCollections(resp), collections);
  const [one, other] = (await resp.call("HMGET", "changing", "one", "other")) as string[];
  assert.equal(one, other);
  assert.equal(await resp.call("HLEN", "changing"), MANY.length + 2);
  for (const client of [0, 1, 2]) {
    const keys = Array.from({ length: ACCOUNTS }, (_, i) => `account ${client} ${i}`);
    const balances = (await resp.call("MGET", ...keys)) as string[];
    const sum = balances.reduce((total, balance) => total + Number(balance), 0);
    assert.equal(sum, ACCOUNTS * START, `client ${client}: ${balances.join(" ")}`);
  }
  const [first, second] = (await resp.call("MGET", "first", "second")) as string[];
  assert(Number(second) > 0 && Number(second) <= Number(first), `${second} was written after ${first}`);
  assert.equal(await resp.call("GET", "key 77"), "value of key 77");
  assert(Number(await resp.call("PTTL", "expiring")) > 3_000_000);
  assert.equal(await resp.call("TYPE", "document"), "json");
  assert.deepEqual(await resp.call("CONFIG", "GET", "notify-keyspace-events"), [
    "notify-keyspace-events",
    "xE",
  ]);
  assert.equal(
    await resp.call("DBSIZE"),
    KEYS + 3 * ACCOUNTS + 4 + COLLECTIONS.length + STREAM_KEYS.length + 1,
  );
  await resp.call("SELECT", "1");
  assert.deepEqual(await resp.call("MGET", "cart 1", "cart 2"), ["a", null]);
  await resp.call("SELECT", "0");
}

test("a backup under load shows one moment, and is restored into a cluster of another size", async (t) => {
  const path = join(makeTempDir(t), "backup");
  let collections: readonly unknown[] = [];
  await withCluster({ partitions: 6 }, async (cluster) => {
    collections = await backUpUnderLoad(cluster, path);
    const denied = await runMinikey(["backup", "-", "--user", "app", ...connectTo(cluster)], "", "pipe", {
      MINIKEY_PASSWORD: "secret",
    });
    assert.equal(denied.status, 1);
    assert.match(denied.err, /no permissions/i);
    await checkLostReader(cluster);
  });
  await withCluster({ nodes: 1 }, async (cluster) => {
    const damagedPath = join(makeTempDir(t), "damaged");
    const damaged = readFileSync(path);
    damaged[damaged.length - 100] ^= 1;
    writeFileSync(damagedPath, damaged);
    // From a pipe it is checked by the node, from a file by the command.
    for (const [from, input] of [[damagedPath, ""] as const, ["-", damaged] as const]) {
      const refused = await runMinikey(["restore", from, ...connectTo(cluster)], input);
      assert.equal(refused.status, 1, refused.out);
      assert.match(refused.err, /the backup is damaged/);
    }
    const resp = await cluster.resp("n1");
    assert.equal(await resp.call("DBSIZE"), 0);

    const restored = await runMinikey(["restore", path, ...connectTo(cluster)]);
    assert.equal(restored.status, 0, restored.err);
    assert.match(restored.out, /^carts: 1 key as of \S+Z$/m);
    assert.match(restored.out, /^users: .*app/m);
    await checkRestored(cluster, collections);
    const twice = await runMinikey(["restore", path, ...connectTo(cluster)]);
    assert.equal(twice.status, 1);
    assert.match(twice.err, /a restore overwrites nothing: restore it beside as --keyspace default=NEWNAME/);
    await checkKeeper(cluster, path);

    const beside = await runMinikey(["restore", path, "--keyspace", "default=before", ...connectTo(cluster)]);
    assert.equal(beside.status, 0, beside.err);
    assert.match(beside.out, /^before: .*Z; its number is 2 here, and was 0\n$/);
    await resp.call("SET", "key 77", "changed");
    // `carts` has the number 1 that it had.
    await resp.call("SELECT", "2");
    assert.equal(await resp.call("GET", "key 77"), "value of key 77");
  });
});

/** Whoever reads the backup from a pipe goes away. */
async function checkLostReader(cluster: Cluster): Promise<void> {
  const child = spawn(process.execPath, [minikeyPath, "backup", "-", ...connectTo(cluster)], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  child.stdout.destroy();
  const [status] = (await once(child, "close")) as [number | null];
  assert.equal(status, 1);
}

/** Who may back up is not thereby somebody who gives rights, as the users in a file would. */
async function checkKeeper(cluster: Cluster, path: string): Promise<void> {
  const resp = await cluster.resp("n1");
  await resp.call("ACL", "SETUSER", "keeper", "on", ">secret", "~*", "+backup");
  const refused = await runMinikey(["restore", path, "--user", "keeper", ...connectTo(cluster)], "", "pipe", {
    MINIKEY_PASSWORD: "secret",
  });
  assert.equal(refused.status, 1);
  assert.match(refused.err, /this user may not add any: give it \+acl\|setuser/);
}
