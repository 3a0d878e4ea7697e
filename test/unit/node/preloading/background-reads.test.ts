/** What replicas do by themselves waits for a cold disk beside the event loop, and keeps no client waiting long (docs/adr/0053). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLevels, newContext } from "../../../../sim/cluster/client.js";
import { SimStore } from "../../../../sim/disk/durable.js";
import { listOf } from "../../../../src/core/lists.js";
import { StepReads } from "../../../../src/node/preloading/step-reads.js";
import type { BackgroundOwner } from "../../../../src/ports/preloader.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { NotingPreloader } from "../../../support/noting-preloader.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { ask, pass, until } from "../scenario.js";

/** The first node's disk loads one key after another. Each keyspace has one partition. */
async function slowCluster(nodes: number, keyMs = 1) {
  let busyUntilMs = 0;
  const disk: NotingPreloader = new NotingPreloader((count, end) => {
    busyUntilMs = Math.max(busyUntilMs, cluster.world.nowMs) + count * keyMs;
    cluster.world.scheduleAt(busyUntilMs, end);
  });
  const preloaderOf = (id: string) => (id === "n1" ? disk : undefined);
  const options = { nodes, replicas: nodes, partitions: 1, storage: "model", preloaderOf } as const;
  const { cluster, keyspace } = await eventualCluster(nodes, options, 1);
  await pass(cluster, 3_000);
  const [first] = cluster.nodes;
  const stores = [...(first.diskEngine?.groups.values() ?? [])].filter((store) => store instanceof SimStore);
  assert(stores.length > 0);
  for (const store of stores) {
    const get = store.get.bind(store);
    store.get = (table, key) => {
      if (table === "data") disk.noteRead(key);
      return get(table, key);
    };
  }
  /** The store is cold afterwards. */
  const fill = async (count: number, rest: readonly string[], levels: ClientLevels = {}) => {
    let open = count;
    for (const key of listOf(count, (i) => `key${i}`))
      cluster.submissions.submit(first, ["SET", key, ...rest], newContext(levels), () => (open -= 1));
    await until(cluster, "all are written", () => open === 0);
    disk.isCold = true;
  };
  const hasKeys = (prefix = "key") => stores.some((store) => [...store.range("data", { prefix })].length > 0);
  const loadedFor = (owner: BackgroundOwner) =>
    disk.loads.flatMap((load) => (load.owner === owner ? load.keys : [])).length;
  return { cluster, keyspace, first, disk, fill, hasKeys, loadedFor };
}

for (const [keyMs, allMsMax] of [
  [1, 6_000],
  [0.01, 700],
]) {
  test(`keys that expire together go as fast as a disk of ${keyMs} ms allows, and a write waits for few of them`, async () => {
    const { cluster, first, fill, hasKeys } = await slowCluster(1, keyMs);
    await fill(3_000, ["v", "PX", "2000"]);
    await pass(cluster, 1_900);
    const endMs = cluster.world.nowMs + allMsMax;
    while (hasKeys()) {
      const askedMs = cluster.world.nowMs;
      assert(askedMs < endMs, "they are gone in time");
      assert.equal(await ask(cluster, first, ["SET", "other", "v"]), "OK");
      assert(cluster.world.nowMs - askedMs < 300);
      await pass(cluster, 20);
    }
  });
}

test("in a warm store, the small batches at the start wait for no tick", async () => {
  const { cluster, first, disk, fill, hasKeys } = await slowCluster(1);
  await fill(1_500, ["v", "PXAT", String(Math.ceil(first.process?.clock.wallMs() ?? 0) + 2_000)]);
  disk.isCold = false;
  await until(cluster, "the first are gone", () => !hasKeys("key0"));
  await pass(cluster, 100);
  assert(!hasKeys());
});

test("an eventual replica loads what has expired, and then its tombstones", async () => {
  const { cluster, keyspace, disk, fill, hasKeys, loadedFor } = await slowCluster(1);
  await fill(600, ["v", "PX", "2000"], { keyspace });
  await pass(cluster, 20_000);
  assert.deepEqual([hasKeys(), disk.missed, loadedFor("expiry")], [false, [], 600]);
  assert(loadedFor("tombstones") >= 600);
});

for (const [count, valueBytes] of [
  [1_000, 200],
  [100, 70_000],
]) {
  test(`it loads the values of ${valueBytes} bytes that another has missed, and rests meanwhile`, {
    skip: IN_SHORT_RUNS,
  }, async (t) => {
    const { cluster, keyspace, disk, fill, loadedFor } = await slowCluster(3, 3);
    const away = cluster.nodes[2];
    cluster.crash(away);
    await fill(count, ["v".repeat(valueBytes)], { keyspace, writeLevel: "quorum" });
    const steps = t.mock.method(StepReads.prototype, "admit").mock;
    cluster.startSoon(away);
    await pass(cluster, 10_000);
    assert.deepEqual([await ask(cluster, away, ["DBSIZE"], { keyspace }), disk.missed], [count, []]);
    const loaded = loadedFor("hints");
    assert(
      loaded > count / 2 && loaded < 1.3 * count && steps.callCount() < 400,
      `${loaded} keys, ${steps.callCount()} steps`,
    );
  });
}
