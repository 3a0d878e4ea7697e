/**
 * Requests a second by redis-benchmark, with 50 connections to one node. Each command is run on all systems in turns,
 * as a machine's speed drifts: first to warm them up, then for a median. Each run tells how many requests the next needs to
 * take a second, so the whole takes the same time however fast a system is.
 *
 * A write is judged by its share of redis-server with `appendfsync always`, and a read by its share of redis-server's
 * defaults. The target is the share that SET or GET reaches in the same run. Beside it stands the share of such a redis-server
 * with two replicas, for which it does not wait: what three copies cost on this machine.
 */
import { withCluster } from "../../test/support/cluster.js";
import type { RespClient } from "../../test/support/resp-client.js";
import { DURABLE, RATE_LIMITER, RedisServer, runBenchmark, VALUE_BYTES } from "../compare/redis.js";
import { tableOf, whole } from "../compare/report.js";
import { follow, REPLICATED } from "../queue/replicated-redis.js";
import { connectTo, sendAll, times } from "./fill.js";

const CONNECTIONS = 50;
const PIPELINES = [16, 1];
/** Each `__rand_int__` is a number below this: so many collections, with up to so many elements each. */
const RANGE = 1000;
const RANDOM = "__rand_int__";
/** Of each connection, in the first run. */
const FIRST_PIPELINES = 10;
const WARM_UP_RUNS = 3;
const MEASURED_RUNS = 3;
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

interface Server {
  readonly port: number;
  readonly client: RespClient;
  readonly sha: string;
  /** Those of a redis-server. */
  readonly replicas: number;
  readonly rates: Rates;
}

async function prepareServer(port: number, replicas = 0): Promise<Server> {
  const client = await connectTo(port);
  try {
    await fillForReads(client);
    const sha = (await client.call("SCRIPT", "LOAD", RATE_LIMITER)) as string;
    return { port, client, sha, replicas, rates: new Map() };
  } catch (error) {
    client.close();
    throw error;
  }
}

/** The rate of about so many requests. */
async function measureOnce(
  { port, client, sha, replicas }: Server,
  load: Load,
  pipeline: number,
  about: number,
): Promise<number> {
  const round = CONNECTIONS * pipeline;
  const requests = round * Math.ceil(about / round);
  await load.prepare?.(client, requests);
  const flags = ["-c", CONNECTIONS, "-P", pipeline, "-n", requests, "-r", RANGE].map(String);
  const words = load.line.split(" ").map((word) => (word === SHA ? sha : word));
  const { rps } = await runBenchmark(port, [...flags, ...words]);
  // Replicas that lag would take the processors from the next system.
  await client.call("SET", "settled", "1");
  await client.call("WAIT", `${replicas}`, "0");
  // It counts whole milliseconds, and a tiny run may take none.
  return Number.isFinite(rps) ? rps : 1000 * requests;
}

async function measureInTurns(
  servers: readonly Server[],
  load: Load,
  pipeline: number,
  scale: number,
): Promise<void> {
  const runs = servers.map((): number[] => []);
  for (let run = 0; run < WARM_UP_RUNS + MEASURED_RUNS; run += 1) {
    for (const [i, server] of servers.entries()) {
      const last = runs[i].at(-1);
      const requests = last === undefined ? FIRST_PIPELINES * CONNECTIONS * pipeline : last * RUN_SECONDS;
      runs[i].push(await measureOnce(server, load, pipeline, requests * scale));
    }
  }
  const medians = runs.map((rates) => rates.slice(WARM_UP_RUNS).sort((a, b) => a - b)[MEASURED_RUNS >> 1]);
  for (const [i, { rates }] of servers.entries()) rates.set(`${nameOf(load)} ${pipeline}`, medians[i]);
  const figures = medians.map((rate) => whole.format(rate));
  console.error(`rates: ${nameOf(load)}, pipeline ${pipeline}: ${figures.join(" | ")}`);
}

/** Of redis-server with its defaults, of a durable one, of one with two replicas, and ours. */
async function measureAll(scale: number): Promise<Rates[]> {
  const redises: RedisServer[] = [];
  const servers: Server[] = [];
  try {
    for (const flags of [[], DURABLE, REPLICATED, REPLICATED, REPLICATED])
      redises.push(await RedisServer.start(flags));
    const [defaults, durable, primary, ...replicas] = redises;
    for (const replica of replicas) await follow(replica, primary);
    await withCluster({}, async (cluster) => {
      for (const { port } of [defaults, durable]) servers.push(await prepareServer(port));
      servers.push(await prepareServer(primary.port, replicas.length));
      servers.push(await prepareServer(cluster.node("n1").respPort));
      // SET and GET set the targets, so they must not be measured on cold nodes: their second figures count.
      for (const load of [...LOADS.slice(0, 2), ...LOADS]) {
        for (const pipeline of PIPELINES) await measureInTurns(servers, load, pipeline, scale);
        // A system that still saves what one command has written would take the processors from the others.
        for (const { client } of servers) await client.call("FLUSHALL");
        for (const { client } of servers) await fillForReads(client);
      }
    });
  } finally {
    for (const { client } of servers) client.close();
    for (const redis of redises) await redis.stop("SIGKILL");
  }
  return servers.map(({ rates }) => rates);
}

export async function compareRates(scale: number): Promise<{ table: string; isKept: boolean }> {
  const [defaults, durable, replicated, ours] = await measureAll(scale);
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
      target === "GET" ? "" : (rate(replicated) / rate(durable)).toFixed(2),
      name === target ? "" : `${bound}: ${isReached ? "kept" : "MISSED"}`,
    ];
  };
  const head = ["a second", "pipeline", "MinikeyDB", "redis-server, defaults", "ratio", "appendfsync always"];
  const lines = PIPELINES.flatMap((pipeline) => LOADS.map((load) => lineOf(load, pipeline)));
  return { table: tableOf([...head, "ratio", "always with two replicas / always", "bound"], lines), isKept };
}
