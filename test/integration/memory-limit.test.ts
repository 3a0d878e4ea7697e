/** A real node that is told of 16 MiB of memory, with keyspaces in memory that fill it. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { Endpoints } from "../../src/cli/endpoints.js";
import { replayedSpecOf } from "../../src/cli/load/command-replay.js";
import { CommandScripts } from "../../src/cli/load/command-scripts.js";
import { parseRespError } from "../../src/client/resp-errors.js";
import { latin1ToBytes } from "../../src/core/bytes.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { runMinikey } from "../support/run-minikey.js";
import { waitFor } from "../support/wait.js";

const LITTLE_MEMORY = "--import=data:text/javascript,process.constrainedMemory=()=>2**24";
const OOM = /OOM command not allowed: node n1 has no memory left for the keyspace fast/;
const VALUE = "x".repeat(6_000);

const isStored = async (redis: Redis, key: string): Promise<boolean> =>
  (await redis.set(key, VALUE).catch((error: Error) => assert.match(error.message, OOM))) === "OK";

/** Returns the keys that it has tried. */
async function fill(redis: Redis): Promise<string[]> {
  const keys: string[] = [];
  for (;;) {
    assert(keys.length < 20_000, "nothing is refused");
    const more = Array.from({ length: 20 }, (_, i) => `key:${keys.length + i}`);
    keys.push(...more);
    if ((await Promise.all(more.map((key) => isStored(redis, key)))).includes(false)) return keys;
  }
}

async function withKeyspace(run: (redis: Redis, cluster: Cluster) => Promise<void>): Promise<void> {
  await withCluster({ nodes: 1, environment: { NODE_OPTIONS: LITTLE_MEMORY } }, async (cluster) => {
    const redis = new Redis(cluster.nodes[0].respPort, "127.0.0.1").on("error", () => undefined);
    try {
      await redis.call("KEYSPACE", "CREATE", "fast", "STORAGE", "memory");
      await redis.select(1);
      await run(redis, cluster);
    } finally {
      redis.disconnect();
    }
  });
}

test("a full keyspace refuses transactions that add, as a whole, and carries the others out", async () => {
  await withKeyspace(async (redis) => {
    await fill(redis);
    await assert.rejects(redis.multi().del("key:0").set("a", "1").exec(), OOM);
    await assert.rejects(
      redis.multi(Array.from({ length: 3_000 }, (_, i) => ["sadd", `s${i}`, "1"])).exec(),
      OOM,
    );
    const script = "redis.pcall('set', KEYS[1], 1)";
    await assert.rejects(redis.multi().del("key:1").eval("#!lua\nreturn 1", 0).exec(), OOM);
    await assert.rejects(redis.multi().del("key:1").eval(script, 1, "key:0").exec(), OOM);
    await assert.rejects(redis.restore("key:0", 0, await redis.dumpBuffer("key:1"), "REPLACE"), OOM);
    assert.deepEqual(await redis.multi().del("key:0").exec(), [[null, 1]]);
    assert.equal(await redis.eval("return redis.call('del', KEYS[1])", 1, "key:1"), 1);
  });
});

test("it refuses HTTP, and a load and a restore end with the reason", async () => {
  await withKeyspace(async (redis, cluster) => {
    const connect = ["--connect", cluster.addresses[0]];
    const file = join(cluster.directory, "backup");
    await redis.set("a", "1");
    assert.equal((await runMinikey(["backup", file, ...connect])).status, 0);
    await fill(redis);
    const put = await fetch(`${cluster.http("n1")}/keyspaces/fast/kv/a`, {
      method: "PUT",
      headers: { "content-type": "application/octet-stream" },
      body: "1",
    });
    assert.equal(put.status, 507);
    const numbered = await redis.call("ONCE", "me", 1, "INCR", "a").catch((error: Error) => error.message);
    assert.match(String(numbered), /^OVERLOADED OOM /);
    assert.equal(parseRespError(String(numbered)).code, "OUT_OF_MEMORY");
    const lines = '{"key":"a","value":1}\n{"key":"b","value":2}\n';
    for (const { status, err } of [
      await runMinikey(["load", "-", "--keyspace", "fast", ...connect], lines),
      await runMinikey(["restore", file, "--keyspace", "fast=again", ...connect]),
    ]) {
      assert.deepEqual([status, err.match(/no memory left/g)?.length], [1, 1], err);
    }
  });
});

test("it opens again after a crash, and takes writes after deletions and after FLUSHDB", async () => {
  await withKeyspace(async (redis, cluster) => {
    const keys = await fill(redis);
    const count = await redis.dbsize();
    await cluster.kill("n1");
    await cluster.restart("n1");
    await waitFor("all is back", async () => (await redis.dbsize().catch(() => 0)) === count);
    await waitFor("it is full", async () => !(await isStored(redis, "key:0")));
    await redis.del(keys.slice(count / 4));
    await waitFor("there is room", () => isStored(redis, "a"));
    await fill(redis);
    await redis.flushdb();
    await waitFor("there is room again", () => isStored(redis, "a"));
  });
});

