/** In an eventual keyspace a read behind a write of its connection is answered once what it shows is durable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimNode } from "../../../../../sim/cluster/cluster.js";
import { ask, pass, until } from "../../scenario.js";
import { type EventualCluster, eventualCluster } from "../eventual-cluster.js";

const NEVER_MS = 1e12;

/** Every replica has `k` as "old". */
async function startWithOldValue(): Promise<EventualCluster> {
  const started = await eventualCluster(3);
  const { cluster, keyspace } = started;
  assert.equal(
    await ask(cluster, cluster.nodes[0], ["SET", "k", "old"], { keyspace, writeLevel: "all" }),
    "OK",
  );
  await pass(cluster, 2_000);
  return started;
}

/** Pipelines `SET k new` and `GET k` while a flush of the log takes up to `flushMs`. The list gets the `GET`'s answer. */
function setAndGet({ cluster, keyspace }: EventualCluster, sim: SimNode, flushMs: number): unknown[] {
  sim.durable.slowUntilMs = Number.POSITIVE_INFINITY;
  sim.durable.slowMs = flushMs;
  const context = newContext({ keyspace });
  const shown: unknown[] = [];
  cluster.submissions.submit(sim, ["SET", "k", "new"], context, () => undefined);
  cluster.submissions.submit(sim, ["GET", "k"], context, (answer) => shown.push(answer));
  return shown;
}

async function crashAndRestart({ cluster }: EventualCluster, sim: SimNode): Promise<void> {
  cluster.crash(sim);
  sim.durable.slowUntilMs = 0;
  await cluster.start(sim);
  await until(cluster, "the cluster is ready", () => cluster.isReady);
}

async function expectEverywhere({ cluster, keyspace }: EventualCluster, value: string): Promise<void> {
  for (const sim of cluster.nodes)
    assert.equal(await ask(cluster, sim, ["GET", "k"], { keyspace }), value, sim.id);
}

test("while the log's flush is held nobody is shown the write, and a crash then loses nothing that was seen", async () => {
  const started = await startWithOldValue();
  const [sim] = started.cluster.nodes;
  const shown = setAndGet(started, sim, NEVER_MS);
  await pass(started.cluster, 1_000);
  assert.deepEqual(shown, []);
  await expectEverywhere(started, "old");
  await crashAndRestart(started, sim);
  await pass(started.cluster, 2_000);
  await expectEverywhere(started, "old");
});

test("what the read has shown outlives a crash at the moment of its answer", async () => {
  const started = await startWithOldValue();
  const { cluster, keyspace } = started;
  const [sim] = cluster.nodes;
  const shown = setAndGet(started, sim, 500);
  await until(cluster, "the read is answered", () => shown.length > 0);
  assert.deepEqual(shown, ["new"]);
  await crashAndRestart(started, sim);
  assert.equal(await ask(cluster, sim, ["GET", "k"], { keyspace }), "new");
});
