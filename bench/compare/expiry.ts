/** How long `PING`s wait because of keys with a time to live, on three nodes and in redis-server. Medians of the rounds. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import { withCluster } from "../../test/support/cluster.js";
import { openIoredis } from "./one-connection.js";
import { TURN_MS_MAX, whilePinged } from "./pinged.js";
import { RedisServer, runBenchmark } from "./redis.js";
import { median, type Row } from "./report.js";

const WRITES = 100_000;
const SESSIONS = 10_000;
const PIPELINE = 32;
/** No machine takes longer to write a key. */
const WRITE_MS_MAX = 0.1;
const SETTLING_MS = 1_000;
const POLL_MS = 100;

/** Writes keys, and returns what is to be watched. */
type Prepare = (port: number, client: Redis, writes: number) => Promise<() => Promise<unknown>>;

async function set(port: number, writes: number, keys: number, expiry: readonly string[]): Promise<void> {
  const flags = ["-c", 10, "-P", PIPELINE, "-n", writes, "-r", keys].map(String);
  await runBenchmark(port, [...flags, "SET", "key:__rand_int__", "v", ...expiry]);
}

const renewSessions: Prepare = async (port, client, writes) => {
  await set(port, writes, SESSIONS, ["EX", "3600"]);
  return () => client.info().then(() => sleep(POLL_MS));
};

const expireTogether: Prepare = async (port, client, writes) => {
  const dueMs = Math.ceil(Date.now() + writes * WRITE_MS_MAX + 2 * SETTLING_MS);
  await set(port, writes, 1e9, ["PXAT", `${dueMs}`]);
  const leftMs = dueMs - SETTLING_MS - Date.now();
  if (leftMs < 0) throw new Error("the keys were not written before their time");
  await sleep(leftMs);
  return async () => {
    while ((await client.dbsize()) > 0) await sleep(POLL_MS);
  };
};

const listAfterwards: Prepare = async (port, client, writes) => {
  const untilGone = await expireTogether(port, client, writes);
  await untilGone();
  return () => client.keys("*").then(() => sleep(POLL_MS));
};

/** The first round is not counted. */
async function longestPingMs(
  port: number,
  prepare: Prepare,
  writes: number,
  rounds: number,
): Promise<number> {
  const connection = openIoredis(port);
  try {
    const longestMs: number[] = [];
    for (let round = 0; round <= rounds; round += 1) {
      await connection.client.flushdb();
      const { delaysMs } = await whilePinged([port], await prepare(port, connection.client, writes));
      longestMs.push(Math.max(...delaysMs[0]));
    }
    return median(longestMs.slice(1));
  } finally {
    connection.close();
  }
}

export async function measureExpiry({ rounds, scale }: { rounds: number; scale: number }): Promise<Row[]> {
  const writes = Math.ceil(WRITES * scale);
  const loads = [
    [`\`INFO\`, after ${writes} renewals of ${SESSIONS} sessions`, renewSessions],
    [`${writes} keys that expire at one moment`, expireTogether],
    ["the first `KEYS` when these are gone", listAfterwards],
  ] as const;
  const rows: Row[] = [];
  const server = await RedisServer.start([]);
  try {
    await withCluster({}, async (cluster) => {
      for (const [name, prepare] of loads) {
        const oursMs = await longestPingMs(cluster.node("n1").respPort, prepare, writes, rounds);
        const theirsMs = await longestPingMs(server.port, prepare, writes, rounds);
        rows.push({
          what: `longest \`PING\` beside ${name}`,
          ours: `${Math.round(oursMs)} ms`,
          theirs: `redis-server: ${Math.round(theirsMs)} ms`,
          ratio: oursMs / theirsMs,
          bound: `≤ ${TURN_MS_MAX} ms`,
          kept: oursMs <= TURN_MS_MAX,
          command: "npm run bench -- compare --only expiry",
        });
      }
    });
  } finally {
    await server.stop();
  }
  return rows;
}
