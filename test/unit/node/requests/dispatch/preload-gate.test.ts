/** What needs the disk waits for it by itself (docs/adr/0053). Keys that begin with `cold` load when the test says so. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { listOf } from "../../../../../src/core/lists.js";
import { LiveKeys } from "../../../../../src/node/partition/live-keys.js";
import { PartitionMachine } from "../../../../../src/node/partition/partition-machine.js";
import { StoreView } from "../../../../../src/node/partition/store-view.js";
import { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import {
  type GroupKey,
  NOTHING_TO_PRELOAD,
  type Preload,
  type Preloader,
} from "../../../../../src/ports/preloader.js";
import { eventualCluster } from "../../eventual/eventual-cluster.js";
import { ask, keysApart, outcomeOf, pass, pipeline, until } from "../../scenario.js";

class HandPreloader implements Preloader {
  isCold = false;
  hasGroups = true;
  readonly asked = new Set<string>();
  readonly #ends: (() => void)[] = [];

  holds(): boolean {
    return this.hasGroups;
  }

  lacks({ key, table }: GroupKey): boolean {
    return key.startsWith("cold") || table === "meta";
  }

  preload(keys: readonly GroupKey[], _owner: unknown, onDone: () => void): Preload {
    const lacking = keys.filter((key) => this.lacks(key));
    if (lacking.length === 0) return NOTHING_TO_PRELOAD;
    for (const { key } of lacking) this.asked.add(key);
    const preload = { isDone: false };
    this.#ends.unshift(() => {
      preload.isDone = true;
      onDone();
    });
    return preload;
  }

  /** The last first. */
  loadAll(): void {
    this.isCold = false;
    for (const end of this.#ends.splice(0)) end();
  }
}

/** The first node's store is cold. */
async function coldCluster() {
  const disk = new HandPreloader();
  const preloaderOf = (id: string) => (id === "n1" ? disk : undefined);
  const { cluster, keyspace } = await eventualCluster(3, { partitions: 3, storage: "model", preloaderOf });
  await pass(cluster, 3_000);
  disk.isCold = true;
  return { cluster, keyspace, disk };
}

const [A, B] = keysApart(3, 2, "cold");

test("a connection's commands wait in their order, for however long, while others are answered", async () => {
  const { cluster, disk } = await coldCluster();
  const replies = pipeline(cluster, 0, [
    ["INCR", A],
    ["INCR", `{${A}}`],
    ["INCRBY", A, "10"],
    ["INCRBY", B, "5"],
  ]);
  assert.equal(await ask(cluster, cluster.nodes[0], ["INCR", `{${A}}`]), 1);
  await pass(cluster, 8_000);
  assert.deepEqual([replies, [...disk.asked]], [[], [A, B]]);
  disk.loadAll();
  await until(cluster, "all are answered", () => replies.length === 4);
  assert.deepEqual(
    replies.filter((reply) => reply !== 5),
    [1, 2, 11],
  );
});

test("they keep it when the store turns warm in between, and count towards what their connection may have", async () => {
  const { cluster, disk } = await coldCluster();
  const context = newContext();
  const lengths: unknown[] = [];
  for (let i = 0; i < 128; i += 1) {
    cluster.submissions.submit(
      cluster.nodes[0],
      ["APPEND", A, "v"],
      context,
      (reply) => (lengths[i] = reply),
    );
    disk.isCold = false;
  }
  assert.equal(cluster.nodes[0].node?.pendingRequests, 128);
  assert.equal(context.order?.keptBytes, 4 * 1024 * 1024);
  disk.loadAll();
  await pass(cluster, 1_000);
  assert.deepEqual([lengths, context.order.keptBytes], [listOf(128, (i) => i + 1), 0]);
});

test("all keys that a command names or may mean are preloaded, before any is looked up", async (t) => {
  const { cluster, disk } = await coldCluster();
  const lookups = t.mock.method(StoreView.prototype, "peek").mock;
  pipeline(cluster, 0, [
    ["HGETALL", "cold1"],
    ["MSET", "cold2", "cold value", "cold3", "v"],
    ["QUERY", "cold4.field"],
  ]);
  assert.deepEqual([...disk.asked], ["cold1", "cold2", "cold3", "cold4.field", "cold4"]);
  assert.equal(lookups.callCount(), 0);
});

test("a node that stops answers what waits", async () => {
  const { cluster } = await coldCluster();
  const replies = pipeline(cluster, 0, [["GET", A]]);
  await outcomeOf(cluster, "it stops", cluster.nodes[0].node?.stop());
  assert.equal(replies.length, 1);
});

for (const kind of ["strong", "eventual"] as const) {
  for (const writes of [
    [
      ["SET", A, "v"],
      ["SET", `cold{${A}}`, "v"],
    ],
    [["MSET", A, "v", B, "v"]],
  ]) {
    test(`a replica of a ${kind} keyspace takes another node's ${writes[0][0]} once its keys are loaded, and rests until then`, async (t) => {
      const { cluster, disk, keyspace } = await coldCluster();
      const levels = kind === "eventual" ? { keyspace } : {};
      const stores = cluster.nodes.flatMap(({ diskEngine }) => [...(diskEngine?.groups.values() ?? [])]);
      const copies = () => stores.filter((store) => store.captureTables().data.has(A)).length;
      const applies = t.mock.method(GroupReplica.prototype, "applyUntil").mock;
      for (const words of writes) {
        cluster.submissions.submit(cluster.nodes[1], words, newContext(levels), (reply) =>
          assert.equal(reply, "OK"),
        );
        await pass(cluster, 300);
      }
      assert.equal(disk.asked.size, 2, "the second is loaded beside the first");
      assert(copies() < 3 && applies.callCount() < 50);
      disk.loadAll();
      await until(cluster, "all replicas have it", () => copies() === 3, 100);
    });
  }
}

for (const [who, asked] of [
  ["a command", 0],
  ["another node's entry", 1],
] as const) {
  test(`${who} waits for the pages of its collection`, async (t) => {
    const { cluster, disk } = await coldCluster();
    await ask(cluster, cluster.nodes[0], ["SADD", "set", ...listOf(1_000, String)], { writeLevel: "all" });
    await pass(cluster, 300);
    const applies = t.mock.method(PartitionMachine.prototype, "apply").mock;
    const replies = pipeline(cluster, asked, [["SREM", "set", "7"]]);
    await pass(cluster, 300);
    assert.deepEqual([disk.asked.size, applies.callCount()], [1, 2 * asked]);
    disk.loadAll();
    await pass(cluster, 100);
    assert.deepEqual([replies, applies.callCount()], [[1], 3]);
  });
}

test("a replica of another engine waits for nothing", async () => {
  const { cluster, disk } = await coldCluster();
  disk.hasGroups = false;
  await ask(cluster, cluster.nodes[1], ["SET", A, "v"]);
  await pass(cluster, 300);
  assert.equal(disk.asked.size, 0);
});

test("a listing takes smaller steps", async (t) => {
  const { cluster } = await coldCluster();
  const [first, second] = cluster.nodes;
  await ask(cluster, first, ["MSET", ...listOf(900, (i) => [`key${i}`, "v"]).flat()]);
  const parts = t.mock.method(LiveKeys.prototype, "at").mock;
  for (const [sim, count] of [
    [first, 12],
    [second, 3],
  ] as const) {
    parts.resetCalls();
    assert.equal(((await ask(cluster, sim, ["KEYS", "*"])) as unknown[]).length, 900);
    assert.equal(parts.callCount(), count);
  }
});
