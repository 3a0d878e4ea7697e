/** Replicas of an eventual partition go from some nodes to others, and nothing is lost or comes back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../../sim/world/world.js";
import { keyspaceOf } from "../../../../src/core/ids.js";
import { countedIn } from "../../../../src/node/cluster/map/moved-partitions.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { EventualPartition, type PartitionNode } from "./eventual-partition.js";
import { runLives } from "./partition-life.js";
import { GROUP, leaving } from "./partition-map.js";

async function put(node: PartitionNode, ...words: readonly string[]): Promise<void> {
  let isWritten = false;
  node.write(words, () => {
    isWritten = true;
  });
  await node.partition.until(() => isWritten, 1_000, "answered");
}

const FOUR = { nodes: 4, replicas: 3 };

/** The nodes whose replicas count, and those that have not gone yet. */
function stateOf({ map }: EventualPartition): string {
  const [keyspace] = map.keyspaces;
  const { leaving: going = [], left = [] } = keyspace.moved?.[0] ?? {};
  return `${countedIn(keyspace, 0).join(" ")} | ${[...going, ...left].join(" ")}`;
}

async function isMoved(partition: EventualPartition, nodes: string): Promise<void> {
  await partition.until(() => stateOf(partition) === `${nodes} | `, 20_000, `moved to ${nodes}`);
}

test("a partition goes to another node with all that it has, and the old replica is deleted", async () => {
  const partition = await new EventualPartition(new World(1), FOUR).start();
  const [a, b, c, d] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 300; i += 1) await put(partition.holders[i % 3], "SET", `k${i}`, `v${i}`);
  for (let i = 0; i < 9; i += 1) await put(partition.holders[i % 3], "INCR", "count");
  partition.place(a, b, d);
  await isMoved(partition, "n1 n2 n4");
  await partition.until(() => partition.isEqual, 5_000, "equal");
  assert.deepEqual(partition.holders, [a, b, d]);
  assert.deepEqual(d.content, a.content);
  assert.equal(d.content.size, 301);
  assert.equal(d.read("GET", "count"), "9");
  assert.equal(c.durable.log.size + c.durable.stores.disk.size, 0);
});

test("a replica that is to go keeps what only it has until the others have it", async () => {
  const partition = await new EventualPartition(new World(2), FOUR).start();
  const [a, b, c, d] = partition.nodes;
  await partition.pass(100);
  for (const other of [a, b, d]) partition.cut(c, other);
  await put(c, "SET", "k", "alone");
  partition.place(a, b, d);
  await partition.pass(10_000);
  assert.equal(stateOf(partition), "n1 n2 n4 n3 | n3");
  assert.equal(c.read("GET", "k"), "alone");
  partition.heal();
  await isMoved(partition, "n1 n2 n4");
  for (const node of [a, b, d]) assert.equal(node.read("GET", "k"), "alone");
});

test("a replica that is to go does not go while one that is to stay is away", async () => {
  const partition = await new EventualPartition(new World(3), FOUR).start();
  const [a, b, , d] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  partition.crash(b);
  partition.place(a, b, d);
  await partition.pass(10_000);
  assert.equal(partition.holders.length, 3);
  await partition.restart(b);
  await isMoved(partition, "n1 n2 n4");
});

test("all replicas go to other nodes at once, while commands are taken", async () => {
  const partition = await new EventualPartition(new World(4), { nodes: 6, replicas: 3 }).start();
  const [, , , d, e, f] = partition.nodes;
  await partition.pass(100);
  partition.place(d, e, f);
  let written = 0;
  while (stateOf(partition) !== "n4 n5 n6 | ") {
    const node = partition.holders.find(({ replica }) => replica.isComplete);
    assert.ok(node !== undefined && written < 500, stateOf(partition));
    await put(node, "SET", `k${written++}`, "v");
    await partition.pass(50);
  }
  await partition.until(() => partition.isEqual, 5_000, "equal");
  assert.equal(d.content.size, written);
});

