/**
 * How long another client's `PING` waits while clients pipeline `GET`s of a megabyte, beside redis-server. A `SET` in the
 * same partition behind the `GET`s is a case of its own: reads cannot be put off past a write of their connection.
 *
 * The cluster has four nodes and three replicas, so that one node has to ask another; then the replicas' nodes are pinged,
 * too. `PING` goes by RESP also when the `GET`s go by HTTP: both share one event loop. The figures are of all rounds'
 * `PING`s together. A turn may take 20 ms because of one client, and so the bound is that for each client.
 */
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { RespClient } from "../../test/support/resp-client.js";
import { waitFor } from "../../test/support/wait.js";
import { type Framing, HTTP_REPLIES, pipelineLarge, RESP_REPLIES } from "./large-replies.js";
import { TURN_MS_MAX, whilePinged } from "./pinged.js";
import { RedisServer } from "./redis.js";
import { median, type Row } from "./report.js";

const GETS = 100;
const LARGE_BYTES = 1024 * 1024;
const LARGE_KEY = "{big}large";
const SMALL_KEY = "{big}small";
/** Numbered from 1 on, as `SELECT` takes them. Each has one partition. */
const KEYSPACES = ["strong", "eventual"] as const;
const COMMAND = "npm run bench -- compare --only megabytes";

interface Load {
  readonly clients: number;
  readonly gets: number;
  readonly hasSet: boolean;
}

/** Where the `GET`s go, and how. */
interface Target {
  readonly name: string;
  readonly port: number;
  readonly framing: Framing;
  readonly opening: readonly string[];
  readonly get: string;
  readonly set: string;
  /** Of RESP: the node that is asked, then those that it asks. */
  readonly pingedPorts: readonly number[];
}

interface Outcome {
  readonly delaysMs: readonly number[];
  /** Of the nodes that the asked one asks. */
  readonly peerDelaysMs: readonly number[];
  readonly tookMs: number;
  readonly failures: readonly string[];
}

function respTarget(name: string, keyspace: number, pingedPorts: readonly number[]): Target {
  return {
    name,
    port: pingedPorts[0],
    framing: RESP_REPLIES,
    opening: [`SELECT ${keyspace}\r\n`],
    get: `GET ${LARGE_KEY}\r\n`,
    set: `SET ${SMALL_KEY} 1\r\n`,
    pingedPorts,
  };
}

function httpTarget(keyspace: string, port: number, respPort: number): Target {
  const head = (method: string, key: string): string =>
    `${method} /keyspaces/${keyspace}/kv/${encodeURIComponent(key)} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n`;
  return {
    name: `${keyspace}, HTTP`,
    port,
    framing: HTTP_REPLIES,
    opening: [],
    get: `${head("GET", LARGE_KEY)}\r\n`,
    set: `${head("PUT", SMALL_KEY)}Content-Type: application/octet-stream\r\nContent-Length: 1\r\n\r\n1`,
    pingedPorts: [respPort],
  };
}

async function writeLarge(port: number, keyspace: number): Promise<void> {
  const client = await RespClient.connect(port);
  try {
    await client.call("SELECT", `${keyspace}`);
    await client.call("SET", LARGE_KEY, "x".repeat(LARGE_BYTES));
  } finally {
    client.close();
  }
}

/** Makes the keyspace, with the large value in it, and finds the ways to it. */
async function prepareKeyspace(cluster: Cluster, name: string, keyspace: number): Promise<Target[]> {
  const client = await cluster.resp("n1", { replyTimeoutMs: 60_000 });
  await client.call("KEYSPACE", "CREATE", name, "CONSISTENCY", name, "REPLICAS", "3", "PARTITIONS", "1");
  const { replicas } = await waitFor(`${name} is placed`, async () => {
    const { partitions } = await cluster.view("n1");
    return partitions.find((partition) => partition.keyspace === keyspace && partition.replicas.length === 3);
  });
  const holders = replicas.map(({ node }) => cluster.node(node));
  const [holder] = holders;
  const outsider = cluster.nodes.find((node) => !holders.includes(node));
  if (outsider === undefined) throw new Error(`every node has a replica of ${name}`);
  await writeLarge(holder.respPort, keyspace);
  const throughOutsider = [outsider, ...holders].map(({ respPort }) => respPort);
  return [
    respTarget(name, keyspace, [holder.respPort]),
    httpTarget(name, holder.httpPort, holder.respPort),
    respTarget(`${name}, through a node without a replica`, keyspace, throughOutsider),
  ];
}

