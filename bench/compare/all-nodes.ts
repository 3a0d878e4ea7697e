/**
 * Clients that are spread over three nodes, as behind a load balancer, most with one request at a time. In turns with a cluster
 * whose leaders stay spread, and with redis-server that has each write on disk before it answers. There are no targets.
 */
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { measureRequests, openIoredis, popularKey, readsAndWrites } from "./one-connection.js";
import { DURABLE, type LoadFigures, RATE_LIMITER, RedisServer } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const COMMAND = "npm run bench -- compare --only all-nodes";
const SECONDS = 2;
/** They do not count. Few requests a second take long to have the nodes compile. */
const WARM_UP_ROUNDS = 8;

interface Load {
  readonly what: string;
  readonly clients: number;
  /** Of each client. */
  readonly atOnce: number;
  readonly request: (client: Redis) => Promise<unknown>;
}

const anyOf = (count: number): number => Math.floor(Math.random() * count);

const limitRate = (client: Redis, keys: number) =>
  client.eval(RATE_LIMITER, 1, `limit:${anyOf(keys)}`, 1, 60);

const ONE_AT_A_TIME = { clients: 30, atOnce: 1 };

const LOADS: readonly Load[] = [
  { ...ONE_AT_A_TIME, what: "20 % writes", request: (client) => readsAndWrites(client, 0.2)() },
  {
    ...ONE_AT_A_TIME,
    what: "a rate limiter's script, 100 keys",
    request: (client) => limitRate(client, 100),
  },
  {
    ...ONE_AT_A_TIME,
    what: "`MULTI` of a record and one shared index",
    async request(client) {
      const id = anyOf(10_000);
      const replies = await client.multi().hset(`order:${id}`, "state", "open").sadd("orders", id).exec();
      for (const [error] of replies ?? []) if (error !== null) throw error;
    },
  },
  {
    clients: 3,
    atOnce: 100,
    what: "100 requests each: popular keys, 20 % writes, and 10 % scripts",
    request(client) {
      if (anyOf(10) === 0) return limitRate(client, 10_000);
      return anyOf(5) === 0 ? client.set(popularKey(), "value") : client.get(popularKey());
    },
  },
];

async function measureAt(ports: readonly number[], load: Load, seconds: number): Promise<LoadFigures> {
  const clients = listOf(load.clients, (i) => openIoredis(ports[i % ports.length]).client);
  const idle = listOf(load.atOnce, () => clients).flat();
  const request = async (): Promise<void> => {
    const [client] = idle.splice(-1);
    await load.request(client);
    idle.push(client);
  };
  try {
    return await measureRequests(request, seconds, idle.length);
  } finally {
    for (const client of clients) client.disconnect();
  }
}

type Sides = Readonly<Record<"follow" | "even" | "redis", readonly number[]>>;

async function compare(sides: Sides, rounds: number, seconds: number): Promise<Row[]> {
  const rows: Row[] = [];
  // Load by load, since leaders take seconds to follow one.
  for (const load of LOADS) {
    const figures = new Figures();
    for (const ports of [sides.follow, sides.even]) await measureAt(ports, load, WARM_UP_ROUNDS * seconds);
    for (let round = 0; round < rounds; round += 1) {
      for (const [side, ports] of Object.entries(sides))
        figures.add(side, await measureAt(ports, load, seconds));
    }
    const beside = (side: keyof Sides, name: string): Row => ({
      what: `${load.clients} clients at three nodes, ${load.what}`,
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
