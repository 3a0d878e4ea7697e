/**
 * MinikeyDB as an ordinary Node.js program meets it: one connection with 200 requests at once (one-connection.ts),
 * beside redis-server with as much durability; the library; and HTTP beside a bare `node:http` server.
 *
 * Both sides of each comparison are asked one right after the other in every round, since machines change from one
 * moment to the next. The first round does not count: it lets both sides compile.
 */
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import { HttpClient, RespClient, startBareHttp } from "./http.js";
import {
  type Connection,
  countBySecond,
  expiringWrites,
  fill,
  measureRequests,
  openIoredis,
  openLibrary,
  openNodeRedis,
  type Request,
  readsAndWrites,
  withOtherCommands,
  withScripts,
} from "./one-connection.js";
import { Pairs } from "./pairs.js";
import { RedisServer } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const COMMAND = "npm run bench -- compare --only program";
const SECONDS = 1.5;
const FIRST_SECONDS = 10;
const WRITES = 0.2;
const OTHER_COMMANDS = 0.05;
const SCRIPTS = 0.1;
const HTTP_CONNECTIONS = 50;

const TIMES_REDIS = 0.5;
const P99_TIMES_REDIS_MAX = 2;
const TIMES_BARE_HTTP = 0.5;

interface Comparison {
  readonly what: string;
  readonly ours: Request;
  readonly theirs: Request;
  readonly theirName: string;
  /** Absent where there is no bound. */
  readonly ratioMin?: number;
  /** Highest p99, as a multiple of theirs; absent where it does not count. */
  readonly p99TimesMax?: number;
  /** Default: the program's own number. */
  readonly atOnce?: number;
}

/** Everything that the rounds ask, each with its connections. */
interface Sides {
  readonly comparisons: readonly Comparison[];
  close(): void;
}

async function openSides(cluster: Cluster, redis: RedisServer, bareHttpPort: number): Promise<Sides> {
  const node = cluster.node("n1");
  const opened: Connection[] = [];
  const open = <C extends Connection>(connection: C): C["client"] => {
    opened.push(connection);
    return connection.client;
  };
  const ours = open(openIoredis(node.respPort));
  const theirs = open(openIoredis(redis.port));
  const eventual = open(openIoredis(node.respPort, 1));
  const library = open(openLibrary(node.respPort));
  const nodeRedis = [
    open(await openNodeRedis(node.respPort)),
    open(await openNodeRedis(redis.port)),
  ] as const;
  const http = open(connectionOf(new HttpClient(node.httpPort)));
  const bareHttp = open(connectionOf(new HttpClient(bareHttpPort)));
  const resp = open(connectionOf(new RespClient(node.respPort)));
  await fill(eventual);

  const besideRedis = { theirName: "redis-server", ratioMin: TIMES_REDIS, p99TimesMax: P99_TIMES_REDIS_MAX };
  const comparisons: Comparison[] = [];
  for (const writes of [0, 0.05, WRITES, 0.5, 1]) {
    comparisons.push({
      what: `ioredis, ${writes * 100} % writes`,
      ours: readsAndWrites(ours, writes),
      theirs: readsAndWrites(theirs, writes),
      ...besideRedis,
    });
  }
  comparisons.push(
    {
      what: "ioredis, 20 % writes, and 5 % `MGET`, `MSET`, `INCR`, `EXPIRE`",
      ours: withOtherCommands(ours, WRITES, OTHER_COMMANDS),
      theirs: withOtherCommands(theirs, WRITES, OTHER_COMMANDS),
      ...besideRedis,
    },
    {
      what: "ioredis, 20 % writes, and 10 % scripts",
      ours: withScripts(ours, WRITES, SCRIPTS),
      theirs: withScripts(theirs, WRITES, SCRIPTS),
      theirName: "redis-server",
    },
    {
      what: "ioredis, writes of new keys that expire after 0.5 s",
      ours: expiringWrites(ours),
      theirs: expiringWrites(theirs),
      theirName: "redis-server",
    },
    {
      what: "node-redis, 20 % writes",
      ours: readsAndWrites(nodeRedis[0], WRITES),
      theirs: readsAndWrites(nodeRedis[1], WRITES),
      ...besideRedis,
    },
    {
      what: "ioredis, eventual keyspace, 20 % writes",
      ours: readsAndWrites(eventual, WRITES),
      theirs: readsAndWrites(theirs, WRITES),
      ...besideRedis,
    },
    {
      what: "ioredis, eventual keyspace, 20 % writes, and 5 % `MGET`, `MSET`, `INCR`, `EXPIRE`",
      ours: withOtherCommands(eventual, WRITES, OTHER_COMMANDS),
      theirs: withOtherCommands(theirs, WRITES, OTHER_COMMANDS),
      ...besideRedis,
    },
    {
      what: "this library, 20 % writes",
      ours: readsAndWrites(library, WRITES),
      theirs: readsAndWrites(ours, WRITES),
      theirName: "ioredis on MinikeyDB",
      ratioMin: 1,
    },
    {
      what: "this library, 20 % writes, and 5 % `MGET`, `MSET`, `INCR`, `EXPIRE`",
      ours: withOtherCommands(library, WRITES, OTHER_COMMANDS),
      theirs: withOtherCommands(ours, WRITES, OTHER_COMMANDS),
      theirName: "ioredis on MinikeyDB",
      ratioMin: 1,
    },
    {
      what: `HTTP, ${HTTP_CONNECTIONS} connections with keep-alive, 20 % writes`,
      ours: readsAndWrites(http, WRITES),
      theirs: readsAndWrites(bareHttp, WRITES),
      theirName: "bare `node:http`",
      ratioMin: TIMES_BARE_HTTP,
      atOnce: HTTP_CONNECTIONS,
    },
    {
      // More than this HTTP cannot reach: the same nodes and requests, with next to nothing to parse.
      what: `Redis's protocol, ${HTTP_CONNECTIONS} connections, 20 % writes`,
      ours: readsAndWrites(resp, WRITES),
      theirs: readsAndWrites(bareHttp, WRITES),
      theirName: "bare `node:http`",
      atOnce: HTTP_CONNECTIONS,
    },
  );
  return {
    comparisons,
    close: () => {
      for (const connection of opened) connection.close();
    },
  };
}