async function runLoad(target: Target, { clients, gets, hasSet }: Load): Promise<Outcome> {
  const { port, framing, opening, get, set, pingedPorts } = target;
  const requests = [...opening, ...Array.from({ length: gets }, () => get), ...(hasSet ? [set] : [])];
  const { result, tookMs, delaysMs } = await whilePinged(pingedPorts, () =>
    Promise.all(Array.from({ length: clients }, () => pipelineLarge(port, framing, requests))),
  );
  const [asked, ...ofPeers] = delaysMs;
  return { delaysMs: asked, peerDelaysMs: ofPeers.flat(), tookMs, failures: result.flat() };
}

function summarize(rounds: readonly Outcome[]): { text: string; maxMs: number; hasFailed: boolean } {
  const sorted = rounds.flatMap(({ delaysMs }) => delaysMs).toSorted((a, b) => a - b);
  const at = (share: number): number => sorted[Math.ceil(sorted.length * share) - 1] ?? Number.NaN;
  const peerMaxMs = rounds.flatMap(({ peerDelaysMs }) => peerDelaysMs).reduce((a, b) => Math.max(a, b), 0);
  const failures = rounds.flatMap((round) => round.failures);
  const parts = [`p50 ${at(0.5).toFixed(1)} ms, p99 ${at(0.99).toFixed(1)} ms, max ${at(1).toFixed(1)} ms`];
  if (peerMaxMs > 0) parts.push(`on the replicas max ${peerMaxMs.toFixed(1)} ms`);
  parts.push(`all read in ${median(rounds.map(({ tookMs }) => tookMs)).toFixed(0)} ms`);
  if (failures.length > 0) parts.push(`${failures.length} requests failed: ${failures[0]}`);
  return { text: parts.join("; "), maxMs: Math.max(at(1), peerMaxMs), hasFailed: failures.length > 0 };
}

/** One row for each of our targets. */
async function compareUnder(
  load: Load,
  redis: Target,
  ours: readonly Target[],
  rounds: number,
): Promise<Row[]> {
  const what = `\`PING\` beside ${load.clients} × ${load.gets} \`GET\`s of 1 MiB${load.hasSet ? " and a `SET`" : ""}`;
  const measure = async (target: Target) => {
    const outcomes: Outcome[] = [];
    for (let round = 1; round <= rounds; round += 1) outcomes.push(await runLoad(target, load));
    const summary = summarize(outcomes);
    console.error(`  ${what}, ${target.name}: ${summary.text}`);
    return summary;
  };
  const theirs = await measure(redis);
  const boundMs = TURN_MS_MAX * load.clients;
  const rows: Row[] = [];
  for (const target of ours) {
    const { text, maxMs, hasFailed } = await measure(target);
    rows.push({
      what: `${what}: ${target.name}`,
      ours: text,
      theirs: `${redis.name}: ${theirs.text}`,
      ratio: maxMs / theirs.maxMs,
      bound: `max ≤ ${boundMs} ms, none fails`,
      kept: maxMs <= boundMs && !hasFailed,
      command: COMMAND,
    });
  }
  return rows;
}

export async function measureMegabytes(options: { rounds: number; scale: number }): Promise<Row[]> {
  const gets = Math.max(2, Math.round(GETS * options.scale));
  const loads = [1, 10].flatMap((clients) => [false, true].map((hasSet) => ({ clients, gets, hasSet })));
  const rows: Row[] = [];
  const server = await RedisServer.start([]);
  try {
    await writeLarge(server.port, 0);
    const redis = respTarget("redis-server", 0, [server.port]);
    await withCluster({ nodes: 4, replicas: 3 }, async (cluster) => {
      const ours: Target[] = [];
      for (const [i, name] of KEYSPACES.entries())
        ours.push(...(await prepareKeyspace(cluster, name, i + 1)));
      // Nobody is measured cold.
      for (const target of [redis, ...ours]) await runLoad(target, { clients: 1, gets, hasSet: true });
      for (const load of loads) rows.push(...(await compareUnder(load, redis, ours, options.rounds)));
    });
  } finally {
    await server.stop();
  }
  return rows;
}
