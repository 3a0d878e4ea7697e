/**
 * The memory of a hash of 10 short fields: what `MEMORY USAGE` says of one, and by how much a process grows for many.
 * The node is alone, and the keyspace has the storage `memory`, so that all data is resident, as in redis-server. The node
 * is started anew before each look at it, which drops the garbage of the requests.
 */
import { withCluster } from "../../test/support/cluster.js";
import { RedisServer } from "../compare/redis.js";
import { type Row, whole } from "../compare/report.js";
import { connectTo, sendAll, times } from "./fill.js";
import { residentBytes } from "./process-use.js";

const HASHES = 300_000;
const FIELDS = 10;
/** The number that the first new keyspace gets. */
const DATABASE = "1";

/** Bytes a hash. */
interface Use {
  readonly reported: number;
  readonly resident: number;
}

const keyOf = (i: number): string => `user:${`${i}`.padStart(8, "0")}`;

/** Resolves with `MEMORY USAGE` of one. */
async function addHashes(port: number, hashes: number): Promise<number> {
  const client = await connectTo(port);
  try {
    await client.call("SELECT", DATABASE);
    const fieldsOf = (i: number): string[] =>
      times(FIELDS, (n) => [`field${n}`, `value${(i + n) % 1000}`]).flat();
    await sendAll(client, hashes, (i) => [["HSET", keyOf(i), ...fieldsOf(i)]]);
    return Number(await client.call("MEMORY", "USAGE", keyOf(hashes - 1)));
  } finally {
    client.close();
  }
}

async function measureRedis(hashes: number): Promise<Use> {
  const redis = await RedisServer.start([]);
  try {
    const emptyBytes = residentBytes(redis.pid);
    const reported = await addHashes(redis.port, hashes);
    return { reported, resident: (residentBytes(redis.pid) - emptyBytes) / hashes };
  } finally {
    await redis.stop("SIGKILL");
  }
}

async function measureOurs(hashes: number): Promise<Use> {
  let use = { reported: Number.NaN, resident: Number.NaN };
  await withCluster({ nodes: 1 }, async (cluster) => {
    const node = cluster.node("n1");
    await (await cluster.resp(node.id)).call("KEYSPACE", "CREATE", "hashes", "STORAGE", "memory");
    const residentAfterRestart = async (keys: number): Promise<number> => {
      await cluster.stop(node.id);
      await cluster.restart(node.id);
      const client = await cluster.resp(node.id);
      await client.call("SELECT", DATABASE);
      const found = await client.call("DBSIZE");
      if (found !== keys)
        throw new Error(`the node has ${String(found)} of ${keys} hashes after its restart`);
      return residentBytes(node.pid);
    };
    const emptyBytes = await residentAfterRestart(0);
    const reported = await addHashes(node.respPort, hashes);
    use = { reported, resident: ((await residentAfterRestart(hashes)) - emptyBytes) / hashes };
  });
  return use;
}

export async function compareMemory(scale: number): Promise<Row[]> {
  console.error("memory");
  const hashes = Math.max(1000, Math.round(HASHES * scale));
  const theirs = await measureRedis(hashes);
  const ours = await measureOurs(hashes);
  const row = (what: string, figure: keyof Use): Row => ({
    what: `a hash of ${FIELDS} short fields, ${what}`,
    ours: `${whole.format(ours[figure])} bytes`,
    theirs: `redis-server: ${whole.format(theirs[figure])} bytes`,
    ratio: ours[figure] / theirs[figure],
    bound: "≤ 1",
    kept: ours[figure] <= theirs[figure],
    command: "npm run bench -- collections --only memory",
  });
  return [
    row("MEMORY USAGE", "reported"),
    row(`resident memory over ${whole.format(hashes)} of them`, "resident"),
  ];
}