test("what is deleted while a new replica is filled stays deleted on it", async () => {
  const partition = await new EventualPartition(new World(5), FOUR).start();
  const [a, b, , d] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 50; i += 1) await put(a, "SET", `k${i}`, "v");
  partition.place(a, b, d);
  for (let i = 0; i < 50; i += 1) {
    await put(b, "DEL", `k${i}`);
    await partition.pass(20);
  }
  await isMoved(partition, "n1 n2 n4");
  await partition.until(() => partition.nodes[3].replica.state.tombstones === 0, 20_000, "dropped");
  await partition.until(() => partition.isEqual, 5_000, "equal");
  assert.equal(d.content.size, 0);
});

test("a node that gets the partition anew is another replica, whose writes are new to all", async () => {
  const partition = await new EventualPartition(new World(6), FOUR).start();
  const [a, b, c, d] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 5; i += 1) await put(c, "SET", "k", `first ${i}`);
  const { self } = c;
  partition.place(a, b, d);
  await isMoved(partition, "n1 n2 n4");
  await partition.until(() => c.links.known(GROUP) === undefined, 5_000, "no links");
  assert.ok(c.links.former(keyspaceOf(GROUP)).compared > 0, "what was counted stays");
  partition.place(a, b, c);
  await isMoved(partition, "n1 n2 n3");
  assert.notEqual(c.self, self);
  await put(c, "SET", "k", "anew");
  await partition.until(() => partition.isEqual, 5_000, "equal");
  for (const node of [a, b, c]) assert.equal(node.read("GET", "k"), "anew");
});

test("a node that is gone for good holds nobody up once the map says so", async () => {
  const partition = await new EventualPartition(new World(7), { nodes: 5, replicas: 3 }).start();
  const [a, b, c, d, e] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  await partition.pass(100);
  partition.crash(c);
  await put(a, "DEL", "k");
  partition.place(a, d, e);
  await partition.pass(5_000);
  assert.ok(a.replica.state.tombstones === 1, "the dead one may still have the value");
  partition.remove(c);
  await isMoved(partition, "n1 n4 n5");
  await partition.until(() => partition.isEqual && a.replica.state.tombstones === 0, 20_000, "dropped");
  assert.equal(b.isHolding, false);
});

test("others leave while one that is to leave is away, and that one once it is back, with what only it has", async () => {
  const partition = await new EventualPartition(new World(11), { nodes: 6, replicas: 3 }).start();
  const [a, b, c, d, e, f] = partition.nodes;
  await partition.pass(100);
  for (const other of [a, b]) partition.cut(c, other);
  await put(c, "SET", "k", "alone");
  partition.crash(c);
  partition.heal();
  for (const nodes of [
    [a, b, d],
    [a, d, e],
    [a, e, f],
  ]) {
    partition.place(...nodes);
    const counting = [...nodes, c].map(({ id }) => id).join(" ");
    await partition.until(() => stateOf(partition) === `${counting} | n3`, 20_000, "moved");
  }
  assert.equal(f.read("GET", "k"), null);
  await partition.restart(c);
  await isMoved(partition, "n1 n5 n6");
  for (const node of [a, e, f]) assert.equal(node.read("GET", "k"), "alone");
});

test("a replica that has let go, and is to stay after all, answers again, also after a restart", async () => {
  const partition = await new EventualPartition(new World(9), FOUR).start();
  const [a, b, c, d] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  // Nothing that it asks of the map gets there.
  partition.propose = (node, step) => {
    if (node !== c) EventualPartition.prototype.propose.call(partition, node, step);
  };
  partition.place(a, b, d);
  await partition.until(() => c.replica.state.letGoIn !== undefined, 10_000, "it has let go");
  assert.equal(c.replica.isComplete, false);
  partition.crash(c);
  await partition.restart(c);
  await put(a, "SET", "later", "v");
  await partition.pass(3_000);
  assert.equal(c.replica.isComplete, false, "the map may do without it at any time");
  assert.equal(c.read("GET", "later"), null, "nor does it take anything that it would have to hand on");
  partition.place(a, b, c, d);
  await partition.until(() => c.replica.isComplete, 10_000, "it answers");
  assert.equal(c.read("GET", "k"), "v");
});

