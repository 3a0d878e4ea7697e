/**
 * Jobs a second of workers that wait for their queues, each on a connection of its own, beside a durable redis-server. The
 * producer adds a job to a random queue for each that is done. With few jobs most workers are idle; with many none waits.
 */
import { withCluster } from "../../test/support/cluster.js";
import { type RespClient, RespError } from "../../test/support/resp-client.js";
import { DURABLE, RedisServer } from "../compare/redis.js";
import { tableOf, whole } from "../compare/report.js";
import { connectTo, times } from "./fill.js";

const WORKERS = 30;
/** The heavier load comes first: it has the nodes compile. */
const JOBS_AT_ONCE = [500, 16];
const WARM_UP_RUNS = 6;
const MEASURED_RUNS = 3;
const RUN_MS = 2_000;
const JOB = "x".repeat(200);

interface Queues {
  readonly command: string;
  readonly count: number;
  readonly prepare?: (key: string) => string[];
  readonly add: (key: string) => string[];
  /** Resolves with the number of jobs that it has done. */
  readonly work: (client: RespClient, keys: readonly string[], worker: string) => Promise<number>;
}

async function call(client: RespClient, words: readonly string[]): Promise<unknown> {
  const [reply] = await client.pipeline([[...words]]);
  if (reply instanceof RespError) throw reply;
  return reply;
}

const lists = (count: number): Queues => ({
  command: "BRPOP",
  count,
  add: (key) => ["LPUSH", key, JOB],
  work: (client, keys) => call(client, ["BRPOP", ...keys, "0"]).then(() => 1),
});

const streams = (count: number): Queues => ({
  command: "XREADGROUP, XACK",
  count,
  prepare: (key) => ["XGROUP", "CREATE", key, "workers", "$", "MKSTREAM"],
  add: (key) => ["XADD", key, "*", "job", JOB],
  async work(client, keys, worker) {
    const read = ["XREADGROUP", "GROUP", "workers", worker, "COUNT", "1", "BLOCK", "0", "STREAMS"];
    const found = (await call(client, [...read, ...keys, ...keys.map(() => ">")])) as [string, string[][]][];
    await Promise.all(found.map(([key, [[id]]]) => call(client, ["XACK", key, "workers", id])));
    return found.length;
  },
});

const MOVED: Queues = {
  ...lists(1),
  command: "BLMOVE, LREM",
  async work(client, [key], worker) {
    await call(client, ["BLMOVE", key, `${key}:${worker}`, "RIGHT", "LEFT", "0"]);
    return (await call(client, ["LREM", `${key}:${worker}`, "1", JOB])) as number;
  },
};

const QUEUES: readonly Queues[] = [lists(1), lists(4), streams(1), streams(8), MOVED];

interface Run {
  readonly queues: Queues;
  readonly jobsAtOnce: number;
  /** Of its keys: no other run has it. */
  readonly prefix: string;
  readonly durationMs: number;
}

/** Jobs a second, with the workers spread over the ports. */
async function measureOnce(ports: readonly number[], run: Run): Promise<number> {
  const { queues, jobsAtOnce, prefix, durationMs } = run;
  const keys = times(queues.count, (i) => `${prefix}:${i}:jobs`);
  const clients = await Promise.all(times(1 + WORKERS, (i) => connectTo(ports[i % ports.length])));
  const [producer, ...workers] = clients;
  try {
    await call(producer, ["FLUSHDB"]);
    for (const key of keys) if (queues.prepare) await call(producer, queues.prepare(key));
    return await new Promise((resolve, reject) => {
      const fromMs = performance.now();
      let [added, done] = [0, 0];
      const produce = (): void => {
        const elapsedMs = performance.now() - fromMs;
        for (; (elapsedMs < durationMs || done === 0) && added < done + jobsAtOnce; added += 1)
          call(producer, queues.add(keys[Math.floor(Math.random() * keys.length)])).catch(reject);
        if (done === added) resolve((1000 * done) / elapsedMs);
      };
      // Ends with an error when its connection is closed, after the result.
      const work = async (client: RespClient, i: number): Promise<never> => {
        for (;;) {
          const jobs = await queues.work(client, keys, `worker${i}`);
          done += jobs;
          produce();
        }
      };
      Promise.all(workers.map(work)).catch(reject);
      produce();
    });
  } finally {
    for (const client of clients) client.close();
  }
}

/** The median of each system, which is given by its ports. */
async function measureInTurns(systems: readonly (readonly number[])[], run: Run): Promise<number[]> {
  const rates = systems.map((): number[] => []);
  for (let round = 0; round < WARM_UP_RUNS + MEASURED_RUNS; round += 1) {
    for (const [i, ports] of systems.entries())
      rates[i].push(await measureOnce(ports, { ...run, prefix: `${run.prefix}:${round}` }));
  }
  return rates.map((all) => all.slice(WARM_UP_RUNS).sort((a, b) => a - b)[MEASURED_RUNS >> 1]);
}

export async function compareWorkers(scale: number): Promise<string> {
  const lines: string[][] = [];
  const redis = await RedisServer.start(DURABLE);
  try {
    await withCluster({}, async ({ nodes }) => {
      const systems = [nodes.map(({ respPort }) => respPort), [redis.port]];
      for (const queues of QUEUES) {
        for (const jobsAtOnce of JOBS_AT_ONCE) {
          const run = { queues, jobsAtOnce, prefix: `${lines.length}`, durationMs: RUN_MS * scale };
          const [ours, theirs] = await measureInTurns(systems, run);
          const figures = [queues.count, jobsAtOnce, ours, theirs].map((figure) => whole.format(figure));
          lines.push([queues.command, ...figures, (ours / theirs).toFixed(2)]);
          console.error(`workers: ${lines.at(-1)?.join(" | ")}`);
        }
      }
    });
  } finally {
    await redis.stop("SIGKILL");
  }
  const head = ["jobs a second", "keys", "jobs at once", "MinikeyDB", "appendfsync always", "ratio"];
  return tableOf(head, lines);
}
