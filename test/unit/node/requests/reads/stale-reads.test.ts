/** Reads at level `stale` through a node whose replicas lag behind its connection's writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { ask, keysApart, outcomeOf, pass, startedCluster } from "../../scenario.js";

const PARTITIONS = 2;
/** A keyspace is made within that time. */
const MAKING_MS = 5_000;
const [a, b] = keysApart(PARTITIONS, 2);

/** A cluster with a node that leads nothing and has a slow disk, and one connection to that node. */
async function laggingConnection() {
  const cluster = await startedCluster({ partitions: PARTITIONS, storage: "model", distanceMs: 0.2 });
  const leaders = cluster.nodes[0].node?.status().partitions.filter(({ keyspace }) => keyspace === 0);
  const follower = cluster.nodes.find(({ id }) => leaders?.every(({ leader }) => leader !== id));
  assert(follower !== undefined);
  Object.assign(follower.durable, { slowMs: 200, slowUntilMs: Number.POSITIVE_INFINITY });
  const connection = new RedisConnections(cluster).open(follower);
  /** Sends all at once, and returns the reply to the last. */
  const send = async (...commands: readonly (readonly string[])[]): Promise<unknown> => {
    const replies = Promise.all(commands.map(async (words) => await connection.send(words, MAKING_MS)));
    return ((await outcomeOf(cluster, "all are answered", replies)) as unknown[]).at(-1);
  };
  await send(["CONSISTENCY", "READ", "stale"]);
  const cutOff = () => {
    for (const { id } of cluster.nodes) if (id !== follower.id) cluster.world.network.stall(id, follower.id);
  };
  return { cluster, follower, send, cutOff };
}

test("a listing shows the write and the transaction before it", async () => {
  const { send } = await laggingConnection();
  await send(["SET", a, "1"]);
  assert.deepEqual(await send(["KEYS", "*"]), [a]);
  assert.equal(await send(["DEL", a], ["DBSIZE"]), 0);
  await send(["MSET", a, "2", b, "2"]);
  assert.equal(await send(["DBSIZE"]), 2);
});

test("a listing needs nobody once the replicas here have all", async () => {
  const { cluster, send, cutOff } = await laggingConnection();
  await send(["MSET", a, "1", b, "1"], ["DEL", b]);
  await pass(cluster, 1_000);
  cutOff();
  assert.deepEqual(await send(["KEYS", "*"]), [a]);
});

test("a query shows a write that has waited behind its connection's first command", async () => {
  const { send } = await laggingConnection();
  assert.equal(await send(["FLUSHDB"], ["SET", a, "1"], ["QUERY", a]), "1");
});

for (const flush of ["FLUSHDB", "FLUSHALL"]) {
  test(`a read shows the ${flush} before it, also where that was the connection's first command`, async () => {
    const { cluster, follower, send } = await laggingConnection();
    await ask(cluster, follower, ["SET", a, "1"]);
    await pass(cluster, 1_000);
    assert.match(String(await send([flush], ["QUERY", a])), /no such key/);
  });
}

test("a read shows the write that has made its keyspace, whether or not it was sent with it", async () => {
  const { send } = await laggingConnection();
  await send(["SELECT", "5"], ["SET", a, "5"]);
  assert.equal(await send(["GET", a]), "5");
  assert.equal(await send(["SELECT", "6"], ["SET", a, "6"], ["GET", a]), "6");
  await send(["SELECT", "7"], ["MSET", a, "7", b, "7"]);
  assert.equal(await send(["DBSIZE"]), 2);
});

test("a listing waits neither for the transactions of others, nor for writes to another keyspace", async () => {
  const { cluster, follower, send, cutOff } = await laggingConnection();
  await ask(cluster, follower, ["SET", "kept", "1"]);
  await send(["SELECT", "5"], ["SET", a, "1"], ["MSET", a, "1", b, "1"]);
  await pass(cluster, 1_000);
  await send(["SET", a, "2"], ["SELECT", "0"]);
  await ask(cluster, follower, ["MSET", a, "1", b, "1"]);
  cutOff();
  const sentMs = cluster.world.nowMs;
  assert.deepEqual(await send(["KEYS", "kept"]), ["kept"]);
  assert(cluster.world.nowMs - sentMs < 100);
});