test("a replica that has let go answers again when it is all that is left", async () => {
  const partition = await new EventualPartition(new World(9), { nodes: 2, replicas: 1 }).start();
  const [a, b] = partition.nodes;
  await put(a, "SET", "k", "v");
  partition.propose = (node, step) => {
    if (node !== a) EventualPartition.prototype.propose.call(partition, node, step);
  };
  partition.place(b);
  await partition.until(() => a.replica.state.letGoIn !== undefined, 10_000, "it has let go");
  partition.remove(b);
  partition.place(a);
  await partition.until(() => a.replica.isComplete, 10_000, "it answers");
  assert.equal(a.read("GET", "k"), "v");
});

test("a replica that has left stays silent until it is deleted, also when its node was started again", async () => {
  const partition = await new EventualPartition(new World(9), { nodes: 2, replicas: 1 }).start();
  const [a, b] = partition.nodes;
  partition.place(b);
  await partition.until(() => a.replica.state.letGoIn !== undefined, 10_000, "it has let go");
  const recorded = a.map;
  partition.crash(a);
  partition.propose(a, leaving(a.id));
  await partition.pass(1_000);
  // Its own map is from before that, and the next one comes before anything else.
  a.map = recorded;
  await a.start();
  await a.learn(partition.map);
  a.links.sweep();
  await partition.pass(20);
  assert.notEqual(a.replica.state.letGoIn, undefined);
});

test("a replica does not let go in a map that its node could forget", async () => {
  const partition = await new EventualPartition(new World(9), { nodes: 2, replicas: 1 }).start();
  const [a, b] = partition.nodes;
  let onRecorded: (() => void) | undefined;
  a.whenMapIsRecorded = (run) => {
    onRecorded = run;
  };
  partition.place(b);
  await partition.pass(3_000);
  assert(onRecorded !== undefined);
  assert.equal(a.replica.state.letGoIn, undefined);
  onRecorded();
  await isMoved(partition, "n2");
});

test("a partition gets more replicas, and fewer, by the same steps", async () => {
  const partition = await new EventualPartition(new World(10), { nodes: 5, replicas: 1 }).start();
  const [a, b, c, d, e] = partition.nodes;
  await put(a, "SET", "k", "v");
  partition.place(a, b, c);
  await isMoved(partition, "n1 n2 n3");
  await put(c, "SET", "other", "v");
  partition.place(a, b, c, d, e);
  await isMoved(partition, "n1 n2 n3 n4 n5");
  await put(e, "DEL", "other");
  await put(d, "INCR", "count");
  partition.place(e);
  await isMoved(partition, "n5");
  assert.deepEqual(
    [...e.content],
    [
      ["count", "1"],
      ["k", "v"],
    ],
  );
});

test("a counter expires for good though the replica that added to it last is gone", async () => {
  const partition = await new EventualPartition(new World(8)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  partition.cut(a, c);
  partition.cut(b, c);
  await put(c, "INCR", "n");
  await put(a, "SET", "n", "5", "PX", "400");
  partition.heal();
  await partition.until(() => a.read("GET", "n") === "6", 300, "counted");
  partition.remove(c);
  await partition.pass(5_000);
  assert.equal(a.read("GET", "n"), null);
  await partition.until(
    () => a.replica.state.tombstones + b.replica.state.tombstones === 0,
    20_000,
    "dropped",
  );
  assert.ok(partition.isEqual);
});

test("in no random life is something lost, or does something deleted come back, while the partition moves", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  t.diagnostic(await runLives({ mayMove: true }, 30, "unit/node/eventual/moves"));
});
