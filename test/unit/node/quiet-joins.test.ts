/** What clients notice of a node that joins: no refusal, no pause, and no copy that is sent all at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { SnapshotPace } from "../../../src/node/replication/snapshot-pace.js";
import { ask, pass, startedCluster, until } from "./scenario.js";

/** The simulated network takes up to 30 ms each way; a report that is waited for, 500. */
const ANSWER_MS_MAX = 200;

/** Each node is asked for all of the commands every 2 ms, until the newcomer has its share. Returns what was amiss. */
async function askDuringJoin(
  cluster: SimCluster,
  newcomer: SimNode,
  commands: readonly (readonly string[])[],
): Promise<string[]> {
  const members = cluster.nodes.filter(({ node }) => node !== undefined);
  const amiss = new Set<string>();
  let open = 0;
  const submit = (sim: SimNode, words: readonly string[]) => {
    const askedMs = cluster.world.nowMs;
    open += 1;
    cluster.submissions.submit(sim, words, newContext({}), (answer) => {
      const tookMs = Math.round(cluster.world.nowMs - askedMs);
      open -= 1;
      if (answer instanceof Error) amiss.add(`${words[0]} on ${sim.id}: ${answer.message}`);
      else if (tookMs > ANSWER_MS_MAX) amiss.add(`${words[0]} on ${sim.id} took ${tookMs} ms`);
    });
  };
  cluster.startSoon(newcomer);
  while (!(newcomer.node !== undefined && cluster.isReady && cluster.isInPlace)) {
    for (const sim of members) for (const words of commands) submit(sim, words);
    await pass(cluster, 2);
  }
  await until(cluster, "all are answered", () => open === 0);
  return [...amiss];
}

test("the writes of a node that was alone, and its commands on collections, go on while a second one joins", async () => {
  const cluster = await startedCluster({ nodes: 2, newcomers: 1, partitions: 1, storage: "model" });
  const commands = [
    ["SET", "k", "v"],
    ["HSET", "h", "f", "v"],
  ];
  assert.deepEqual(await askDuringJoin(cluster, cluster.nodes[1], commands), []);
});

test("a new replica is filled at a pace, too, when the log has everything since the first write", async (t) => {
  const turns = t.mock.method(SnapshotPace.prototype, "awaitTurn").mock;
  const cluster = await startedCluster({
    ...{ nodes: 2, newcomers: 1, partitions: 1 },
    ...{ storage: "files", logBytesKept: 1 << 24 },
  });
  const [first, second] = cluster.nodes;
  for (let i = 0; i < 20; i += 1) {
    const pairs = Array.from({ length: 100 }, (_, k) => [`key:${i}:${k}`, "v".repeat(64)]);
    assert.equal(await ask(cluster, first, ["MSET", ...pairs.flat()]), "OK");
  }
  cluster.startSoon(second);
  await until(
    cluster,
    "it has a copy",
    () => second.node !== undefined && cluster.isReady && cluster.isInPlace,
  );
  const sizes = turns.calls.map(({ arguments: [sizeBytes] }) => sizeBytes);
  assert.ok(sizes.reduce((sum, each) => sum + each, 0) > 2_000 * 64, "all of it came in paced chunks");
  assert.ok(Math.max(...sizes) < 64 * 1024, `which are small: ${sizes.join(", ")}`);
});
