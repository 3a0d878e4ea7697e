import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../src/core/ids.js";
import { type Shard, topologyOf } from "../../../../src/server/resp/topology.js";
import { SLOT_COUNT } from "../../../../src/sharding/slots.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

function clusterOf(nodes: number, partitions: number): MemoryDatabase {
  const database = new MemoryDatabase({ clock: new HandClock(), partitions });
  database.respAddresses = Array.from({ length: nodes }, (_, i) => `127.0.0.1:${i + 1}`);
  return database;
}

interface Asking {
  /** The index of a node. */
  readonly drained?: number;
  readonly clusterMasters?: "one" | "leaders";
}

function shardsToldBy(database: MemoryDatabase, asked: number, asking: Asking = {}): readonly Shard[] {
  const { drained, clusterMasters = "leaders" } = asking;
  const status = database.status();
  const members = status.members.map((member, i) => ({
    ...member,
    self: i === asked,
    draining: i === drained,
  }));
  const told = { ...status, nodeId: nodeId(`n${asked + 1}`), members };
  return topologyOf({ database: { status: () => told }, clusterMasters }, keyspaceId(0), "127.0.0.1:1")
    .shards;
}

/** The slots of each master, which all nodes that are there must tell alike. */
function mastersOf(database: MemoryDatabase, asking?: Asking): Record<string, string> {
  const there = [...database.respAddresses.keys()].filter((i) => !database.gone.has(i));
  const [first, ...others] = there.map((asked) => {
    const masters = shardsToldBy(database, asked, asking).filter(({ slots }) => slots.length > 0);
    return Object.fromEntries(masters.map(({ master, slots }) => [master.id, slots.join(" ")]));
  });
  for (const told of others) assert.deepEqual(told, first);
  return first;
}

test("a node that leads nothing is a master too", () => {
  assert.deepEqual(mastersOf(clusterOf(3, 1)), {
    n1: "0,4095",
    n2: `8192,${SLOT_COUNT - 1}`,
    n3: "4096,8191",
  });
});

test("a node that is drained is given no slots, also by itself", () => {
  assert.deepEqual(mastersOf(clusterOf(3, 1), { drained: 1 }), {
    n1: "0,8191",
    n3: `8192,${SLOT_COUNT - 1}`,
  });
});

test("when a node is gone, its slots are shared out, and all others keep their master", () => {
  for (const partitions of [1, 4, 12, 60]) {
    for (const gone of [0, 1, 4]) {
      const database = clusterOf(5, partitions);
      const { [`n${gone + 1}`]: left, ...before } = mastersOf(database);
      database.gone.add(gone);
      const after = Object.entries(mastersOf(database)).map(([id, slots]) => {
        const own = before[id].split(" ");
        const ranges = slots.split(" ");
        assert.deepEqual(
          ranges.filter((range) => own.includes(range)),
          own,
        );
        return ranges.filter((range) => !own.includes(range));
      });
      assert.deepEqual(after.flat().sort(), left.split(" ").sort());
      const counts = after.map((taken) => taken.length);
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, counts.join(" "));
    }
  }
});

test("of a cluster with one master, all nodes name the first that is there and stays", () => {
  const database = clusterOf(3, 12);
  const all = `0,${SLOT_COUNT - 1}`;
  assert.deepEqual(mastersOf(database, { clusterMasters: "one" }), { n1: all });
  assert.deepEqual(mastersOf(database, { clusterMasters: "one", drained: 0 }), { n2: all });
  database.gone.add(0);
  assert.deepEqual(mastersOf(database, { clusterMasters: "one" }), { n2: all });
  const [{ replicas, absent }] = shardsToldBy(database, 2, { clusterMasters: "one" });
  assert.deepEqual([replicas.map(({ id }) => id), absent.map(({ id }) => id)], [["n3"], ["n1"]]);
});

test("a node whose address the cluster does not know is where the client has found it", () => {
  const database = new MemoryDatabase({ clock: new HandClock() });
  database.respAddresses = [""];
  const source = { database, clusterMasters: "leaders" } as const;
  const { shards } = topologyOf(source, keyspaceId(0), "[fd00::1]:6380");
  assert.deepEqual(
    shards.map(({ master }) => master.respAddress),
    ["[fd00::1]:6380"],
  );
});
