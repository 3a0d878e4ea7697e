/**
 * In turns with version 0.1.0 (docs/adr/0038): what a replicated `SET` costs three nodes in processor time while 256
 * clients write through one, how long one client alone waits for it, the rates of `SET` and `GET` on 50 connections, and
 * the requests that a node inside the program answers.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EmbeddedNode } from "../../src/client/index.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { startNode } from "../../test/support/library.js";
import { buildRelease, FIRST_RELEASE, type Release } from "../../test/support/release.js";
import { fill, measureRequests, readsAndWrites } from "./one-connection.js";
import { planOf } from "./plan.js";
import { cpuMs } from "./processor.js";
import { type LoadFigures, type RedisBenchmark, redisBenchmark, VALUE_BYTES } from "./redis.js";
import { median, type Row, whole } from "./report.js";

const COMMAND = "npm run bench -- compare --only release";
const US_PER_MS = 1000;
const SECONDS = 1.5;
const WRITES = 0.2;
const CONNECTIONS = 50;
/** 40 µs where 0.1.0 takes 59. */
const COST_TIMES_MAX = 40 / 59;
/** 150,000 a second where 0.1.0 answers 16,000. */
const EMBEDDED_TIMES_MIN = 150 / 16;

interface Options {
  readonly rounds: number;
  readonly scale: number;
}

/** Medians. */
interface Compared {
  readonly ours: number;
  readonly theirs: number;
  readonly ratio: number;
}

/** The first round does not count: it lets both sides compile, and the compiler's threads take processor time as well. */
async function inTurns<Side>(
  [ours, theirs]: readonly Side[],
  rounds: number,
  measure: (side: Side) => Promise<number>,
): Promise<Compared> {
  const pairs: (readonly [number, number])[] = [];
  for (let round = 0; round <= rounds; round += 1) pairs.push([await measure(ours), await measure(theirs)]);
  const counted = pairs.slice(1);
  return {
    ours: median(counted.map(([one]) => one)),
    theirs: median(counted.map(([, other]) => other)),
    ratio: median(counted.map(([one, other]) => one / other)),
  };
}

const load = (cluster: Cluster, benchmark: RedisBenchmark): Promise<LoadFigures> =>
  redisBenchmark(cluster.node("n1").respPort, benchmark);

async function compareWriteCost(clusters: readonly Cluster[], { rounds, scale }: Options): Promise<Row> {
  const plan = planOf(scale).minikey;
  const { ours, theirs, ratio } = await inTurns(clusters, rounds, async (cluster) => {
    const beforeMs = cpuMs(cluster);
    await load(cluster, plan.set);
    return (US_PER_MS * (cpuMs(cluster) - beforeMs)) / plan.set.requests;
  });
  return {
    what: `processor time of three nodes for a \`SET\` of ${VALUE_BYTES} bytes, ${plan.set.clients} clients`,
    ours: `${ours.toFixed(1)} µs`,
    theirs: `0.1.0: ${theirs.toFixed(1)} µs`,
    ratio,
    bound: `≤ ${COST_TIMES_MAX.toFixed(2)}`,
    kept: ratio <= COST_TIMES_MAX,
    command: COMMAND,
  };
}

/** The mean: of the partitions some are led by the node that is asked, and a median would be of those or of the others. */
async function compareLatency(clusters: readonly Cluster[], { rounds, scale }: Options): Promise<Row> {
  const { setAlone } = planOf(scale).minikey;
  const { ours, theirs, ratio } = await inTurns(
    clusters,
    rounds,
    async (cluster) => (await load(cluster, setAlone)).meanMs,
  );
  return {
    what: "mean latency of a `SET`, one client alone",
    ours: `${ours.toFixed(2)} ms`,
    theirs: `0.1.0: ${theirs.toFixed(2)} ms`,
    ratio,
    bound: "≤ 1",
    kept: ratio <= 1,
    command: COMMAND,
  };
}

async function compareRate(
  clusters: readonly Cluster[],
  rounds: number,
  benchmark: RedisBenchmark,
): Promise<Row> {
  const { test, clients, pipeline } = benchmark;
  const { ours, theirs, ratio } = await inTurns(
    clusters,
    rounds,
    async (cluster) => (await load(cluster, benchmark)).rps,
  );
  const pipelined = pipeline === undefined ? "not pipelined" : `pipelined by ${pipeline}`;
  return {
    what: `\`${test.toUpperCase()}\`, ${clients} connections, ${pipelined}`,
    ours: `${whole.format(ours)}/s`,
    theirs: `0.1.0: ${whole.format(theirs)}/s`,
    ratio,
    bound: "≥ 1",
    kept: ratio >= 1,
    command: COMMAND,
  };
}

async function compareClusters({ program }: Release, options: Options): Promise<Row[]> {
  const { fill: filling, set, get, setPipelined, getPipelined } = planOf(options.scale).minikey;
  const rates = [
    { ...set, clients: CONNECTIONS },
    { ...get, clients: CONNECTIONS },
    setPipelined,
    getPipelined,
  ];
  return await withCluster({}, (present) =>
    withCluster({ program }, async (released) => {
      const clusters = [present, released];
      for (const cluster of clusters) await load(cluster, filling);
      const rows = [await compareWriteCost(clusters, options), await compareLatency(clusters, options)];
      for (const benchmark of rates) rows.push(await compareRate(clusters, options.rounds, benchmark));
      return rows;
    }),
  );
}

async function compareEmbedded(
  { library }: Release,
  { rounds, scale }: Options,
  directory: string,
): Promise<Row> {
  const nodes: EmbeddedNode[] = [];
  try {
    nodes.push(await startNode({ dataDir: join(directory, "present") }));
    nodes.push(await library.startNode({ dataDir: join(directory, "released") }));
    const clients = nodes.map((node) => node.client());
    for (const client of clients) await fill(client);
    const { ours, theirs, ratio } = await inTurns(clients, rounds, async (client) => {
      const { rps } = await measureRequests(readsAndWrites(client, WRITES), SECONDS * scale);
      return rps;
    });
    return {
      what: "embedded (`startNode`), 20 % writes",
      ours: `${whole.format(ours)}/s`,
      theirs: `0.1.0: ${whole.format(theirs)}/s`,
      ratio,
      bound: `≥ ${EMBEDDED_TIMES_MIN.toFixed(1)}`,
      kept: ratio >= EMBEDDED_TIMES_MIN,
      command: COMMAND,
    };
  } finally {
    for (const node of nodes) await node.stop();
  }
}

export async function measureBesideRelease(options: Options): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "minikey-bench-release-"));
  try {
    const release = await buildRelease(FIRST_RELEASE, directory);
    return [...(await compareClusters(release, options)), await compareEmbedded(release, options, directory)];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
