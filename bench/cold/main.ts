/**
 * `npm run bench -- cold`: three nodes whose data are not in the page cache. `--under COMMAND` starts each under a command that
 * limits its memory and its disk; `--program FILE` measures another build's `minikey` first, on the same data. Needs Linux.
 */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { dropFromPageCache } from "../../test/support/page-cache.js";
import { minikeyPath } from "../../test/support/repository.js";
import { withIoredis } from "../compare/one-connection.js";
import { whilePinged } from "../compare/pinged.js";

const KEYS = 1_000_000;
const VALUE = "v".repeat(1_000);
/** Of each of two hashes, and of a sorted set. */
const ITEMS = 200_000;
const CASE_MS = 8_000;
const EXPIRING_KEYS = 40_000;
/** The nodes are started anew meanwhile. */
const EXPIRY_AHEAD_MS = 60_000;

const { values: flags } = parseArgs({ options: { program: { type: "string" }, under: { type: "string" } } });

const keyOf = (i: number): string => `key:${KEYS + i}`;
const anyKey = (): string => keyOf(randomInt(KEYS));
const itemOf = (i: number): string => String(i).padEnd(120, ".");
const anyItem = (): string => itemOf(randomInt(ITEMS));

type Case = readonly [atOnce: number, ask: (client: Redis) => Promise<unknown>];

const CASES: Readonly<Record<string, Case>> = {
  "`GET`, 200 at once": [200, (client) => client.get(anyKey())],
  "`HGET` in a large hash, 200 at once": [200, (client) => client.hget("hash", anyItem())],
  "`HVALS` of 200,000 fields": [1, (client) => client.hvals("whole")],
  "`ZINCRBY`, 200 at once": [200, (client) => client.zincrby("zset", Math.random() - 0.5, anyItem())],
  "`MGET` of 2,000 keys": [1, (client) => client.mget(listOf(2_000, anyKey))],
  "`SET` with a time to live, 200 at once": [200, (client) => client.set(anyKey(), VALUE, "EX", 86_400)],
  "`DEL` of 2,000 keys": [1, (client) => client.del(listOf(2_000, anyKey))],
};

async function fill(client: Redis): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < KEYS) await client.mset(listOf(500, () => [keyOf(next++), VALUE]).flat());
  };
  await Promise.all(listOf(4, write));
  for (let first = 0; first < ITEMS; first += 500) {
    const items = listOf(500, (i) => itemOf(first + i));
    await Promise.all([
      client.hset("hash", ...items.flatMap((item) => [item, VALUE])),
      client.hset("whole", ...items.flatMap((item) => [item, "v"])),
      client.zadd("zset", ...items.flatMap((item) => [Math.random(), item])),
    ]);
  }
}

async function startAnew(cluster: Cluster, program: string, under: readonly string[]): Promise<void> {
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
  for (const node of cluster.nodes) {
    if (!dropFromPageCache(join(node.dataDir, "disk", "data.mdb"))) throw new Error("this needs GNU dd");
    node.program = program;
    node.under = under;
    cluster.startNode(node.id);
  }
  await cluster.waitReady();
}

async function drive(client: Redis, [atOnce, ask]: Case): Promise<Record<"fulfilled" | "rejected", number>> {
  const endMs = performance.now() + CASE_MS;
  const counts = { fulfilled: 0, rejected: 0 };
  const loop = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const [{ status }] = await Promise.allSettled([ask(client)]);
      counts[status] += 1;
    }
  };
  await Promise.all(listOf(atOnce, loop));
  return counts;
}

async function printRow(ports: readonly number[], name: string, asked: Case): Promise<void> {
  const { result, tookMs, delaysMs } = await whilePinged(ports, () =>
    withIoredis(ports[0], 0, (client) => drive(client, asked)),
  );
  const rate = Number(((1_000 * result.fulfilled) / tookMs).toPrecision(2));
  console.log(`| ${name} | ${rate} | ${result.rejected} | ${Math.round(Math.max(...delaysMs.flat()))} |`);
}

/** Resolves with when they are due. */
async function letSomeExpire(client: Redis): Promise<number> {
  const dueMs = Date.now() + EXPIRY_AHEAD_MS;
  for (let done = 0; done < EXPIRING_KEYS; done += 500)
    await Promise.all(listOf(500, () => client.pexpireat(anyKey(), dueMs)));
  return dueMs;
}

await withCluster({}, async (cluster) => {
  const ports = cluster.nodes.map(({ respPort }) => respPort);
  const under = flags.under?.split(" ") ?? [];
  await withIoredis(ports[0], 0, fill);
  for (const program of flags.program === undefined ? [minikeyPath] : [flags.program, minikeyPath]) {
    // Without limits first, so that no log is left to replay, and no key to purge.
    await startAnew(cluster, program, []);
    await sleep(CASE_MS);
    await startAnew(cluster, program, under);
    console.log(
      `\n${program}\n| random keys or items | a second | failed | longest \`PING\`, ms |\n| --- | --- | --- | --- |`,
    );
    for (const [name, asked] of Object.entries(CASES)) await printRow(ports, name, asked);
    await startAnew(cluster, program, []);
    const dueMs = await withIoredis(ports[0], 0, letSomeExpire);
    await startAnew(cluster, program, under);
    if (Date.now() > dueMs) throw new Error("the keys have expired before the nodes were up again");
    await sleep(dueMs - Date.now());
    await printRow(ports, "`SET`, one at a time, while about 40,000 keys expire", [
      1,
      (client) => client.set(anyKey(), VALUE),
    ]);
  }
});
