/** Clocks that are off, and are put right: keys live as long as they were told to, and what was gone stays gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { loadLua } from "../../../sim/cluster/node-scripts.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { replies } from "./connections.js";
import { ask, keysApart, pass, startedCluster, until } from "./scenario.js";

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const PARTITIONS = 3;
const KEYS = keysApart(PARTITIONS, PARTITIONS);

function setClocks(nodes: readonly SimNode[], aheadMs: number): void {
  for (const { process } of nodes) if (process !== undefined) process.skewMs = aheadMs;
}

/** Through `via`, in every partition: a lock of 1.5 s and a key of ten minutes. */
async function writeKeys(cluster: SimCluster, via: SimNode): Promise<void> {
  for (const key of KEYS) {
    assert.equal(await ask(cluster, via, ["SET", `{${key}}lock`, "me", "PX", "1500"]), "OK");
    const words = ["KV.PUT", `{${key}}long`, "json", "any", "0", "+600000", "[1]"];
    assert(Array.isArray(await ask(cluster, via, words)));
  }
}

async function checkKeys(cluster: SimCluster, via: SimNode): Promise<void> {
  for (const key of KEYS) {
    const leftMs = Number(await ask(cluster, via, ["PTTL", `{${key}}long`]));
    assert(leftMs > 590_000 && leftMs <= 601_000, `a key of ten minutes has ${leftMs} ms left`);
  }
  await pass(cluster, 3_000);
  for (const key of KEYS) {
    assert.equal(
      await ask(cluster, via, ["GET", `{${key}}lock`]),
      null,
      "a lock of 1.5 s is there after 3 s",
    );
    assert.equal(await ask(cluster, via, ["GET", `{${key}}long`]), "[1]");
  }
}

for (const nodes of [1, 3]) {
  test(`after all clocks of ${nodes} were ahead, keys live as long as they are told to at once`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    for (const aheadMs of [5_000, HOUR_MS, YEAR_MS]) {
      const cluster = await startedCluster({ nodes, partitions: PARTITIONS, skewMs: 0 });
      const [via] = cluster.nodes;
      setClocks(cluster.nodes, aheadMs);
      await pass(cluster, 3_000);
      await writeKeys(cluster, via);
      setClocks(cluster.nodes, 0);
      // Nodes believe of each other that a clock went back once they have heard it for two seconds.
      if (nodes > 1) await pass(cluster, 3_000);
      await writeKeys(cluster, via);
      await checkKeys(cluster, via);
    }
  });
}

test("so they do when all nodes were restarted in between", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS, skewMs: 0 });
  setClocks(cluster.nodes, HOUR_MS);
  await pass(cluster, 3_000);
  await writeKeys(cluster, cluster.nodes[0]);
  for (const sim of cluster.nodes) cluster.crash(sim);
  await cluster.startAll();
  await until(cluster, "all are ready", () => cluster.isReady);
  await writeKeys(cluster, cluster.nodes[1]);
  await checkKeys(cluster, cluster.nodes[2]);
});

test("one clock of three that is off, ahead or behind, moves nobody's time, whoever leads", {
  skip: IN_SHORT_RUNS,
}, async () => {
  for (const offMs of [HOUR_MS, -HOUR_MS]) {
    const cluster = await startedCluster({ partitions: PARTITIONS, skewMs: 0 });
    await pass(cluster, 1_000);
    for (const wrong of cluster.nodes) {
      setClocks([wrong], offMs);
      await pass(cluster, 3_000);
      for (const via of cluster.nodes) {
        await writeKeys(cluster, via);
        await checkKeys(cluster, via);
      }
      setClocks([wrong], 0);
      await pass(cluster, 3_000);
    }
  }
});