test("a full node that is started with a higher limit takes more", async () => {
  await withKeyspace(async (redis, cluster) => {
    const before = await fill(redis);
    await cluster.stop("n1");
    cluster.startNode("n1", ["--memory-keyspaces-size", "20mb"]);
    await cluster.waitReady();
    assert((await fill(redis)).length > before.length);
  });
});

test("the metrics tell the limit, and how much of it is taken", async () => {
  await withKeyspace(async (redis, cluster) => {
    const gauge = async (name: string): Promise<number> => {
      const text = await (await fetch(`${cluster.http("n1")}/metrics`)).text();
      return Number(new RegExp(`^minikeydb_memory_keyspaces_${name} (.*)`, "m").exec(text)?.[1]);
    };
    assert.equal(await gauge("limit_bytes"), 12 * 1024 * 1024);
    assert((await gauge("used_ratio")) < 0.01);
    await fill(redis);
    assert((await gauge("used_ratio")) >= 0.99);
  });
});

/** What `run` returns here and with redis-server. Both stay full after `makeFull`, though a little is deleted. */
async function withBoth<T>(
  run: (redis: Redis, makeFull: () => Promise<unknown>) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  await withKeyspace(async (redis) => {
    results.push(await run(redis, () => fill(redis)));
  });
  const server = await startRedis(1024 * 1024);
  const redis = new Redis(server.port, "127.0.0.1", { db: 1 });
  try {
    return [...results, await run(redis, () => redis.config("SET", "maxmemory", 1))];
  } finally {
    redis.disconnect();
    await server.stop();
  }
}

const SHEBANGS = ["", "#!lua\n", "#!lua flags=allow-oom\n", "#!lua flags=no-writes\n"];
const FIRST_CALLS = [
  "'get', 'a'",
  "'del', 'missing'",
  "'del'",
  "'expire', 'a', 'never'",
  "'set', 'a', 1",
  "'set', 'a', 1, 'nonsense'",
  "'publish', 'channel', 1",
  "'pfcount', 'missing'",
  "'rpoplpush', 'missing', 'list'",
  "'restore', 'b', 0, redis.call('dump', 'a'), 'replace'",
];
const BODIES = [
  "return 1",
  "return type(redis.pcall('incr', 'count'))",
  ...FIRST_CALLS.map((words) => `redis.pcall(${words}) return redis.call('incr', 'count')`),
];
const skip = skipWithoutRedis();

test("a full keyspace answers scripts as redis-server does", { skip }, async () => {
  const scripts = SHEBANGS.flatMap((shebang) => BODIES.map((body) => shebang + body));
  const [ours, theirs] = await withBoth(async (redis, makeFull) => {
    await redis.set("a", 1);
    await makeFull();
    const outcomeOf = (script: string) =>
      redis.eval(script, 0).catch((error: Error) => error.message.split(" ")[0]);
    return await Promise.all(scripts.map(async (script) => [script, await outcomeOf(script)]));
  });
  assert.deepEqual(ours, theirs);
});

test("a full BullMQ queue is drained by a busy worker, and not by an idle one, as with redis-server", {
  skip,
}, async () => {
  await withBoth(async (redis, makeFull) => {
    const connection = { host: "127.0.0.1", port: Number(redis.options.port), db: 1 };
    const queue = new Queue("jobs", { connection });
    const idle = new Worker("jobs", null, { connection });
    let isFull = false;
    const busy = new Worker("jobs", () => waitFor("it is full", () => isFull), { connection });
    busy.on("error", () => undefined);
    try {
      await queue.addBulk(Array.from({ length: 20 }, () => ({ name: "job", data: 1 })));
      await waitFor("a job is taken", async () => (await queue.getActiveCount()) === 1);
      await makeFull();
      await assert.rejects(queue.add("job", 1), /OOM/);
      // Its first write is RPOPLPUSH. The script that ends a job deletes first, and then takes the next.
      await assert.rejects(idle.getNextJob("token"), /OOM/);
      isFull = true;
      await waitFor("all jobs are done", async () => (await queue.getCompletedCount()) === 20);
    } finally {
      await Promise.all([idle.close(true), busy.close(true), queue.close()]);
    }
  });
});

test("a load learns that a keyspace which has filled up took nothing of a script, and can fence one off", async () => {
  await withKeyspace(async (redis, cluster) => {
    const channel = new Endpoints(cluster.addresses).open({ keyspace: "fast" });
    const scripts = new CommandScripts(channel, 10_000);
    const words = ["INCR", "counter"].map((word) => latin1ToBytes(word));
    const increment = { spec: replayedSpecOf("INCR") ?? assert.fail(), words, line: 1 };
    try {
      assert.equal(await scripts.run([increment]), 1);
      await fill(redis);
      assert.equal(await scripts.run([increment]), 0);
      assert.equal(await scripts.run([]), 0);
      const [progressKey] = await redis.keys("minikey:load:*");
      assert.deepEqual(await redis.mget("counter", progressKey), ["1", "3 0"]);
    } finally {
      await channel.close();
    }
  });
});
