/** Replicas of an eventual partition become the same, whatever lies between them, and nothing deleted comes back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readMessage } from "../../../../../sim/checks/eventual-codec.js";
import { World } from "../../../../../sim/world/world.js";
import { asBytes, concatBytes } from "../../../../../src/core/bytes.js";
import { BatchReader } from "../../../../../src/eventual/batch.js";
import { ownRange, rangeOf } from "../../../../../src/node/eventual/links/sync-batches.js";
import { decodeFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { EventualPartition, type PartitionNode } from "../eventual-partition.js";
import { runLives } from "../partition-life.js";

async function put(node: PartitionNode, ...words: readonly string[]): Promise<number> {
  let written: number | undefined;
  node.write(words, (_reply, number) => {
    written = number;
  });
  await node.partition.until(() => written !== undefined, 1_000, "answered");
  return written ?? 0;
}

test("a write is on all replicas a moment later, and is known to be", async () => {
  const partition = await new EventualPartition(new World(1)).start();
  await partition.pass(100);
  const [first, second, third] = partition.nodes;
  const number = await put(first, "SET", "k", "v");
  let copies = 0;
  const beganMs = partition.world.nowMs;
  first.links.awaitCopies(first.replica.group, number, "all", Number.POSITIVE_INFINITY, (count) => {
    copies = count;
  });
  await partition.until(() => copies === 3, 50, "three copies");
  assert.ok(partition.world.nowMs - beganMs < 20);
  assert.equal(second.read("GET", "k"), "v");
  assert.equal(third.read("GET", "k"), "v");
});

test("a busy node sends its writes together, as they were written, and at once to who waits for copies", async () => {
  const partition = await new EventualPartition(new World(1), { limits: { calmWritesMax: 0 } }).start();
  await partition.pass(500);
  const [first, second] = partition.nodes;
  const ranges: number[] = [];
  const send = partition.send.bind(partition);
  partition.send = (from, to, parts) => {
    const frame = decodeFrame(asBytes(concatBytes(parts)));
    if (from === first && to === second.id && frame.type === "sync") {
      const { records } = readMessage(frame.body);
      if (records.length > 0) ranges.push(records.length);
    }
    return send(from, to, parts);
  };
  for (let i = 0; i < 60; i += 1) {
    await put(first, "SET", "k", `v${i}`);
    await partition.pass(5);
  }
  await partition.pass(200);
  assert.equal(second.read("GET", "k"), "v59");
  assert.equal(
    ranges.reduce((sum, records) => sum + records),
    60,
  );
  assert.ok(ranges.length < 15, `${ranges.length} ranges`);

  await put(first, "SET", "k", "in time");
  const number = await put(first, "SET", "k", "soon");
  let copies = 0;
  first.links.awaitCopies(first.replica.group, number, "all", Number.POSITIVE_INFINITY, (count) => {
    copies = count;
  });
  await partition.until(() => copies === 3, 20, "three copies");
});

test("who waits for copies that do not come hears at its time how many there are", async () => {
  const partition = await new EventualPartition(new World(2)).start();
  await partition.pass(100);
  const [first, , third] = partition.nodes;
  assert.equal(first.links.reachable(first.replica.group), 3);
  partition.crash(third);
  assert.equal(first.links.reachable(first.replica.group), 2);
  const number = await put(first, "SET", "k", "v");
  let copies = 0;
  first.links.awaitCopies(first.replica.group, number, "all", partition.world.nowMs + 500, (count) => {
    copies = count;
  });
  await partition.pass(400);
  assert.equal(copies, 0);
  await partition.pass(200);
  assert.equal(copies, 2);
});

test("three nodes that were cut off from one another are equal soon after, without any read", async () => {
  const partition = await new EventualPartition(new World(3)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  for (const [x, y] of [
    [a, b],
    [a, c],
    [b, c],
  ])
    partition.cut(x, y);
  for (let i = 0; i < 300; i += 1) await put(partition.nodes[i % 3], "SET", `k${i % 70}`, `v${i}`);
  for (let i = 0; i < 30; i += 1) await put(partition.nodes[i % 3], "INCR", "count");
  partition.heal();
  await partition.until(() => partition.isEqual, 1_000, "equal");
  for (const node of partition.nodes) assert.equal(node.read("GET", "count"), "30");
});

test("who was away gets what it lacks by hints, each key once, and the hints go", async () => {
  const partition = await new EventualPartition(new World(4)).start();
  const [a, , c] = partition.nodes;
  await partition.pass(100);
  partition.crash(c);
  for (let i = 0; i < 2_000; i += 1) await put(a, "SET", `k${i % 10}`, "v".repeat(100));
  assert.equal(a.replica.state.hints.count, 2_000);
  const before = partition.sentBytes;
  await partition.restart(c);
  await partition.until(() => partition.isEqual, 2_000, "equal");
  assert.ok(partition.sentBytes - before < 30_000, `${partition.sentBytes - before} bytes`);
  await partition.until(() => a.replica.state.hints.count === 0, 1_000, "no hints");
});

test("who was away for longer than the hints reach is mended by trees", async () => {
  const partition = await new EventualPartition(new World(5), { hintsMax: 100 }).start();
  const [a, , c] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 500; i += 1) await put(a, "SET", `k${i}`, "old");
  await partition.pass(100);
  partition.crash(c);
  for (let i = 0; i < 400; i += 1) await put(a, "SET", `k${i}`, "new");
  assert.equal(a.replica.state.hints.count, 100);
  await partition.restart(c);
  await partition.until(() => partition.isEqual, 4_000, "equal");
  assert.equal(c.read("GET", "k1"), "new");
  const repair = [...a.links.all()][0].trees.lastRepair ?? [...c.links.all()][0].trees.lastRepair;
  assert.ok(repair !== undefined && repair.leavesCompared > 0);
});

test("what an origin that has died told only one other reaches the third by trees", async () => {
  const partition = await new EventualPartition(new World(6)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  partition.cut(a, c);
  await put(a, "SET", "k", "v");
  await partition.pass(50);
  assert.equal(b.read("GET", "k"), "v");
  partition.crash(a);
  await partition.until(() => c.read("GET", "k") === "v", 5_000, "there");
});

test("a replica with an empty disk answers once it has compared with the others, and has everything then", async () => {
  const partition = await new EventualPartition(new World(7)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 1_000; i += 1) await put(partition.nodes[i % 3], "SET", `k${i}`, `v${i}`);
  await partition.pass(100);
  await partition.wipe(c);
  assert.equal(c.replica.isComplete, false);
  partition.crash(b);
  await partition.pass(5_000);
  assert.equal(c.replica.isComplete, false, "one other of three is not enough");
  await partition.restart(b);
  await partition.until(() => c.replica.isComplete, 5_000, "complete");
  assert.deepEqual(c.content, a.content);
  assert.equal(c.content.size, 1_000);
  await partition.until(() => partition.isEqual, 5_000, "equal, and of one mind of who is gone");
});

test("so it does over congested connections, where each answer takes seconds", async () => {
  const partition = await new EventualPartition(new World(7), { nodes: 2 }).start();
  const [a, b] = partition.nodes;
  await put(a, "SET", "k", "v");
  await partition.pass(100);
  partition.congestion = { delayMs: 2_000, graceMs: 12_000 };
  await partition.wipe(b);
  await partition.until(() => b.replica.isComplete, 120_000, "complete");
  assert.equal(b.read("GET", "k"), "v");
});

test("a replica that has become complete counts for the others a moment later", async () => {
  const partition = await new EventualPartition(new World(7), { nodes: 5 }).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  for (let i = 0; i < 100; i += 1) await put(partition.nodes[i % 5], "SET", `k${i}`, `v${i}`);
  // Of the others one cannot be compared with: nothing but its being complete is news.
  partition.crash(b);
  await partition.wipe(c);
  await partition.until(() => c.replica.isComplete, 10_000, "complete");
  await partition.until(() => a.links.reachable(a.replica.group) === 4, 200, "reachable");
});

test("when all others are as empty as it is, an empty replica has nothing to wait for", async () => {
  const partition = await new EventualPartition(new World(8)).start();
  await partition.pass(100);
  for (const node of partition.nodes) await partition.wipe(node);
  await partition.until(() => partition.nodes.every((node) => node.replica.isComplete), 10_000, "complete");
  await put(partition.node(1), "SET", "k", "v");
  await partition.until(() => partition.isEqual, 5_000, "equal");
});

test("a replica that is alone has nobody to wait for, either", async () => {
  const partition = await new EventualPartition(new World(8), { nodes: 1 }).start();
  const [lone] = partition.nodes;
  await put(lone, "SET", "k", "v");
  await partition.wipe(lone);
  await partition.until(() => lone.replica.isComplete, 1_000, "complete");
  assert.equal(lone.read("GET", "k"), null);
});

test("a clock that was ten minutes ahead spoils the stamps of no other keys, and not for longer than it was", async () => {
  let aheadMs = 600_000;
  const partition = await new EventualPartition(new World(13), {
    aheadMs: (number) => (number === 3 ? aheadMs : 0),
  }).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  partition.cut(a, c);
  partition.cut(b, c);
  await put(c, "SET", "other", "v");
  aheadMs = 0;
  partition.heal();
  await partition.pass(100);
  await put(a, "DEL", "other");
  let looks = 0;
  const drop = a.replica.dropTombstones.bind(a.replica);
  a.replica.dropTombstones = (...args) => {
    looks += 1;
    return drop(...args);
  };
  await partition.pass(10_000);
  assert(looks > 0 && looks < 10, `a deletion whose time has not come was looked at ${looks} times`);
  // Each time the last write is the first of its replica: stamps that only count up would let the others win.
  for (const [key, early, late] of [
    ["from c", c, a],
    ["from a", a, b],
  ] as const) {
    partition.cut(early, late);
    for (let i = 0; i < 3; i += 1) await put(early, "SET", key, "old");
    await partition.pass(100);
    await put(late, "SET", key, "new");
    partition.heal();
    await partition.until(() => partition.isEqual, 5_000, "equal");
    for (const node of partition.nodes) assert.equal(node.read("GET", key), "new", key);
  }
  assert.ok(a.replica.state.tombstones === 1, "the deletion's time has not come");
  await partition.pass(600_000);
  assert.equal(a.replica.state.tombstones, 0);
  for (const node of partition.nodes) assert.equal(node.read("GET", "other"), null);
});

test("a tombstone goes when every replica has it, and not while one is away", async () => {
  const partition = await new EventualPartition(new World(9)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  await partition.pass(100);
  partition.crash(c);
  await put(b, "DEL", "k");
  await partition.pass(30_000);
  assert.equal(a.replica.state.tombstones, 1);
  assert.equal(b.replica.state.tombstones, 1);
  await partition.restart(c);
  await partition.until(
    () => partition.nodes.every(({ replica }) => replica.state.tombstones === 0),
    10_000,
    "no tombstones",
  );
  for (const node of partition.nodes) assert.equal(node.read("GET", "k"), null);
});

test("the first expiry of a counter does not undo what a replica that is cut off has written, whatever expires meanwhile", async () => {
  const partition = await new EventualPartition(new World(9), { nodes: 2 }).start();
  const [a, b] = partition.nodes;
  await partition.pass(100);
  for (const key of ["deleted", "set"]) await put(a, "INCRBY", key, "5");
  await put(a, "SET", "other", "v", "PX", "3500");
  await partition.pass(3_000);
  partition.cut(a, b);
  await put(b, "DEL", "deleted");
  await put(b, "SET", "set", "100");
  await partition.pass(5_000);
  for (const key of ["deleted", "set"]) await put(a, "EXPIRE", key, "1000");
  partition.heal();
  await partition.until(() => partition.isEqual, 20_000, "equal");
  assert.deepEqual([a.read("GET", "deleted"), a.read("GET", "set")], [null, "100"]);
});

test("an incomplete replica counts for no level", async () => {
  const partition = await new EventualPartition(new World(10)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  partition.crash(b);
  await partition.wipe(c);
  await partition.pass(2_000);
  assert.equal(c.replica.isComplete, false);
  assert.equal(a.links.reachable(a.replica.group), 1);
  const number = await put(a, "SET", "k", "v");
  let copies = 0;
  a.links.awaitCopies(a.replica.group, number, "quorum", partition.world.nowMs + 300, (count) => {
    copies = count;
  });
  await partition.pass(500);
  assert.equal(c.read("GET", "k"), "v", "it has the write, though");
  assert.equal(copies, 1);
});

test("a floor is told: a key that was deleted by a clock ahead is written anew on whoever dropped that", async () => {
  const partition = await new EventualPartition(new World(11), {
    aheadMs: (number) => (number === 1 ? 900 : 0),
  }).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  await put(a, "DEL", "k");
  await partition.until(
    () => partition.nodes.every(({ replica }) => replica.state.tombstones === 0),
    10_000,
    "no tombstones",
  );
  const floor = a.replica.state.floor;
  assert.ok(floor > 0);
  await partition.wipe(c);
  await partition.until(() => c.replica.isComplete, 5_000, "complete");
  assert.equal(c.replica.state.floor, floor, "who came later knows it, too");
  await put(b, "SET", "k", "anew");
  await partition.until(() => partition.isEqual, 5_000, "equal");
  for (const node of partition.nodes) assert.equal(node.read("GET", "k"), "anew");
});

test("of a disk that is gone nothing is taken any more, however late it comes", async () => {
  const partition = await new EventualPartition(new World(12)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  partition.weather = { lost: 0, twice: 0, late: 1_000 };
  await put(c, "SET", "k", "v");
  await partition.wipe(c);
  partition.weather = { lost: 0, twice: 0, late: 0 };
  for (const node of [a, b]) await node.learn(partition.map);
  await partition.pass(5_000);
  for (const node of partition.nodes) assert.equal(node.read("GET", "k"), null);
  await partition.until(() => partition.isEqual, 5_000, "equal");
});

test("a tombstone waits for what was taken before its round was settled", async () => {
  const partition = await new EventualPartition(new World(14)).start();
  const [a, b, c] = partition.nodes;
  await partition.pass(100);
  await put(a, "SET", "k", "v");
  await partition.pass(100);
  partition.cut(a, c);
  await put(a, "DEL", "k");
  await partition.pass(500);
  // What this disk is given now takes up to a minute; what another has written is on its way to it.
  a.durable.slowUntilMs = partition.world.nowMs + 100;
  a.durable.slowMs = 60_000;
  await put(b, "SET", "other", "v");
  await partition.pass(50);
  partition.heal();
  await partition.pass(2_500);
  assert.equal(a.read("GET", "other"), null);
  assert.equal(a.replica.state.tombstones, 1);
  await partition.until(() => a.replica.state.tombstones === 0, 90_000, "dropped");
  assert.equal(a.read("GET", "other"), "v");
});

test("a range that is handed off ends with its last hint, whatever has been written since", async () => {
  const partition = await new EventualPartition(new World(15)).start();
  const [a] = partition.nodes;
  await partition.pass(100);
  partition.crash(partition.node(3));
  for (let i = 0; i < 20; i += 1) await put(a, "SET", `k${i % 4}`, "v".repeat(100));
  const { state, self } = a.replica;
  const { batch, upTo } = ownRange(state, self, 5, state.hints.after(5, 8), 1_000_000);
  assert.equal(upTo, 13);
  assert.deepEqual(rangeOf(batch, self), { after: 5, upTo: 13 });
  const reader = new BatchReader(batch);
  const keys = new Set<string>();
  while (reader.next()) keys.add(reader.key);
  assert.deepEqual([...keys].sort(compareKeys), ["k0", "k1", "k2", "k3"]);
  assert.equal(reader.advances, 1);
  const short = ownRange(state, self, 5, state.hints.after(5, 8), 150);
  assert.equal(short.upTo, 7, "it is full after two");
  assert.throws(() => rangeOf(batch, partition.node(2).self), { code: "PROTOCOL" });
});

const compareKeys = (a: string, b: string): number => (a < b ? -1 : 1);

test("hints are bounded for the whole node, the oldest go first, and trees mend what they were about", async () => {
  const partition = await new EventualPartition(new World(13), { limits: { hintsMax: 50 } }).start();
  const [a, , c] = partition.nodes;
  await partition.pass(100);
  partition.crash(c);
  for (let i = 0; i < 200; i += 1) await put(a, "SET", `k${i}`, "v");
  await partition.pass(200);
  const { hints } = a.replica.state;
  assert.ok(hints.count <= 50 && hints.count > 40, `${hints.count} hints`);
  assert.equal(hints.from, 200 - hints.count);
  await partition.restart(c);
  await partition.until(() => partition.isEqual, 5_000, "equal");
});

test("in no random life does something deleted come back, and each ends with equal replicas", async (t) => {
  t.diagnostic(await runLives({ mayMove: false }, 70, "unit/node/eventual/links"));
});