const connectionOf = (client: HttpClient | RespClient): Connection => ({
  client,
  close: () => client.close(),
});

async function compare(comparison: Comparison, seconds: number, figures: Figures): Promise<void> {
  const { what, ours, theirs, theirName, atOnce } = comparison;
  figures.add(what, await measureRequests(ours, seconds, atOnce));
  figures.add(`${what}: ${theirName}`, await measureRequests(theirs, seconds, atOnce));
}

function rowOf(comparison: Comparison, figures: Figures): Row {
  const { what, theirName, ratioMin = 0, p99TimesMax } = comparison;
  const name = `${what}: ${theirName}`;
  const [ours, theirs, ratio] = [figures.of(what), figures.of(name), figures.ratio(what, name)];
  return {
    what,
    ours: perSecond(ours),
    theirs: `${theirName}: ${perSecond(theirs)}`,
    ratio,
    bound:
      ratioMin === 0 ? "" : `≥ ${ratioMin}${p99TimesMax === undefined ? "" : `, p99 ≤ ${p99TimesMax} times`}`,
    kept: ratio >= ratioMin && (p99TimesMax === undefined || ours.p99Ms <= p99TimesMax * theirs.p99Ms),
    command: COMMAND,
  };
}

/** The program is compiled by then, so that what is slow is the nodes. */
async function measureFirstSeconds(cluster: Cluster): Promise<Row> {
  const program = openIoredis(cluster.node("n1").respPort);
  const counts = await countBySecond(readsAndWrites(program.client, WRITES), FIRST_SECONDS);
  await fill(program.client);
  program.close();
  return {
    what: `requests in each of the first ${FIRST_SECONDS} seconds of new nodes, ioredis, 20 % writes`,
    ours: counts.map((count) => count.toLocaleString("en")).join(" · "),
    theirs: "",
    bound: "",
    kept: true,
    command: COMMAND,
  };
}

export async function measureProgram(options: { rounds: number; scale: number }): Promise<Row[]> {
  const seconds = SECONDS * options.scale;
  const rows: Row[] = [];
  const pairs = new Pairs();
  const redis = await RedisServer.start(["--appendonly", "yes", "--appendfsync", "always"]);
  const bareHttp = await startBareHttp();
  try {
    const program = openIoredis(redis.port);
    await fill(program.client);
    await measureRequests(readsAndWrites(program.client, WRITES), seconds);
    program.close();
    await withCluster({}, async (cluster) => {
      const firstSeconds = await measureFirstSeconds(cluster);
      const admin = await cluster.resp("n1");
      await admin.call("KEYSPACE", "CREATE", "sessions", "CONSISTENCY", "eventual");
      const sides = await openSides(cluster, redis, bareHttp.port);
      const figures = new Figures();
      for (let round = 0; round <= options.rounds; round += 1) {
        console.error(round === 0 ? "a round that does not count" : `round ${round} of ${options.rounds}`);
        const counted = round === 0 ? new Figures() : figures;
        for (const comparison of sides.comparisons) await compare(comparison, seconds, counted);
        await pairs.compare(cluster.node("n1").respPort, redis.port, round > 0);
      }
      sides.close();
      rows.push(
        ...sides.comparisons.map((comparison) => rowOf(comparison, figures)),
        pairs.row(COMMAND),
        firstSeconds,
      );
    });
  } finally {
    bareHttp.stop();
    await redis.stop();
    pairs.remove();
  }
  return rows;
}
