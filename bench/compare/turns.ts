/**
 * The longest turn of the event loop on any node because of one client, in processor time (turn-watch.ts). Unlike the
 * wait of a `PING`, that leaves out the wait for a core. Medians of the rounds, after one that is not counted.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { withIoredis } from "./one-connection.js";
import { TURN_MS_MAX } from "./pinged.js";
import { VALUE_BYTES } from "./redis.js";
import { median, type Row, whole } from "./report.js";

const VALUE = "v".repeat(VALUE_BYTES);
const JOB = "j".repeat(10_000);
const MEGABYTE = Buffer.alloc(1024 * 1024, "v");
const RANGE_MEMBERS = 1_500;
const POPPED_JOBS = 1_000;
const WHOLE_BOARD = ["zrange", "k", "0", "-1", "WITHSCORES"];
const ITEMS_A_COMMAND = 100;
const COMMANDS_AT_ONCE = 200;
/** No machine takes longer to write a key. */
const WRITE_MS_MAX = 0.1;
const SETTLING_MS = 500;

interface Load {
  /** With `#` for the count. */
  readonly name: string;
  readonly count: number;
  readonly prepare?: (client: Redis, count: number) => Promise<unknown>;
  readonly run: (client: Redis, count: number, cluster: Cluster) => Promise<unknown>;
}

async function sendAll(count: number, send: (i: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += COMMANDS_AT_ONCE)
    await Promise.all(listOf(Math.min(COMMANDS_AT_ONCE, count - from), (i) => send(from + i)));
}

/** Fills the key `k` by that command. */
const filling =
  (command: string, itemAt: (i: number) => readonly string[]) => (client: Redis, count: number) =>
    sendAll(Math.ceil(count / ITEMS_A_COMMAND), (i) =>
      client.call(command, "k", ...listOf(ITEMS_A_COMMAND, (j) => itemAt(i * ITEMS_A_COMMAND + j)).flat()),
    );

const fillHash = filling("HSET", (i) => [`field:${i}`, VALUE]);
const fillQueue = filling("RPUSH", () => [JOB]);
const fillJobs = filling("RPUSH", (i) => [`job:${i}`]);
const fillBoard = filling("ZADD", (i) => [`${Math.floor(Math.random() * 1e6)}`, `member:${i}`]);
const setMegabytes = (client: Redis, count: number) => sendAll(count, (i) => client.set(`${i}`, MEGABYTE));

async function setKeysThatExpire(client: Redis, count: number): Promise<void> {
  const dueMs = Math.ceil(Date.now() + count * WRITE_MS_MAX + 4 * SETTLING_MS);
  await sendAll(count, (i) => client.set(`${i}`, "v", "PXAT", dueMs));
  const leftMs = dueMs - 2 * SETTLING_MS - Date.now();
  if (leftMs < 0) throw new Error("the keys were not written before their time");
  await sleep(leftMs);
}

/** Until a subscriber on another node has heard the last one. */
const publishInScript: Load["run"] = (client, count, cluster) =>
  withIoredis(cluster.node("n3").respPort, 0, async (subscriber) => {
    await subscriber.subscribe("news");
    const heard = new Promise<void>((resolve) => {
      subscriber.on("message", (_channel, text) => {
        if (Number(text) === count) resolve();
      });
    });
    await client.eval("for i = 1, ARGV[1] do redis.call('PUBLISH', 'news', i) end", 0, count);
    await heard;
  });

async function untilEmpty(client: Redis): Promise<void> {
  while ((await client.dbsize()) > 0) await sleep(100);
}

async function atStale(client: Redis, read: () => Promise<unknown>): Promise<void> {
  await client.call("CONSISTENCY", "READ", "stale");
  await read();
  await client.call("CONSISTENCY", "READ", "default");
}

