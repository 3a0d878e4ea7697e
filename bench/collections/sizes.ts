/**
 * What a command costs on a large collection over what it costs on one of 1,000 elements, in processor time of the three
 * nodes together, beside the same ratio of redis-server. Both collections are in one partition, and are measured in turns. A command that would change their
 * size is measured with the one that takes it back. Last, the large collections are deleted while clients send PING.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import type { RespClient } from "../../test/support/resp-client.js";
import { RedisServer } from "../compare/redis.js";
import { median, type Row, whole } from "../compare/report.js";
import { connectTo, sendAll, times } from "./fill.js";
import { processorTimeUs } from "./process-use.js";

const SMALL = 1000;
const LARGE = 1_000_000;
const TIMES_SMALL_MAX = 2;
/** Enough to bring checkpoints about. These count only in part: one may run on into the other size's turn. */
const REQUESTS = 30_000;
const ROUNDS = 5;
const ELEMENTS_A_COMMAND = 500;
/** Pages are freed after DEL has been answered, so PING goes on for this long. */
const AFTER_DEL_MS = 1000;
const COMMAND = "npm run bench -- collections --only sizes";

interface Operation {
  readonly what: string;
  /** `at`: a random position below `size`. */
  readonly commands: (key: string, at: number, size: number) => string[][];
}

interface CollectionType {
  readonly name: string;
  /** Adds the elements at these positions. */
  readonly fill: (key: string, positions: readonly number[]) => string[][];
  readonly operations: readonly Operation[];
}

const element = (at: number): string => `element:${`${at}`.padStart(8, "0")}`;
const random = (below: number): number => Math.floor(Math.random() * below);

// biome-ignore format: a table
const TYPES: readonly CollectionType[] = [
  {
    name: "hash",
    fill: (key, all) => [["HSET", key, ...all.flatMap((at) => [element(at), `${at}`])]],
    operations: [
      { what: "HSET", commands: (key, at) => [["HSET", key, element(at), `${random(LARGE)}`]] },
      { what: "HGET", commands: (key, at) => [["HGET", key, element(at)]] },
    ],
  },
  {
    name: "set",
    fill: (key, all) => [["SADD", key, ...all.map(element)]],
    operations: [
      { what: "SADD and SREM", commands: (key, at) => [["SADD", key, `new:${at}`], ["SREM", key, `new:${at}`]] },
    ],
  },
  {
    name: "sorted set",
    fill: (key, all) => [["ZADD", key, ...all.flatMap((at) => [`${at}`, element(at)])]],
    operations: [
      { what: "ZADD", commands: (key, at, size) => [["ZADD", key, `${random(size)}`, element(at)]] },
      { what: "ZRANK", commands: (key, at) => [["ZRANK", key, element(at)]] },
      { what: "ZRANGE of 10", commands: (key, at) => [["ZRANGE", key, `${at}`, `${at + 9}`]] },
    ],
  },
  {
    name: "list",
    fill: (key, all) => [["RPUSH", key, ...all.map(element)]],
    operations: [
      { what: "LPUSH and LPOP", commands: (key, at) => [["LPUSH", key, element(at)], ["LPOP", key]] },
      { what: "LINDEX near an end", commands: (key, at) => [["LINDEX", key, `${(at % 20) - 10}`]] },
    ],
  },
  {
    name: "stream",
    fill: (key, all) => all.map((at) => ["XADD", key, `1-${at}`, "field", element(at)]),
    operations: [
      { what: "XRANGE of 10", commands: (key, at) => [["XRANGE", key, `1-${at}`, "+", "COUNT", "10"]] },
      { what: "XADD with MAXLEN", commands: (key, at, size) => [["XADD", key, "MAXLEN", `${size}`, "*", "field", element(at)]] },
    ],
  },
];

const keyOf = ({ name }: CollectionType, size: number): string => `{${name}}:${size}`;

function fill(client: RespClient, type: CollectionType, size: number): Promise<void> {
  const commandsOf = (part: number): string[][] => {
    const first = part * ELEMENTS_A_COMMAND;
    const positions = times(Math.min(ELEMENTS_A_COMMAND, size - first), (i) => first + i);
    return type.fill(keyOf(type, size), positions);
  };
  return sendAll(client, Math.ceil(size / ELEMENTS_A_COMMAND), commandsOf, 8);
}

interface System {
  readonly client: RespClient;
  readonly pids: readonly (number | undefined)[];
}

/** Medians. */
interface Costs {
  readonly smallUs: number;
  readonly largeUs: number;
  readonly ratio: number;
}

class SizeRun {
  readonly #cluster: Cluster;
  readonly #ours: System;
  readonly #redis: System;
  readonly #large: number;
  readonly #requests: number;

