/** How long `PING`s wait beside commands that answer little of large values on disk, or rewrite them. Medians of the rounds. */
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../../test/support/cluster.js";
import { openIoredis } from "./one-connection.js";
import { TURN_MS_MAX, whilePinged } from "./pinged.js";
import { median, type Row } from "./report.js";

/** Of several checkpoints, so that most are on disk. */
const KEYS = 200;
const VALUE_BYTES = 1024 * 1024;
const READS_A_KEY = 4;
const EVENTUAL_NUMBER = 9;

type Load = readonly [name: string, run: (client: Redis, keys: readonly string[]) => Promise<unknown>];

const SCAN: Load = ["`SCAN`", (client) => client.scan(0, "COUNT", 1_000)];
const LENGTHS: Load = [
  "pipelined `STRLEN`",
  (client, keys) =>
    Promise.all(listOf(READS_A_KEY * keys.length, (i) => client.strlen(keys[i % keys.length]))),
];

const EXISTS: Load = ["one `EXISTS`", (client, keys) => client.exists(...keys)];

const forEachKey = (name: string, ...rest: string[]): Load => [
  `pipelined \`${name}\``,
  (client, keys) => Promise.all(keys.map((key) => client.call(name, key, ...rest))),
];
const SETNX = forEachKey("SETNX", "v");
const EXPIRE = forEachKey("EXPIRE", "3600");
const APPEND: Load = [
  "pipelined `APPEND` to one key",
  (client, keys) => Promise.all(keys.map(() => client.append(keys[0], "v"))),
];

/** By the number of the keyspace, and the level of reads. */
const LOADS = new Map<number, Record<string, readonly Load[]>>([
  [0, { linearizable: [SCAN, LENGTHS, EXISTS, SETNX, EXPIRE, APPEND], stale: [SCAN, LENGTHS, EXISTS] }],
  [EVENTUAL_NUMBER, { one: [SCAN, LENGTHS, EXISTS, EXPIRE, APPEND], quorum: [LENGTHS] }],
]);

/** The first round is not counted. */
async function measure(
  name: string,
  port: number,
  rounds: number,
  run: () => Promise<unknown>,
): Promise<Row> {
  await run();
  const pinged = [];
  for (let round = 0; round < rounds; round += 1) pinged.push(await whilePinged([port], run));
  const longestMs = median(pinged.map(({ delaysMs }) => Math.max(0, ...delaysMs[0])));
  return {
    what: `longest \`PING\` beside ${name}`,
    ours: `${Math.round(longestMs)} ms, within ${Math.round(median(pinged.map(({ tookMs }) => tookMs)))} ms`,
    theirs: "its target",
    ratio: longestMs / TURN_MS_MAX,
    bound: `≤ ${TURN_MS_MAX} ms`,
    kept: longestMs <= TURN_MS_MAX,
    command: "npm run bench -- compare --only large-values",
  };
}

export async function measureLargeValues({
  rounds,
  scale,
}: {
  rounds: number;
  scale: number;
}): Promise<Row[]> {
  const keys = listOf(Math.ceil(KEYS * scale), (i) => `page:${i}`);
  const value = Buffer.alloc(VALUE_BYTES, "v");
  const rows: Row[] = [];
  await withCluster({}, async (cluster) => {
    const port = cluster.node("n1").respPort;
    const connection = openIoredis(port);
    const { client } = connection;
    try {
      await client.call("KEYSPACE", "CREATE", "pages", "CONSISTENCY", "eventual", "NUMBER", EVENTUAL_NUMBER);
      for (const [number, levels] of LOADS) {
        await client.select(number);
        for (const key of keys) await client.set(key, value, "EX", 3_600);
        for (const [level, loads] of Object.entries(levels)) {
          await client.call("CONSISTENCY", "READ", level);
          for (const [name, run] of loads) {
            rows.push(await measure(`${name} at \`${level}\``, port, rounds, () => run(client, keys)));
          }
        }
      }
    } finally {
      connection.close();
    }
  });
  return rows;
}