async function getOverHttp(port: number): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${port}/kv/k`);
  await response.arrayBuffer();
  if (!response.ok) throw new Error(`GET /kv/k was answered ${response.status}`);
}

const LOADS: readonly Load[] = [
  {
    name: "# pipelined `GET`s of 1 MiB",
    count: 100,
    prepare: setMegabytes,
    run: (client, count) => sendAll(count, (i) => client.getBuffer(`${i}`)),
  },
  { name: "# pipelined `SET`s of 1 MiB", count: 100, run: setMegabytes },
  {
    name: "# pipelined `GETEX`s of 1 MiB",
    count: 100,
    prepare: setMegabytes,
    run: (client, count) => sendAll(count, (i) => client.getexBuffer(`${i}`, "EX", 3_600)),
  },
  ...["GET", "DUMP"].map(
    (command): Load => ({
      name: `# \`${command}\`s of 1 MiB in one \`MULTI\``,
      count: 50,
      prepare: setMegabytes,
      run: (client, count) =>
        client.multi(listOf(count, (i) => [`${command.toLowerCase()}Buffer`, `${i}`])).exec(),
    }),
  ),
  {
    name: "# `DEL`s of 1 MiB in one `MULTI`",
    count: 50,
    prepare: setMegabytes,
    run: (client, count) => client.multi(listOf(count, (i) => ["del", `${i}`])).exec(),
  },
  {
    name: "# `GET`s of 10 KB in one `MULTI`",
    count: 5_000,
    prepare: (client, count) => sendAll(count, (i) => client.set(`${i}`, JOB)),
    run: (client, count) => client.multi(listOf(count, (i) => ["getBuffer", `${i}`])).exec(),
  },
  { name: "`HGETALL` of # fields", count: 200_000, prepare: fillHash, run: (client) => client.hgetall("k") },
  {
    name: "the same by eight clients at once, of # fields",
    count: 200_000,
    prepare: fillHash,
    run: (_client, _count, cluster) =>
      Promise.all(
        listOf(8, () => withIoredis(cluster.node("n1").respPort, 0, (other) => other.hgetallBuffer("k"))),
      ),
  },
  {
    name: "the same at `stale`, of # fields",
    count: 200_000,
    prepare: fillHash,
    run: (client) => atStale(client, () => client.hgetall("k")),
  },
  {
    name: "the same and a `DEL` in one `MULTI`, of # fields",
    count: 200_000,
    prepare: fillHash,
    run: (client) => client.multi().hgetall("k").del("k").exec(),
  },
  {
    name: "a script that returns `HGETALL` of # fields",
    count: 200_000,
    prepare: fillHash,
    run: (client) => client.eval("return redis.call('HGETALL', KEYS[1])", 1, "k"),
  },
  {
    name: "`GET /kv/{key}` of # fields",
    count: 200_000,
    prepare: fillHash,
    run: (_client, _count, cluster) => getOverHttp(cluster.node("n1").httpPort),
  },
  {
    name: "`HMGET` of # values of 50 KB",
    count: 1_000,
    prepare: (client, count) => sendAll(count, (i) => client.hset("k", i, JOB.repeat(5))),
    run: (client, count) => client.hmgetBuffer("k", ...listOf(count, String)),
  },
  {
    name: "`LRANGE` of # elements of 10 KB",
    count: 5_000,
    prepare: fillQueue,
    run: (client) => client.lrangeBuffer("k", 0, -1),
  },
  {
    name: "`LPOP` of # elements of 10 KB",
    count: 5_000,
    prepare: fillQueue,
    run: (client, count) => client.lpopBuffer("k", count),
  },
  {
    name: "# pipelined `LPOP`s of 1,000 elements",
    count: 200,
    prepare: (client, count) => fillJobs(client, count * POPPED_JOBS),
    run: (client, count) => sendAll(count, () => client.lpopBuffer("k", POPPED_JOBS)),
  },
  {
    name: "`XREAD` of # streams of 100 entries",
    count: 500,
    prepare: (client, count) => sendAll(100 * count, (i) => client.xadd(`${i % count}`, "*", "field", VALUE)),
    run: (client, count) => client.xread("STREAMS", ...listOf(count, String), ...listOf(count, () => "0")),
  },
  {
    name: "`XRANGE` of # entries",
    count: 100_000,
    prepare: (client, count) => sendAll(count, () => client.xadd("k", "*", "field", VALUE)),
    run: (client) => client.xrange("k", "-", "+"),
  },
  {
    name: "# ranges of 1,500 members with scores and a write, in one `MULTI`",
    count: 100,
    prepare: (client) => fillBoard(client, RANGE_MEMBERS),
    run: (client, count) => client.multi([...listOf(count, () => WHOLE_BOARD), ["zrem", "k", "none"]]).exec(),
  },
  {
    name: "# such ranges, each before a pipelined write",
    count: 100,
    prepare: (client) => fillBoard(client, RANGE_MEMBERS),
    run: (client, count) =>
      client.pipeline(listOf(count, () => [WHOLE_BOARD, ["zrem", "k", "none"]]).flat()).exec(),
  },
  { name: "pipelined `ZADD`s of # members, 100 each", count: 50_000, run: fillBoard },
  { name: "# keys that expire at one moment", count: 100_000, prepare: setKeysThatExpire, run: untilEmpty },
  { name: "a script that publishes # messages", count: 100_000, run: publishInScript },
];

