/** One node of three is full, and another one is asked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { PutBack } from "../../../../src/server/resp/put-back.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../scenario.js";

async function clusterWith(consistency: "strong" | "eventual", replicas = 3) {
  const cluster = await startedCluster();
  const [asked] = cluster.nodes;
  const node = asked.node ?? assert.fail();
  const made = node.createKeyspace({ name: "fast", consistency, storage: "memory", replicas, partitions: 1 });
  await outcomeOf(cluster, "it is made", made);
  await pass(cluster, 2_000);
  const fast = node.keyspaceByName("fast") ?? assert.fail();
  return {
    cluster,
    keyspace: fast.id,
    setFullness: async (index: number, part: number): Promise<void> => {
      (cluster.nodes[index].memoryEngine ?? assert.fail()).fullness = () => part;
      await pass(cluster, 200);
    },
    outcome: async (
      line: string,
      levels: { keyspace?: typeof fast.id } = { keyspace: fast.id },
    ): Promise<string> => {
      const reply = await ask(cluster, asked, line.split(" "), levels);
      return reply instanceof MinikeyError ? reply.code : "done";
    },
  };
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`nothing is added to ${consistency} data in memory while a replica's node is full`, async () => {
    const { setFullness, outcome } = await clusterWith(consistency);
    await setFullness(2, 0.995);
    assert.equal(await outcome("SET a 1"), "done");
    await setFullness(2, 1);
    for (const line of ["SET a 2", "MSET a 2 b 2"]) assert.equal(await outcome(line), "OUT_OF_MEMORY");
    for (const line of ["GET a", "DEL a", "FLUSHDB"]) assert.equal(await outcome(line), "done", line);
    assert.equal(await outcome("SET on disk", {}), "done");
    await setFullness(2, 0.995);
    assert.equal(await outcome("SET a 2"), "OUT_OF_MEMORY");
    await setFullness(2, 0.9);
    assert.equal(await outcome("SET a 2"), "done");
  });
}

test("a command goes by what it does, also where its flags do not tell", async () => {
  const { setFullness, outcome } = await clusterWith("strong");
  await outcome("JSON.SET j $ [1,2]");
  await outcome("XGROUP CREATE s g $ MKSTREAM");
  await setFullness(0, 1);
  assert.equal(await outcome("ONCE me 1 SET a 1"), "OVERLOADED");
  for (const line of ["XGROUP create t g $ MKSTREAM", "RPUSH l 1"]) {
    assert.equal(await outcome(line), "OUT_OF_MEMORY", line);
  }
  for (const line of [
    "ONCE me 1 DEL a",
    "XGROUP DESTROY s g",
    "JSON.ARRPOP j",
    "JSON.DEL j",
    "LPOP l",
    "EXPIRE s 1",
  ]) {
    assert.equal(await outcome(line), "done", line);
  }
});

test("what was popped for a client that has gone is put back into a full keyspace", async () => {
  const { cluster, keyspace, setFullness, outcome } = await clusterWith("strong");
  const [sim] = cluster.nodes;
  assert(sim.node !== undefined && sim.process !== undefined);
  await setFullness(0, 1);
  const putBack = new PutBack({
    database: sim.node,
    clock: sim.process.clock,
    logger: { error: assert.fail },
  });
  putBack.add(newContext({ keyspace }), ["LPUSH", "jobs", "job"]);
  await until(cluster, "it is back", () => putBack.pending === 0);
  assert.equal(await ask(cluster, sim, ["LLEN", "jobs"], { keyspace }), 1);
  assert.equal(await outcome("LPUSH jobs other"), "OUT_OF_MEMORY");
});

test("a full node without a replica of the keyspace holds up nothing", async () => {
  const { setFullness, outcome } = await clusterWith("strong", 1);
  const outcomes: string[] = [];
  for (const index of [0, 1, 2]) {
    await setFullness(index, 1);
    outcomes.push(await outcome("SET a 1"));
    await setFullness(index, 0);
  }
  assert.deepEqual(outcomes.toSorted(), ["OUT_OF_MEMORY", "done", "done"]);
});

test("nor does one that is away", async () => {
  const { cluster, setFullness, outcome } = await clusterWith("strong");
  await setFullness(2, 1);
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 6_000);
  assert.equal(await outcome("SET a 1"), "done");
});

test("a node has its memory engine defragment, also while there is room", async (t) => {
  const { cluster, setFullness } = await clusterWith("strong");
  const defragment = t.mock.fn();
  (cluster.nodes[0].memoryEngine ?? assert.fail()).defragment = defragment;
  await setFullness(0, 0);
  assert(defragment.mock.callCount() > 0);
});
