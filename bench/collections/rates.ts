/**
 * Requests a second by redis-benchmark, with 50 connections to one node. A short run warms each command up and tells
 * how many requests take a second, so the whole takes the same time however fast a system is.
 *
 * A write is judged by its share of redis-server with `appendfsync always`, and a read by its share of redis-server's
 * defaults. The target is the share that SET or GET reaches in the same run.
 */
import { withCluster } from "../../test/support/cluster.js";
import type { RespClient } from "../../test/support/resp-client.js";
import { DURABLE, RATE_LIMITER, RedisServer, runBenchmark, VALUE_BYTES } from "../compare/redis.js";
import { tableOf, whole } from "../compare/report.js";
import { connectTo, sendAll, times } from "./fill.js";

const CONNECTIONS = 50;
const PIPELINES = [16, 1];
/** Each `__rand_int__` is a number below this: so many collections, with up to so many elements each. */
const RANGE = 1000;
const RANDOM = "__rand_int__";
const WARM_UP_ROUNDS = 10;
const FILL_PIPELINE = 20;
const RUN_SECONDS = 1;
const SCRIPT_TIMES_REDIS = 0.3;
const VALUE = "x".repeat(VALUE_BYTES);

const SHA = "SHA";

interface Load {
  readonly line: string;
  /** Whose share it is to reach, or a share by itself. */
  readonly target: "SET" | "GET" | number;
  /** Before each run. */
  readonly prepare?: (client: RespClient, requests: number) => Promise<void>;
}

const numbered = (prefix: string, i: number): string => `${prefix}:${`${i}`.padStart(RANDOM.length, "0")}`;

/** Enough that no list runs empty, though some are asked more often than others. */
function fillQueues(client: RespClient, requests: number): Promise<void> {
  const elements = times(Math.ceil((1.25 * requests) / RANGE) + 20, () => VALUE);
  return sendAll(client, RANGE, (i) => [["LPUSH", numbered("queue", i), ...elements]], FILL_PIPELINE);
}

const LOADS: readonly Load[] = [
  { line: `SET key:${RANDOM}:${RANDOM} ${VALUE}`, target: "SET" },
  { line: `GET text:${RANDOM}`, target: "GET" },
  { line: `HSET hash:${RANDOM} ${RANDOM} ${VALUE}`, target: "SET" },
  { line: `HGET user:${RANDOM} field7`, target: "GET" },
  { line: `LPUSH list:${RANDOM} ${VALUE}`, target: "SET" },
  { line: `RPOP queue:${RANDOM}`, target: "SET", prepare: fillQueues },
  { line: `SADD set:${RANDOM} ${RANDOM}`, target: "SET" },
  { line: `ZADD zset:${RANDOM} ${RANDOM} ${RANDOM}`, target: "SET" },
  { line: `ZRANGE board:${RANDOM} 0 9`, target: "GET" },
  { line: `XADD stream:${RANDOM} * field ${VALUE}`, target: "SET" },
  { line: `EVALSHA ${SHA} 1 limit:${RANDOM} 1 60`, target: SCRIPT_TIMES_REDIS },
];

const nameOf = ({ line }: Load): string => line.split(" ")[0];

/** By command and pipeline, as `SET 16`. */
type Rates = Map<string, number>;

function fillForReads(client: RespClient): Promise<void> {
  const fields = times(10, (i) => [`field${i}`, VALUE]).flat();
  const members = times(50, (i) => [`${i}`, `player${i}`]).flat();
  return sendAll(
    client,
    RANGE,
    (i) => [
      ["SET", numbered("text", i), VALUE],
      ["HSET", numbered("user", i), ...fields],
      ["ZADD", numbered("board", i), ...members],
    ],
    FILL_PIPELINE,
  );
}

async function measureServer(name: string, port: number, scale: number): Promise<Rates> {
  console.error(`rates: ${name}`);
  const client = await connectTo(port);
  const rates: Rates = new Map();
  try {
    await fillForReads(client);
    const sha = (await client.call("SCRIPT", "LOAD", RATE_LIMITER)) as string;
    // SET and GET set the targets, so they must not be measured on cold nodes: their second figures count.
    for (const load of [...LOADS.slice(0, 2), ...LOADS]) {
      const words = load.line.split(" ").map((word) => (word === SHA ? sha : word));
      for (const pipeline of PIPELINES) {
        const round = CONNECTIONS * pipeline;
        const run = async (rounds: number): Promise<number> => {
          const requests = round * Math.ceil(rounds);
          await load.prepare?.(client, requests);
          const flags = ["-c", CONNECTIONS, "-P", pipeline, "-n", requests, "-r", RANGE].map(String);
          const { rps } = await runBenchmark(port, [...flags, ...words]);
          // It counts whole milliseconds, and a tiny run may take none.
          return Number.isFinite(rps) ? rps : 1000 * requests;
        };
        const rate = await run(((await run(WARM_UP_ROUNDS * scale)) * RUN_SECONDS * scale) / round);
        rates.set(`${nameOf(load)} ${pipeline}`, rate);
        console.error(`  ${nameOf(load)}, pipeline ${pipeline}: ${whole.format(rate)}/s`);
      }
    }
  } finally {
    client.close();
  }
  return rates;
}

async function measureRedis(flags: readonly string[], scale: number): Promise<Rates> {
  const redis = await RedisServer.start(flags);
  const name = ["redis-server", ...flags].join(" ");
  try {
    return await measureServer(name, redis.port, scale);
  } finally {
    await redis.stop("SIGKILL");
  }
}

export async function compareRates(scale: number): Promise<{ table: string; isKept: boolean }> {
  const defaults = await measureRedis([], scale);
  const durable = await measureRedis(DURABLE, scale);
  let ours: Rates = new Map();
  await withCluster({}, async (cluster) => {
    ours = await measureServer("MinikeyDB", cluster.node("n1").respPort, scale);
  });

  let isKept = true;
  const lineOf = (load: Load, pipeline: number): string[] => {
    const { target } = load;
    const name = nameOf(load);
    const rate = (of: Rates, command = name): number => of.get(`${command} ${pipeline}`) ?? Number.NaN;
    const share = (of: Rates, command = name): number => rate(ours, command) / rate(of, command);
    const judged = target === "GET" ? defaults : durable;
    const wanted = typeof target === "number" ? target : share(judged, target);
    const isReached = share(judged) >= wanted;
    isKept &&= isReached;
    const bound = `≥ ${wanted.toFixed(2)} of ${judged === defaults ? "defaults" : "always"}`;
    return [
      name,
      `${pipeline}`,
      whole.format(rate(ours)),
      ...[defaults, durable].flatMap((theirs) => [whole.format(rate(theirs)), share(theirs).toFixed(2)]),
      name === target ? "" : `${bound}: ${isReached ? "kept" : "MISSED"}`,
    ];
  };
  const head = ["a second", "pipeline", "MinikeyDB", "redis-server, defaults", "ratio", "appendfsync always"];
  const lines = PIPELINES.flatMap((pipeline) => LOADS.map((load) => lineOf(load, pipeline)));
  return { table: tableOf([...head, "ratio", "bound"], lines), isKept };
}
