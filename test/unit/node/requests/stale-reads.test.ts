/** Reads at level `stale` that name no key, or many, through a node whose replicas lag behind its connection's writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { keysApart, pass, startedCluster, until } from "../scenario.js";

const PARTITIONS = 2;
const [a, b] = keysApart(PARTITIONS, 2);

/** A cluster with a node that leads nothing and has a slow disk, and one connection to that node. */
async function laggingConnection() {
  const cluster = await startedCluster({ partitions: PARTITIONS, storage: "model", distanceMs: 0.2 });
  const leaders = cluster.nodes[0].node?.status().partitions.filter(({ keyspace }) => keyspace === 0);
  const follower = cluster.nodes.find(({ id }) => leaders?.every(({ leader }) => leader !== id));
  assert(follower !== undefined);
  Object.assign(follower.durable, { slowMs: 200, slowUntilMs: Number.POSITIVE_INFINITY });
  const context = newContext({ readLevel: "stale" });
  /** Sends all at once, and returns the reply to the last. */
  const send = async (...commands: readonly (readonly string[])[]): Promise<unknown> => {
    const replies = new Map<number, unknown>();
    commands.forEach((words, i) => {
      cluster.submissions.submit(follower, words, context, (reply) => replies.set(i, reply));
    });
    await until(cluster, "all are answered", () => replies.size === commands.length);
    return replies.get(commands.length - 1);
  };
  return { cluster, follower, send };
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
  const { cluster, follower, send } = await laggingConnection();
  await send(["MSET", a, "1", b, "1"], ["DEL", b]);
  await pass(cluster, 1_000);
  for (const { id } of cluster.nodes) if (id !== follower.id) cluster.world.network.stall(id, follower.id);
  assert.deepEqual(await send(["KEYS", "*"]), [a]);
});

test("a query shows a write that has waited behind its connection's first command", async () => {
  const { send } = await laggingConnection();
  assert.equal(await send(["FLUSHDB"], ["SET", a, "1"], ["QUERY", a]), "1");
});
