/**
 * One ioredis connection to a cluster of five nodes, whose node lacks two in five partitions, in turns with one to a cluster
 * of three. Each has three replicas of a key. There are no targets.
 */
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { type Cluster, withCluster } from "../../test/support/cluster.js";
import {
  fill,
  measureRequests,
  openIoredis,
  popularKey,
  type Request,
  readsAndWrites,
} from "./one-connection.js";
import { VALUE_BYTES } from "./redis.js";
import { Figures, perSecond, type Row } from "./report.js";

const COMMAND = "npm run bench -- compare --only five-nodes";
const SECONDS = 1.5;
/** They let the nodes compile, and do not count. */
const WARM_UP_ROUNDS = 2;
const KEYS = 10_000;
const WRITES = 0.2;
const VALUE = "v".repeat(VALUE_BYTES);

const popular =
  (client: Redis, shareOfWrites: number): Request =>
  () =>
    Math.random() < shareOfWrites ? client.set(popularKey(), VALUE) : client.get(popularKey());

function inTurns(client: Redis): Request {
  let sent = 0;
  return () => {
    const key = `app:${(sent >> 8) % KEYS}`;
    sent += 1;
    return sent % 2 === 1 ? client.set(key, VALUE) : client.get(key);
  };
}

interface Keyspaces {
  readonly strong: Redis;
  readonly eventual: Redis;
  /** The same keyspace, read and written at that level. */
  readonly quorum: Redis;
}

const LOADS: Readonly<Record<string, (keyspaces: Keyspaces) => Request>> = {
  "20 % writes": ({ strong }) => readsAndWrites(strong, WRITES),
  "reads of popular keys": ({ strong }) => popular(strong, 0),
  "the same with 20 % writes": ({ strong }) => popular(strong, WRITES),
  "`SET` and `GET` of one key in turns": ({ strong }) => inTurns(strong),
  "`MGET` of 20 popular keys":
    ({ strong }) =>
    () =>
      strong.mget(listOf(20, popularKey)),
  "eventual keyspace, reads": ({ eventual }) => readsAndWrites(eventual, 0),
  "eventual keyspace, 20 % writes": ({ eventual }) => readsAndWrites(eventual, WRITES),
  "the same at `quorum`": ({ quorum }) => readsAndWrites(quorum, WRITES),
  "eventual keyspace, `MSET` of 3 keys":
    ({ eventual }) =>
    () =>
      eventual.mset(listOf(3, () => [popularKey(), VALUE]).flat()),
};

async function openKeyspaces(cluster: Cluster): Promise<Keyspaces> {
  const { respPort } = cluster.node("n1");
  const strong = openIoredis(respPort).client;
  await strong.call("KEYSPACE", "CREATE", "sessions", "CONSISTENCY", "eventual");
  const [eventual, quorum] = listOf(2, () => openIoredis(respPort, 1).client);
  for (const access of ["READ", "WRITE"]) await quorum.call("CONSISTENCY", access, "quorum");
  return { strong, eventual, quorum };
}

async function compare(five: Cluster, three: Cluster, rounds: number, seconds: number): Promise<Row[]> {
  const sides = [await openKeyspaces(five), await openKeyspaces(three)];
  const clients = sides.flatMap(({ strong, eventual, quorum }) => [strong, eventual, quorum]);
  const figures = new Figures();
  try {
    for (const client of clients) await fill(client, 200);
    for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1) {
      for (const [what, load] of Object.entries(LOADS)) {
        for (const [i, side] of sides.entries()) {
          const measured = await measureRequests(load(side), seconds);
          if (round >= 0) figures.add(`${what} ${i}`, measured);
        }
      }
    }
  } finally {
    for (const client of clients) client.disconnect();
  }
  return Object.keys(LOADS).map((what) => ({
    what: `five nodes, ${what}`,
    ours: perSecond(figures.of(`${what} 0`)),
    theirs: `three nodes: ${perSecond(figures.of(`${what} 1`))}`,
    ratio: figures.ratio(`${what} 0`, `${what} 1`),
    bound: "",
    kept: true,
    command: COMMAND,
  }));
}

export async function measureFiveNodes({ rounds, scale }: { rounds: number; scale: number }): Promise<Row[]> {
  const rows: Row[] = [];
  await withCluster({ nodes: 5, replicas: 3 }, async (five) => {
    await withCluster({}, async (three) => {
      rows.push(...(await compare(five, three, rounds, SECONDS * scale)));
    });
  });
  return rows;
}