test("a node that is started with a wrong clock writes nothing by it", async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const cluster = await startedCluster({ seed, partitions: PARTITIONS, skewMs: 0 });
    const [wrong] = cluster.nodes;
    await writeKeys(cluster, wrong);
    for (const sim of cluster.nodes) cluster.crash(sim);
    const started = cluster.startAll();
    setClocks([wrong], HOUR_MS);
    await started;
    setClocks([wrong], HOUR_MS);
    await until(cluster, "it knows its cluster", () => (wrong.node?.status().epoch ?? 0) > 0);
    for (const key of KEYS) {
      assert.equal(await ask(cluster, wrong, ["SET", `{${key}}first`, "1", "PX", "600000"]), "OK");
    }
    await pass(cluster, 1_000);
    for (const key of KEYS) {
      assert.equal(await ask(cluster, cluster.nodes[1], ["GET", `{${key}}long`]), "[1]", `seed ${seed}`);
      assert.equal(await ask(cluster, cluster.nodes[1], ["GET", `{${key}}first`]), "1", `seed ${seed}`);
    }
  }
});

test("what has gone while a clock was ahead does not come back with the right time", async () => {
  const cluster = await startedCluster({ nodes: 1, partitions: PARTITIONS, skewMs: 0 });
  const [via] = cluster.nodes;
  for (const key of KEYS) await ask(cluster, via, ["SET", key, "value", "PX", "600000"]);
  setClocks(cluster.nodes, HOUR_MS);
  // A write finds it gone before anything has removed it.
  const answers = await Promise.all(KEYS.map((key) => ask(cluster, via, ["SET", key, "other", "XX"])));
  assert.deepEqual(answers, [null, null, null]);
  setClocks(cluster.nodes, 0);
  await pass(cluster, 1_000);
  for (const key of KEYS) assert.equal(await ask(cluster, via, ["GET", key]), null);
});

for (const offMs of [HOUR_MS, -HOUR_MS]) {
  test(`a short lock that a script takes lasts its time, on any node, while one clock is ${offMs} ms off`, async () => {
    await loadLua();
    const cluster = await startedCluster({ partitions: PARTITIONS, skewMs: 0 });
    setClocks([cluster.nodes[2]], offMs);
    await pass(cluster, 4_000);
    const take = ["EVAL", "return redis.call('SET', KEYS[1], 'me', 'NX', 'PX', 400)", "1"];
    for (const via of cluster.nodes) {
      for (const lock of KEYS.map((key) => `{${key}}${via.id}`)) {
        const other = () => ask(cluster, cluster.nodes[0], ["SET", lock, "you", "NX"]);
        assert.deepEqual(await replies(cluster, via, [[...take, lock]]), ["OK"]);
        await pass(cluster, 200);
        assert.equal(await other(), null, `${lock} has two holders`);
        await pass(cluster, 300);
        assert.equal(await other(), "OK", `${lock} is still held`);
      }
    }
  });
}

test("a node that starts with a clock that is behind, while another is away, sets no lock by it", async () => {
  await loadLua();
  const cluster = await startedCluster({ partitions: PARTITIONS, skewMs: 0 });
  const [right, wrong, away] = cluster.nodes;
  await pass(cluster, 1_000);
  cluster.crash(away);
  await pass(cluster, 5_000);
  cluster.crash(wrong);
  await pass(cluster, 1_000);
  const started = cluster.start(wrong);
  setClocks([wrong], -HOUR_MS);
  await started;
  const leaders = () => new Set(right.node?.status().partitions.flatMap(({ leader }) => leader ?? []));
  await until(cluster, "both lead", () => wrong.node?.status().ready === true && leaders().size === 2);
  const take = ["EVAL", "return redis.call('SET', KEYS[1], 'me', 'NX', 'PX', 30000)", "1"];
  for (const lock of KEYS) {
    assert.deepEqual(await replies(cluster, wrong, [[...take, lock]]), ["OK"]);
    const leftMs = Number(await ask(cluster, right, ["PTTL", lock]));
    assert(leftMs > 29_000 && leftMs <= 30_000, `a lock of 30 s has ${leftMs} ms left`);
  }
});
