import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId, nodeId } from "../../../../src/core/ids.js";
import { topologyOf } from "../../../../src/server/resp/topology.js";
import { SLOT_COUNT } from "../../../../src/sharding/slots.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

/** The slots of each master, as the node with this index tells them. */
function mastersToldBy(database: MemoryDatabase, asked: number, drained?: number): Record<string, string> {
  const status = database.status();
  const members = status.members.map((member, i) => ({
    ...member,
    self: i === asked,
    draining: i === drained,
  }));
  const source = {
    database: { status: () => ({ ...status, nodeId: nodeId(`n${asked + 1}`), members }) },
    clusterMasters: "leaders",
  } as const;
  const { shards } = topologyOf(source, keyspaceId(0), "127.0.0.1:1");
  const masters = shards.filter(({ slots }) => slots.length > 0);
  return Object.fromEntries(masters.map(({ master, slots }) => [master.id, slots.join(" ")]));
}

test("a node that leads nothing is a master too, and all nodes say the same", () => {
  const database = new MemoryDatabase({ clock: new HandClock(), partitions: 1 });
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  const told = { n1: "0,4095", n2: `8192,${SLOT_COUNT - 1}`, n3: "4096,8191" };
  for (const asked of [0, 1, 2]) assert.deepEqual(mastersToldBy(database, asked), told);
  database.gone.add(1);
  assert.deepEqual(mastersToldBy(database, 0), { n1: "0,8191", n3: `8192,${SLOT_COUNT - 1}` });
});

test("a node that is drained is given no slots, also by itself", () => {
  const database = new MemoryDatabase({ clock: new HandClock(), partitions: 1 });
  database.respAddresses = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];
  const told = { n1: "0,8191", n3: `8192,${SLOT_COUNT - 1}` };
  for (const asked of [0, 1, 2]) assert.deepEqual(mastersToldBy(database, asked, 1), told);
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