  constructor(cluster: Cluster, client: RespClient, redis: System, scale: number) {
    this.#cluster = cluster;
    this.#ours = { client, pids: cluster.nodes.map(({ pid }) => pid) };
    this.#redis = redis;
    this.#large = Math.max(2 * SMALL, Math.round(LARGE * scale));
    this.#requests = Math.max(100, Math.round(REQUESTS * scale));
  }

  async measure(type: CollectionType): Promise<Row[]> {
    console.error(`sizes: ${type.name}`);
    for (const { client } of [this.#redis, this.#ours])
      for (const size of [SMALL, this.#large]) await fill(client, type, size);
    const rows: Row[] = [];
    for (const operation of type.operations) rows.push(await this.#compare(type, operation));
    return [...rows, await this.#delete(type)];
  }

  async #compare(type: CollectionType, operation: Operation): Promise<Row> {
    const { smallUs, largeUs, ratio } = await this.#costs(this.#ours, type, operation);
    const inRedis = await this.#costs(this.#redis, type, operation);
    return {
      what: `${operation.what}, processor time (redis-server's ratio: ${inRedis.ratio.toFixed(2)})`,
      ours: `${largeUs.toFixed(1)} µs at ${whole.format(this.#large)}`,
      theirs: `${smallUs.toFixed(1)} µs at ${whole.format(SMALL)}`,
      ratio,
      bound: `≤ ${TIMES_SMALL_MAX}`,
      kept: ratio <= TIMES_SMALL_MAX,
      command: COMMAND,
    };
  }

  async #costs(system: System, type: CollectionType, operation: Operation): Promise<Costs> {
    const round = async (): Promise<readonly [small: number, large: number]> => [
      await this.#costUs(system, type, operation, SMALL),
      await this.#costUs(system, type, operation, this.#large),
    ];
    // The first is for V8 to compile.
    await round();
    const rounds = [];
    for (let i = 0; i < ROUNDS; i += 1) rounds.push(await round());
    return {
      smallUs: median(rounds.map(([small]) => small)),
      largeUs: median(rounds.map(([, large]) => large)),
      ratio: median(rounds.map(([small, large]) => large / small)),
    };
  }

  async #costUs(
    { client, pids }: System,
    type: CollectionType,
    { commands }: Operation,
    size: number,
  ): Promise<number> {
    const usedUs = (): number => pids.reduce((sum: number, pid) => sum + processorTimeUs(pid), 0);
    const startUs = usedUs();
    await sendAll(client, this.#requests, () => commands(keyOf(type, size), random(size - 10), size));
    return (usedUs() - startUs) / this.#requests;
  }

  async #delete(type: CollectionType): Promise<Row> {
    const pingDuringDelete = (size: number): Promise<number> =>
      this.#longestPingMs(async () => {
        if ((await this.#ours.client.call("DEL", keyOf(type, size))) !== 1)
          throw new Error("DEL found nothing");
        await sleep(AFTER_DEL_MS);
      });
    const [smallMs, largeMs] = [await pingDuringDelete(SMALL), await pingDuringDelete(this.#large)];
    return {
      what: `longest PING during DEL of a ${type.name}`,
      ours: `${largeMs.toFixed(1)} ms at ${whole.format(this.#large)}`,
      theirs: `${smallMs.toFixed(1)} ms at ${whole.format(SMALL)}`,
      bound: "",
      kept: true,
      command: COMMAND,
    };
  }

  /** Each node is sent a PING a millisecond. */
  async #longestPingMs(during: () => Promise<void>): Promise<number> {
    const clients = await Promise.all(this.#cluster.ids.map((id) => this.#cluster.resp(id)));
    let isOver = false;
    let longestMs = 0;
    const ping = async (client: RespClient): Promise<void> => {
      while (!isOver) {
        const startMs = performance.now();
        await client.call("PING");
        longestMs = Math.max(longestMs, performance.now() - startMs);
        await sleep(1);
      }
    };
    await Promise.all([...clients.map(ping), during().finally(() => (isOver = true))]);
    return longestMs;
  }
}

async function measureBeside(redis: System, scale: number): Promise<Row[]> {
  const rows: Row[] = [];
  await withCluster({}, async (cluster) => {
    const client = await connectTo(cluster.node("n1").respPort);
    const run = new SizeRun(cluster, client, redis, scale);
    try {
      for (const type of TYPES) rows.push(...(await run.measure(type)));
    } finally {
      client.close();
    }
  });
  return rows;
}

export async function compareSizes(scale: number): Promise<Row[]> {
  const redis = await RedisServer.start(["--save", ""]);
  try {
    const client = await connectTo(redis.port);
    return await measureBeside({ client, pids: [redis.pid] }, scale).finally(() => client.close());
  } finally {
    await redis.stop("SIGKILL");
  }
}
