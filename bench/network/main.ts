/**
 * `npm run bench -- network`: what others notice of a load, and of a node that catches up, where each of three nodes takes
 * 100 Mbit/s from its peers. `--program FILE` measures another build's `minikey`. Needs Linux, and `tc` of iproute2.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Redis } from "ioredis";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { withIoredis } from "../compare/one-connection.js";
import { runBenchmark } from "../compare/redis.js";
import { withNarrowLines } from "./narrow-lines.js";
import { inOwnNetwork } from "./own-network.js";

const MEGABITS = 100;
const STRONG = 1;
const EVENTUAL = 2;
const PROBE_VALUE = "v".repeat(4_000);
const POLL_MS = 50;
const CATCH_UP_MS_MAX = 300_000;

const { values: flags } = parseArgs({ options: { program: { type: "string" } } });

/** Prepares a cluster, and returns what is watched. That tells how many of its writes have failed. */
type Case = (cluster: Cluster) => Promise<() => Promise<number>>;

async function countFailed(writes: readonly Promise<unknown>[]): Promise<number> {
  return (await Promise.allSettled(writes)).filter(({ status }) => status === "rejected").length;
}

/** So many keys through each of these nodes, with values that no compression makes shorter. */
function load(keys: number, valueBytes: number, prefix = "key", nodes = ["n1"]): Case {
  const value = randomBytes(valueBytes);
  const write = (client: Redis) =>
    countFailed(Array.from({ length: keys }, (_, i) => client.set(`${prefix}${i}`, value)));
  return (cluster) =>
    Promise.resolve(async () => {
      const failed = await Promise.all(
        nodes.map((id) => withIoredis(cluster.node(id).respPort, STRONG, write)),
      );
      return failed.reduce((a, b) => a + b);
    });
}

/** A node that has `keysBefore` misses so many more. */
function catchUp(db: number, keys: number, valueBytes: number, keysBefore = 0): Case {
  return async (cluster) => {
    const countOn = (id: string) => withIoredis(cluster.node(id).respPort, db, (client) => client.dbsize());
    const write = (count: number) => {
      const writes = `--dbnum ${db} -t set -c 8 -P 32 -n ${count} -r 1000000000 -d ${valueBytes}`;
      return runBenchmark(cluster.node("n1").respPort, writes.split(" "));
    };
    if (keysBefore > 0) await write(keysBefore);
    await cluster.stop("n3");
    await write(keys);
    const count = await countOn("n1");
    return async () => {
      const deadlineMs = Date.now() + CATCH_UP_MS_MAX;
      cluster.startNode("n3");
      await cluster.waitReady(["n3"], CATCH_UP_MS_MAX);
      while ((await countOn("n3")) < count) {
        if (Date.now() > deadlineMs) throw new Error("the node does not catch up");
        await sleep(10 * POLL_MS);
      }
      return 0;
    };
  };
}

/** Small writes to another keyspace, one at a time. */
async function probe(client: Redis, signal: AbortSignal): Promise<{ longestMs: number; failed: number }> {
  let longestMs = 0;
  let failed = 0;
  for (let i = 0; !signal.aborted; i += 1) {
    const beganMs = performance.now();
    failed += await countFailed([client.set(`probe${i}`, PROBE_VALUE)]);
    longestMs = Math.max(longestMs, performance.now() - beganMs);
    await sleep(POLL_MS);
  }
  return { longestMs, failed };
}

async function measure(cluster: Cluster, client: Redis, prepare: Case): Promise<number[]> {
  await client.call("KEYSPACE", "CREATE", "strong", "NUMBER", STRONG);
  await client.call("KEYSPACE", "CREATE", "eventual", "NUMBER", EVENTUAL, "CONSISTENCY", "eventual");
  await sleep(20 * POLL_MS);
  const watched = await prepare(cluster);
  const over = new AbortController();
  const probed = probe(client, over.signal);
  const beganMs = performance.now();
  const failed = await withNarrowLines(cluster, MEGABITS, watched).finally(() => over.abort());
  const tookMs = performance.now() - beganMs;
  const others = await probed;
  return [tookMs / 1_000, failed + others.failed, others.longestMs].map(Math.round);
}

const CASES: Readonly<Record<string, Case>> = {
  "100 pipelined `SET`s of 1 MB": load(100, 1_000_000),
  "6,000 of 16 KB": load(6_000, 16_000),
  "12 of 8 MB": load(12, 8_000_000),
  "99 of 1 MB to one partition, through all nodes": load(33, 1_000_000, "{key}", ["n1", "n2", "n3"]),
  "a node gets 160 MB by snapshots": catchUp(STRONG, 40_000, 4_000),
  "the same of an eventual keyspace, by hints": catchUp(EVENTUAL, 40_000, 4_000),
  "a node with 400 MB has missed 40 MB": catchUp(STRONG, 10_000, 4_000, 100_000),
  "500,000 eventual keys of 64 bytes": catchUp(EVENTUAL, 500_000, 64),
};

await inOwnNetwork("ip link set lo mtu 9000", async () => {
  console.log(
    "| beside | seconds | failed writes of all | longest `SET` of another client, ms |\n| --- | --- | --- | --- |",
  );
  for (const [name, prepare] of Object.entries(CASES)) {
    const figures = await withCluster({ ...flags }, (cluster) =>
      withIoredis(cluster.node("n1").respPort, 0, (client) => measure(cluster, client, prepare)),
    );
    console.log(`| ${[name, ...figures].join(" | ")} |`);
  }
});
