/** Nodes share contended keys also where a commit takes a good part of a second (docs/adr/0032). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { type RedisConnection, RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { SeededRandom } from "../../../../../sim/world/random.js";
import { listOf } from "../../../../../src/core/lists.js";
import { Latches } from "../../../../../src/node/latches/latches.js";
import { CommitPace } from "../../../../../src/node/requests/transactions/commit-pace.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { outcomeOf, pass, startedCluster } from "../../scenario.js";

const PATIENCE_MS = 60_000;
const LOAD_MS = 30_000;
const PAUSE_MS_MAX = 60;
const KEYS = listOf(8, (i) => `account ${i}`);
const TRANSFER = "redis.call('DECR', KEYS[1]) redis.call('INCR', KEYS[2]) return redis.status_reply('OK')";

type Client = (connection: RedisConnection, anyKey: () => string) => Promise<unknown>;

const okIfList = (reply: unknown): unknown => (Array.isArray(reply) ? "OK" : reply);

const transfer: Client = (connection, anyKey) =>
  connection.send(["EVAL", TRANSFER, "2", anyKey(), anyKey()], PATIENCE_MS);
const setMany: Client = (connection, anyKey) =>
  connection.send(["MSET", anyKey(), "1", anyKey(), "2", anyKey(), "3"], PATIENCE_MS);
const setOne: Client = (connection, anyKey) => connection.send(["SET", anyKey(), "1"], PATIENCE_MS);
const getMany: Client = async (connection, anyKey) =>
  okIfList(await connection.send(["MGET", ...listOf(4, anyKey)], PATIENCE_MS));
const listAll: Client = async (connection) =>
  okIfList(await connection.send(["EVAL", "return redis.call('KEYS', 'account*')", "0"], PATIENCE_MS));
const readAll: Client = async (connection) => {
  const commands = [["MULTI"], ...KEYS.map((key) => ["GET", key]), ["EXEC"]];
  return okIfList((await Promise.all(commands.map((words) => connection.send(words, PATIENCE_MS)))).at(-1));
};

/** With these clients at each of up to four nodes: how long a command has taken, and the errors. */
async function contend(options: Partial<SimClusterOptions>, diskMs: number, clients: readonly Client[]) {
  await loadLua();
  const cluster = await startedCluster({ replicas: 3, partitions: 6, ...options });
  await pass(cluster, 3_000);
  for (const { durable } of cluster.nodes) Object.assign(durable, { slowMs: diskMs, slowUntilMs: 1e12 });
  const { world } = cluster;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const random = new SeededRandom(1);
  const endMs = world.nowMs + LOAD_MS;
  const tookMs: number[] = [];
  const errors: unknown[] = [];
  const work = async (connection: RedisConnection, client: Client): Promise<void> => {
    while (world.nowMs < endMs) {
      const sentMs = world.nowMs;
      const reply = await client(connection, () => KEYS[random.below(KEYS.length)]);
      if (reply !== "OK") errors.push(reply);
      tookMs.push(world.nowMs - sentMs);
      await new Promise<void>((goOn) => {
        world.schedule(random.below(PAUSE_MS_MAX), goOn);
      });
    }
  };
  const all = Promise.all(
    cluster.nodes.slice(0, 4).flatMap((sim) => clients.map((client) => work(connections.open(sim), client))),
  );
  await outcomeOf(cluster, "all are answered", all);
  await all;
  return { meanMs: tookMs.reduce((a, b) => a + b) / tookMs.length, errors };
}

const SCRIPTS = [transfer, transfer, readAll];

for (const [what, options, diskMs, clients] of [
  ["scripts of five nodes up to 50 ms apart", { nodes: 5, distanceMs: 50 }, 0, SCRIPTS],
  ["scripts of three nodes up to 80 ms apart", { distanceMs: 80 }, 0, SCRIPTS],
  ["scripts of five nodes whose disks take up to 200 ms", { nodes: 5 }, 200, SCRIPTS],
  ["MSETs of five nodes up to 50 ms apart", { nodes: 5, distanceMs: 50 }, 0, [setMany, setMany]],
  [
    "MGETs among SETs of five nodes up to 40 ms apart",
    { nodes: 5, distanceMs: 40 },
    0,
    [getMany, getMany, setOne, setOne],
  ],
] as const) {
  test(`${what} queue up on the same keys, and none fails`, async () => {
    const { meanMs, errors } = await contend(options, diskMs, clients);
    assert.deepEqual(errors, []);
    assert(meanMs < 1_000, `${meanMs} ms of simulated time in the mean`);
  });
}

test("scripts of three nodes whose disks take up to 250 ms take turns with those that list their keys in a loop", async () => {
  const { errors } = await contend({}, 250, [transfer, listAll]);
  assert.deepEqual(errors, []);
});

test("a round that has its latch waits for none of the same name when its read has to lock", async (t) => {
  const latches = t.mock.method(Latches.prototype, "acquire").mock;
  const reads = t.mock.method(TransactionCommits.prototype, "readLocked").mock;
  const { errors } = await contend({ nodes: 5, distanceMs: 40 }, 0, [transfer, readAll, setOne, setOne]);
  const ofReads = latches.calls.filter(({ arguments: [[name]] }) => name.startsWith("read "));
  assert.deepEqual(errors, []);
  assert(
    reads.callCount() > 10 && ofReads.length > reads.callCount() / 2,
    `${ofReads.length} of ${reads.callCount()}`,
  );
});

test("quick commits stretch nothing, nor do two slow ones among them; slow ones stretch up to three times", () => {
  const pace = new CommitPace();
  const after = (...samplesMs: number[]) => {
    for (const tookMs of samplesMs) pace.note(tookMs);
    return [pace.stretch, pace.isSlow, pace.pauseMsMax];
  };
  assert.deepEqual(after(), [1, false, 20]);
  assert.deepEqual(after(3, 25, 3, 2_000, 2_000), [1, false, 20]);
  assert.deepEqual(after(50, 50, 50), [2, true, 120]);
  assert.deepEqual(after(2_000, 2_000, 2_000), [3, true, 1_000]);
  assert.deepEqual(after(3, 3, 3), [1, false, 20]);
});
