/**
 * `npm run bench -- queue`: BullMQ on three nodes beside redis-server, one system running at a time. At rest it
 * measures jobs a second. Under kills it counts the jobs that are lost or carried out twice
 * (test/support/job-queue/ledger.ts says whose fault a second run is).
 */
import { parseArgs } from "node:util";
import { withCluster } from "../../test/support/cluster.js";
import type { Verdict } from "../../test/support/job-queue/ledger.js";
import { WORKERS } from "../../test/support/job-queue/program.js";
import { ClusterStore } from "../../test/support/job-queue/store.js";
import { versionOf } from "../compare/command.js";
import { readParts, readPositive } from "../compare/flags.js";
import { DURABLE, RedisServer } from "../compare/redis.js";
import { describeMachine, markdownTable, type Row, tableOf, whole } from "../compare/report.js";
import { measureDrain } from "./drain.js";
import { ReplicatedRedis } from "./replicated-redis.js";
import { type Load, type Rates, runAtRest, runUnderKills, type Survival } from "./runs.js";

const USAGE = `npm run bench -- queue [flags]
  --only NAME,…      of: rest (jobs a second beside redis-server), kills (MinikeyDB under kill -9),
                     replica (redis-server, whose replica is promoted after each kill -9),
                     drain (one script that deletes all jobs)
  --jobs N           default 50000
  --concurrency N    jobs that each of the ${WORKERS} workers has at once, default 1
  --one-node         all clients on one node; default: spread over the three
  --kill-every S     seconds from a restart to the next kill, default 3`;

const COMPLETED_TIMES_REDIS = 0.2;
const NAMES_SHOWN = 10;
const FAULTS = ["lost", "forgotten", "duplicated"] as const;
const FINDINGS: readonly (readonly [keyof Verdict, string])[] = [
  ["completed", "jobs completed"],
  ["lost", "lost"],
  ["forgotten", "completion acknowledged, then forgotten"],
  ["duplicated", "carried out twice by the store's fault"],
  ["stalled", "run again by BullMQ as a stalled job"],
  ["retried", "run again by BullMQ after an error reply"],
];

async function onCluster<T>(isOneNode: boolean, run: (store: ClusterStore) => Promise<T>): Promise<T> {
  const results: T[] = [];
  await withCluster(
    {},
    async (cluster) => void results.push(await run(new ClusterStore(cluster, isOneNode))),
  );
  return results[0];
}

async function onRedis<T>(run: (port: number) => Promise<T>): Promise<T> {
  const redis = await RedisServer.start(DURABLE);
  try {
    return await run(redis.port);
  } finally {
    await redis.stop("SIGKILL");
  }
}

async function compareAtRest(load: Load, isOneNode: boolean): Promise<Row[]> {
  console.error("at rest: redis-server");
  const theirs = await onRedis((port) => runAtRest({ portOf: () => port }, load));
  console.error("at rest: MinikeyDB");
  const ours = await onCluster(isOneNode, (store) => runAtRest(store, load));
  const row = (rate: keyof Rates, target?: number): Row => ({
    what: `jobs ${rate} a second`,
    ours: whole.format(ours[rate]),
    theirs: `redis-server ${DURABLE.join(" ")}: ${whole.format(theirs[rate])}`,
    ratio: ours[rate] / theirs[rate],
    bound: target === undefined ? "" : `≥ ${target}`,
    kept: ours[rate] / theirs[rate] >= (target ?? 0),
    command: "npm run bench -- queue --only rest",
  });
  return [row("added"), row("completed", COMPLETED_TIMES_REDIS)];
}

async function compareDrains({ jobs }: Load): Promise<string> {
  return tableOf(
    ["drain", "took, ms", "longest PING, ms"],
    [
      ["MinikeyDB", ...(await onCluster(true, (store) => measureDrain(store.portOf(0), jobs)))],
      ["redis-server", ...(await onRedis((port) => measureDrain(port, jobs)))],
    ],
  );
}

function survivalTable(sides: ReadonlyMap<string, Survival>): string {
  const line = (what: string, of: (side: Survival) => number): string[] => [
    what,
    ...[...sides.values()].map((side) => whole.format(of(side))),
  ];
  return tableOf(
    ["under kills", ...sides.keys()],
    [
      line("kills", ({ kills }) => kills),
      line("seconds", ({ seconds }) => seconds),
      ...FINDINGS.map(([finding, what]) => line(what, ({ verdict }) => verdict[finding].length)),
    ],
  );
}

/** Says which jobs the store has failed; returns whether there are none. */
function hasSurvived({ verdict }: Survival): boolean {
  const faults = FAULTS.filter((fault) => verdict[fault].length > 0);
  for (const fault of faults) console.error(`  ${fault}: ${verdict[fault].slice(0, NAMES_SHOWN).join(" ")}`);
  return faults.length === 0;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: "string" },
      jobs: { type: "string", default: "50000" },
      concurrency: { type: "string", default: "1" },
      "one-node": { type: "boolean", default: false },
      "kill-every": { type: "string", default: "3" },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return console.log(USAGE);
  const parts = readParts(values.only, ["rest", "kills", "replica", "drain"]);
  const load = {
    jobs: Math.ceil(readPositive("jobs", values.jobs)),
    concurrency: Math.ceil(readPositive("concurrency", values.concurrency)),
    killEveryMs: 1000 * readPositive("kill-every", values["kill-every"]),
  };
  const needsRedis = parts.has("rest") || parts.has("replica") || parts.has("drain");
  if (needsRedis && (await versionOf("redis-server", ["--version"])) === undefined) {
    throw new Error("redis-server is needed, except with --only kills");
  }
  const isOneNode = values["one-node"];
  console.log(await describeMachine());
  const where = isOneNode ? "on one node" : "spread over three nodes";
  console.log(
    `- ${whole.format(load.jobs)} jobs, ${WORKERS} workers ${where}, concurrency ${load.concurrency}`,
  );

  if (parts.has("rest")) {
    const rows = await compareAtRest(load, isOneNode);
    console.log(`\n${markdownTable(rows)}`);
    if (!rows.every(({ kept }) => kept)) process.exitCode = 1;
  }
  if (parts.has("drain")) console.log(`\n${await compareDrains(load)}`);
  const sides = new Map<string, Survival>();
  if (parts.has("kills")) {
    console.error("under kills: MinikeyDB");
    const ours = await onCluster(isOneNode, (store) => runUnderKills(store, load));
    sides.set("MinikeyDB", ours);
    if (!hasSurvived(ours)) process.exitCode = 1;
  }
  if (parts.has("replica")) {
    console.error("under kills: redis-server with a replica");
    const pair = await ReplicatedRedis.start();
    try {
      sides.set("redis-server with a replica", await runUnderKills(pair, load));
    } finally {
      await pair.stop();
    }
  }
  if (sides.size > 0) console.log(`\n${survivalTable(sides)}`);
}

await main();