/** Some of them have no replica of the key. */
const throughEachNode =
  (ask: (client: Redis, count: number) => Promise<unknown>): Load["run"] =>
  async (_client, count, { nodes }) => {
    for (const { respPort } of nodes) await withIoredis(respPort, 0, (client) => ask(client, count));
  };

const LOADS_ON_FIVE_NODES: readonly Load[] = [
  {
    name: "`HGETALL` of # fields, through each of five nodes",
    count: 200_000,
    prepare: fillHash,
    run: throughEachNode((client) => client.hgetall("k")),
  },
  {
    name: "`ZPOPMIN` of a fifth of # members, through each of five nodes",
    count: 500_000,
    prepare: fillBoard,
    run: throughEachNode((client, count) => client.zpopmin("k", Math.ceil(count / 5))),
  },
  {
    name: "`SUNION` of # members, through each of five nodes",
    count: 200_000,
    prepare: filling("SADD", (i) => [`member:${i}`]),
    run: throughEachNode((client) => client.sunion("k", "{k}none")),
  },
];

interface Options {
  readonly rounds: number;
  readonly scale: number;
}

/** `file`: where the nodes write. */
async function measure(
  load: Load,
  client: Redis,
  cluster: Cluster,
  file: string,
  options: Options,
): Promise<Row> {
  const count = Math.ceil(load.count * options.scale);
  const longestMs: number[] = [];
  for (let round = 0; round <= options.rounds; round += 1) {
    await client.flushdb();
    await load.prepare?.(client, count);
    await sleep(SETTLING_MS);
    writeFileSync(file, "");
    await load.run(client, count, cluster);
    await sleep(SETTLING_MS);
    longestMs.push(Math.max(...readFileSync(file, "latin1").split("\n").map(Number)));
  }
  const turnMs = median(longestMs.slice(1));
  return {
    what: `longest turn: ${load.name.replace("#", whole.format(count))}`,
    ours: turnMs === 0 ? "under 5 ms" : `${Math.round(turnMs)} ms`,
    theirs: "its target",
    ratio: turnMs / TURN_MS_MAX,
    bound: `≤ ${TURN_MS_MAX} ms`,
    kept: turnMs <= TURN_MS_MAX,
    command: "npm run bench -- compare --only turns",
  };
}

export async function measureTurns(options: Options): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "minikey-bench-turns-"));
  const file = join(directory, "turns");
  const environment = {
    NODE_OPTIONS: `--import=${new URL("turn-watch.js", import.meta.url).href}`,
    MINIKEYDB_BENCH_TURNS: file,
  };
  const measureOn = (nodes: number, loads: readonly Load[]): Promise<Row[]> =>
    withCluster({ nodes, replicas: 3, environment }, (cluster) =>
      withIoredis(cluster.node("n1").respPort, 0, async (client) => {
        const rows: Row[] = [];
        for (const load of loads) rows.push(await measure(load, client, cluster, file, options));
        return rows;
      }),
    );
  try {
    return [...(await measureOn(3, LOADS)), ...(await measureOn(5, LOADS_ON_FIVE_NODES))];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
