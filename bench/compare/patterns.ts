/**
 * What programs do with Redis beside `GET` and `SET`, each on one ioredis connection, in turns with redis-server that has each
 * write on disk before it answers. There are no targets: it shows where a program would be slowed down most.
 */
import type { ChainableCommander, Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../../test/support/cluster.js";
import { measureRequests, openIoredis, popularKey } from "./one-connection.js";
import { DURABLE, RATE_LIMITER, RedisServer, VALUE_BYTES } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const COMMAND = "npm run bench -- compare --only patterns";
const SECONDS = 1;
/** They let the nodes compile, and do not count. */
const WARM_UP_ROUNDS = 2;
const VALUE = "v".repeat(VALUE_BYTES);

interface Pattern {
  readonly what: string;
  /** Default: as many as an ordinary program has. */
  readonly atOnce?: number;
  readonly prepare?: (client: Redis) => Promise<unknown>;
  readonly request: (client: Redis) => Promise<unknown>;
}

const any = (count: number): number => Math.floor(Math.random() * count);
const members = (count: number, from = 0): string[] => listOf(count, (i) => `member${from + i}`);
const scored = (count: number): (string | number)[] => members(count).flatMap((name) => [any(1e6), name]);

const ELEMENTS = members(1_000);
const JOB = "j".repeat(300);
const JOBS = listOf(1_000, () => JOB);

async function exec(transaction: ChainableCommander): Promise<void> {
  for (const [error] of (await transaction.exec()) ?? []) if (error !== null) throw error;
}

const setPopular = (client: Redis): Promise<unknown> =>
  Promise.all(listOf(20_000, () => client.set(popularKey(), VALUE)));

const PATTERNS: readonly Pattern[] = [
  {
    what: "`GET`s of popular keys, and 10 % `MGET`s of 20",
    prepare: setPopular,
    request: (client) => (any(10) === 0 ? client.mget(listOf(20, popularKey)) : client.get(popularKey())),
  },
  {
    what: "`EXISTS` of popular keys, and 20 % `SET`s",
    prepare: setPopular,
    request: (client) => (any(5) === 0 ? client.set(popularKey(), VALUE) : client.exists(popularKey())),
  },
  {
    what: "`MULTI` of `INCR` and `EXPIRE` on one key",
    request: (client) => {
      const key = `limit:${any(10_000)}`;
      return exec(client.multi().incr(key).expire(key, 60));
    },
  },
  {
    what: "`MULTI` of `SET` on an object and `SADD` on its index",
    request: (client) => {
      const id = any(100_000);
      return exec(client.multi().set(`user:${id}`, VALUE).sadd("users", id));
    },
  },
  {
    what: "`SET` of a new key, then `RENAME` to its place",
    request: async (client) => {
      const draft = `draft:${Math.random()}`;
      await client.set(draft, VALUE);
      await client.rename(draft, `page:${any(1_000)}`);
    },
  },
  {
    what: "`ZINCRBY` among 20,000 members",
    prepare: (client) => client.zadd("board", ...scored(20_000)),
    request: (client) => client.zincrby("board", any(100), `member${any(20_000)}`),
  },
  {
    what: "`ZRANGE` of the first 10 of 20,000 members, and 10 % scripts of a rate limiter",
    prepare: (client) => client.zadd("board", ...scored(20_000)),
    request: (client) =>
      any(10) === 0
        ? client.eval(RATE_LIMITER, 1, `limit:${any(10_000)}`, 1, 60)
        : client.zrange("board", 0, "9"),
  },
  {
    what: "`LPUSH` or `RPOP` on a queue of 50,000 jobs of 300 bytes",
    prepare: (client) => Promise.all(listOf(50, () => client.lpush("queue", ...JOBS))),
    request: (client) => (any(2) === 0 ? client.lpush("queue", JOB) : client.rpop("queue")),
  },
  {
    what: "`RPUSH` of 1,000 elements, then `LTRIM` to 10,000, 4 at once",
    atOnce: 4,
    request: async (client) => {
      await client.rpush("list", ...ELEMENTS);
      await client.ltrim("list", -10_000, -1);
    },
  },
  {
    what: "`SINTER` of two sets of 10,000, 4 at once",
    atOnce: 4,
    prepare: (client) =>
      Promise.all([client.sadd("a", members(10_000)), client.sadd("b", members(10_000, 9_900))]),
    request: (client) => client.sinter("a", "b"),
  },
  {
    what: "`ZUNIONSTORE` of two sorted sets of 5,000, one at a time",
    atOnce: 1,
    prepare: (client) => Promise.all(["a", "b"].map((key) => client.zadd(key, ...scored(5_000)))),
    request: (client) => client.zunionstore("both", 2, "a", "b"),
  },
];

async function compare(
  pattern: Pattern,
  sides: Record<string, Redis>,
  rounds: number,
  seconds: number,
): Promise<Row> {
  const { what, atOnce, prepare, request } = pattern;
  const figures = new Figures();
  for (const client of Object.values(sides)) {
    await client.flushall();
    await prepare?.(client);
  }
  for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1) {
    for (const [name, client] of Object.entries(sides)) {
      const measured = await measureRequests(() => request(client), seconds, atOnce);
      if (round >= 0) figures.add(name, measured);
    }
  }
  return {
    what,
    ours: perSecond(figures.of("minikey")),
    theirs: `redis-server: ${perSecond(figures.of("redis"))}`,
    ratio: figures.ratio("minikey", "redis"),
    bound: "",
    kept: true,
    command: COMMAND,
  };
}

export async function measurePatterns({ rounds, scale }: { rounds: number; scale: number }): Promise<Row[]> {
  const rows: Row[] = [];
  const server = await RedisServer.start(DURABLE);
  try {
    await withCluster({}, async (cluster) => {
      const [minikey, redis] = [cluster.node("n1").respPort, server.port].map(
        (port) => openIoredis(port).client,
      );
      try {
        for (const pattern of PATTERNS)
          rows.push(await compare(pattern, { minikey, redis }, rounds, SECONDS * scale));
      } finally {
        for (const client of [minikey, redis]) client.disconnect();
      }
    });
  } finally {
    await server.stop("SIGKILL");
  }
  return rows;
}
