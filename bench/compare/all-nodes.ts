/**
 * Clients that are spread over three nodes, as behind a load balancer, each with one request at a time. In turns with a cluster
 * whose leaders stay spread, and with redis-server that has each write on disk before it answers. There are no targets.
 */
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { measureRequests, openIoredis, readsAndWrites } from "./one-connection.js";
import { DURABLE, type LoadFigures, RATE_LIMITER, RedisServer } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const COMMAND = "npm run bench -- compare --only all-nodes";
const CLIENTS = 30;
const SECONDS = 2;
/** They do not count. Few requests a second take long to have the nodes compile. */
const WARM_UP_ROUNDS = 8;

type Load = (client: Redis) => Promise<unknown>;

const anyOf = (count: number): number => Math.floor(Math.random() * count);

const LOADS: Readonly<Record<string, Load>> = {
  "20 % writes": (client) => readsAndWrites(client, 0.2)(),
  "a rate limiter's script, 100 keys": (client) => client.eval(RATE_LIMITER, 1, `limit:${anyOf(100)}`, 1, 60),
  "`MULTI` of a record and one shared index": async (client) => {
    const id = anyOf(10_000);
    const replies = await client.multi().hset(`order:${id}`, "state", "open").sadd("orders", id).exec();
    for (const [error] of replies ?? []) if (error !== null) throw error;
  },
};

async function measureAt(ports: readonly number[], load: Load, seconds: number): Promise<LoadFigures> {
  const clients = listOf(CLIENTS, (i) => openIoredis(ports[i % ports.length]).client);
  const idle = [...clients];
  const request = async (): Promise<void> => {
    const [client] = idle.splice(-1);
    await load(client);
    idle.push(client);
  };
  try {
    return await measureRequests(request, seconds, CLIENTS);
  } finally {
    for (const client of clients) client.disconnect();
  }
}

type Sides = Readonly<Record<"follow" | "even" | "redis", readonly number[]>>;

async function compare(sides: Sides, rounds: number, seconds: number): Promise<Row[]> {
  const rows: Row[] = [];
  // Load by load, since leaders take seconds to follow one.
  for (const [what, load] of Object.entries(LOADS)) {
    const figures = new Figures();
    for (const ports of [sides.follow, sides.even]) await measureAt(ports, load, WARM_UP_ROUNDS * seconds);
    for (let round = 0; round < rounds; round += 1) {
      for (const [side, ports] of Object.entries(sides))
        figures.add(side, await measureAt(ports, load, seconds));
    }
    const beside = (side: keyof Sides, name: string): Row => ({
      what: `${CLIENTS} clients at three nodes, ${what}`,
      ours: perSecond(figures.of("follow")),
      theirs: `${name}: ${perSecond(figures.of(side))}`,
      ratio: figures.ratio("follow", side),
      bound: "",
      kept: true,
      command: COMMAND,
    });
    rows.push(beside("even", "`--leaders even`"), beside("redis", `redis-server ${DURABLE.join(" ")}`));
  }
  return rows;
}

const portsOf = (cluster: Cluster): number[] => ["n1", "n2", "n3"].map((id) => cluster.node(id).respPort);

export async function measureAllNodes({ rounds, scale }: { rounds: number; scale: number }): Promise<Row[]> {
  const rows: Row[] = [];
  const redis = await RedisServer.start(DURABLE);
  try {
    await withCluster({}, async (follow) => {
      await withCluster({ extraArgs: ["--leaders", "even"] }, async (even) => {
        const sides = { follow: portsOf(follow), even: portsOf(even), redis: [redis.port] };
        rows.push(...(await compare(sides, rounds, SECONDS * scale)));
      });
    });
  } finally {
    await redis.stop();
  }
  return rows;
}
