/** A node whose disk saves more slowly than writes come: what it holds in memory stays bounded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLevels, newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { EventualReplica } from "../../../../src/node/eventual/replicas/replica.js";
import { Groups } from "../../../../src/node/replication/groups.js";
import { Requests } from "../../../../src/node/requests/requests.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { ask, keysApart, partitionOfKey, pass, startedCluster, until } from "../scenario.js";

/** The model of the disk engine counts so much a write. */
const WRITE_BYTES = 100_000;
const WRITES_MAX = 200;

/** Each node leads a partition. */
async function slowCluster(log?: (line: string) => void): Promise<SimCluster> {
  const cluster = await startedCluster({
    unsavedBytesMax: WRITES_MAX * WRITE_BYTES,
    partitions: 3,
    ...(log && { log }),
  });
  const leaders = () =>
    new Set(cluster.nodes[0].node?.status().partitions.flatMap(({ leader }) => leader ?? []));
  await until(cluster, "leaders are spread", () => leaders().size === 3);
  return cluster;
}

/** From now on no checkpoint of the node's disk engine begins before the function returned is called. */
function stallCheckpoints({ diskEngine }: SimNode): () => void {
  assert(diskEngine !== undefined);
  const checkpoint = diskEngine.checkpoint.bind(diskEngine);
  let goOn: () => void = () => undefined;
  const stalled = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  diskEngine.checkpoint = async () => {
    await stalled;
    await checkpoint();
  };
  return goOn;
}

const unsavedWrites = ({ diskEngine }: SimNode): number => (diskEngine?.unsavedBytes() ?? 0) / WRITE_BYTES;

/** A key of a partition that `sim` leads, or that another node does. */
function keyLed(sim: SimNode, bySelf: boolean): string {
  const partitions = sim.node?.status().partitions ?? [];
  const key = keysApart(partitions.length, partitions.length).find((each) => {
    const { leader } = partitions[partitionOfKey(each, partitions.length)];
    return (leader === sim.id) === bySelf;
  });
  assert(key !== undefined, "leaders are spread");
  return key;
}

const isOverloaded = (answer: unknown): boolean =>
  answer instanceof MinikeyError && answer.code === "OVERLOADED" && answer.outcome === "not-applied";

/** Writes until a write is refused; returns how many were taken. */
async function writeUntilRefused(
  cluster: SimCluster,
  sim: SimNode,
  key: string,
  levels?: ClientLevels,
): Promise<number> {
  for (let i = 0; i < 10 * WRITES_MAX; i += 1) {
    const answer = await ask(cluster, sim, ["SET", key, "value"], levels);
    if (isOverloaded(answer)) return i;
    assert.equal(answer, "OK");
  }
  throw new Error("no write is refused");
}

test("writes wait while the disk has too much to save, are refused in time, and go on when it has caught up", async () => {
  const lines: string[] = [];
  const cluster = await slowCluster((line) => lines.push(line));
  const [first] = cluster.nodes;
  const releases = cluster.nodes.map(stallCheckpoints);
  const key = keyLed(first, true);
  const taken = await writeUntilRefused(cluster, first, key);
  assert(taken <= 2 * WRITES_MAX, `${taken} writes were taken`);
  for (const sim of cluster.nodes) assert(unsavedWrites(sim) <= 3 * WRITES_MAX, `${unsavedWrites(sim)}`);
  assert.equal(await ask(cluster, first, ["GET", key]), "value", "reads go on");
  assert.match(lines.join("\n"), /writes outrun the disk/);

  let answer: unknown;
  cluster.submissions.submit(first, ["SET", key, "held"], newContext(), (reply) => {
    answer = reply;
  });
  await pass(cluster, 500);
  assert.equal(answer, undefined, "it waits");
  for (const release of releases) release();
  await until(cluster, "what waited is carried out", () => answer !== undefined, 1_000);
  assert.equal(answer, "OK");
  assert.match(lines.join("\n"), /the disk has caught up/);
});

test("so do writes to an eventual keyspace, in the order of their connection", async () => {
  const { cluster, keyspace } = await eventualCluster(3, { unsavedBytesMax: WRITES_MAX * WRITE_BYTES });
  const [first] = cluster.nodes;
  const release = stallCheckpoints(first);
  await writeUntilRefused(cluster, first, "key", { keyspace });
  assert.equal(await ask(cluster, first, ["GET", "key"], { keyspace }), "value", "reads go on");

  const context = newContext({ keyspace });
  const answers: unknown[] = [];
  const commands = ["SET key a", "APPEND key b", "GET key", "MSET a 1 b 1 c 1", "DEL b", "MGET a b key"];
  commands.forEach((command, i) => {
    cluster.submissions.submit(first, command.split(" "), context, (reply) => (answers[i] = reply));
  });
  await pass(cluster, 500);
  assert.deepEqual(answers, [], "they wait");
  release();
  await until(cluster, "all are answered", () => Object.keys(answers).length === commands.length, 1_000);
  assert.deepEqual(answers, ["OK", 2, "ab", "OK", 1, ["1", null, "ab"]]);
});

/** A connection to a node whose replicas of an eventual keyspace take no writes until `release` is called. */
async function stalledEventual() {
  const { cluster, keyspace } = await eventualCluster(3, { unsavedBytesMax: WRITES_MAX * WRITE_BYTES });
  const [first] = cluster.nodes;
  const release = stallCheckpoints(first);
  await writeUntilRefused(cluster, first, "key", { keyspace });
  const context = newContext({ keyspace });
  const answers: unknown[] = [];
  const send = (...words: string[]) =>
    cluster.submissions.submit(first, words, context, (answer) => answers.push(answer));
  return { cluster, release, send, answers };
}

test("a read shows its connection's write that has waited, and is on its way to the disk now", async (t) => {
  const { cluster, release, send, answers } = await stalledEventual();
  const write = t.mock.method(EventualReplica.prototype, "write");
  send("SET", "key", "new");
  release();
  await until(cluster, "the replica has taken it", () => write.mock.callCount() > 0);
  assert.equal(answers.length, 0);
  send("GET", "key");
  await until(cluster, "both are answered", () => answers.length === 2);
  assert.deepEqual(answers, ["OK", "new"]);
});

test("a part of a write over partitions waits with its own arguments alone", async (t) => {
  const { cluster, release, send, answers } = await stalledEventual();
  const write = t.mock.method(EventualReplica.prototype, "write");
  const value = "x".repeat(100_000);
  send("MSET", "a", value, "b", value, "c", value);
  release();
  await until(cluster, "it is answered", () => answers.length === 1);
  const valuesKept = write.mock.calls.map((call) =>
    Math.floor(call.arguments[1].bytes.length / value.length),
  );
  assert.deepEqual(valuesKept, [1, 1, 1]);
});

test("no more than 64 MiB of writes to eventual keyspaces wait", async () => {
  const { cluster, keyspace } = await eventualCluster(3, { unsavedBytesMax: WRITES_MAX * WRITE_BYTES });
  const [first] = cluster.nodes;
  stallCheckpoints(first);
  await writeUntilRefused(cluster, first, "key", { keyspace });
  const answers: unknown[] = [];
  const large = "x".repeat(1024 * 1024 - 100);
  for (let i = 0; i < 70; i += 1) {
    const context = newContext({ keyspace });
    cluster.submissions.submit(first, ["SET", "key", large], context, (answer) => answers.push(answer));
  }
  await pass(cluster, 500);
  assert.deepEqual(answers.map(isOverloaded), [true, true, true, true, true]);
});

test("a replica whose disk is too slow is left behind within a bound, and brought up to date later", async () => {
  const cluster = await slowCluster();
  const [first, second] = cluster.nodes;
  const release = stallCheckpoints(first);
  const key = keyLed(first, false);
  for (let i = 0; i <= 5 * WRITES_MAX; i += 1) {
    assert.equal(await ask(cluster, second, ["SET", key, `value${i}`]), "OK", "the others go on");
  }
  assert(unsavedWrites(first) <= 3 * WRITES_MAX, `it holds ${unsavedWrites(first)} writes`);
  const stale = { readLevel: "stale" } as const;
  const last = `value${5 * WRITES_MAX}`;
  assert.notEqual(await ask(cluster, first, ["GET", key], stale), last);
  release();
  let seen: unknown;
  for (let i = 0; i < 100 && seen !== last; i += 1) {
    await pass(cluster, 100);
    seen = await ask(cluster, first, ["GET", key], stale);
  }
  assert.equal(seen, last);
});

test("a transaction ends while writes wait, and leaves no key locked", async () => {
  const cluster = await slowCluster();
  const [first] = cluster.nodes;
  const releases = cluster.nodes.map(stallCheckpoints);
  await writeUntilRefused(cluster, first, keyLed(first, true));
  const keys = keysApart(3, 2, "both");
  assert.equal(await ask(cluster, first, ["MSET", keys[0], "1", keys[1], "2"]), "OK");
  for (const release of releases) release();
  for (const key of keys) assert.equal(await ask(cluster, first, ["SET", key, "3"]), "OK");
});

test("writes that wait for a disk on another node are not sent there again and again", async (context) => {
  const cluster = await slowCluster();
  const [first, second] = cluster.nodes;
  const goOn = stallCheckpoints(first);
  const key = keyLed(first, true);
  await writeUntilRefused(cluster, first, key);
  const answers: unknown[] = [];
  const large = "x".repeat(500_000);
  for (let i = 0; i < 40; i += 1) {
    cluster.submissions.submit(second, ["SET", key, large], newContext(), (answer) => answers.push(answer));
  }
  await pass(cluster, 300);
  const { mock } = context.mock.method(Requests.prototype, "sendBatch");
  await pass(cluster, 1_000);
  const sentBytes = mock.calls.reduce((sum, call) => sum + call.arguments[1].length, 0);
  context.diagnostic(`${mock.callCount()} batches, ${sentBytes} bytes`);
  assert(sentBytes > 0, "whether there is room again is tried");
  assert(sentBytes < 40 * large.length * 2, `${sentBytes} bytes were sent in a second`);
  goOn();
  await until(cluster, "all are answered", () => answers.length === 40, 1_000);
  assert.deepEqual(new Set(answers), new Set(["OK"]));
});

test("a replica that takes no more is not sent all that it lacks again and again", async (context) => {
  const cluster = await slowCluster();
  const [first, second] = cluster.nodes;
  const goOn = stallCheckpoints(second);
  const key = keyLed(first, true);
  const value = "x".repeat(5_000);
  for (let i = 0; i < 3 * WRITES_MAX; i += 1) await ask(cluster, first, ["SET", key, value]);
  const { mock } = context.mock.method(Groups.prototype, "sendMessage");
  for (let i = 0; i < 100; i += 1) {
    assert.equal(await ask(cluster, first, ["SET", key, value]), "OK");
    await pass(cluster, 10);
  }
  const entries = mock.calls.reduce((sum, { arguments: [, message] }) => {
    return sum + (message.type === "append" ? message.entries.length : 0);
  }, 0);
  assert(entries <= 4 * 100, `for 100 writes ${entries} entries were sent`);
  goOn();
  await until(cluster, "it is brought up to date", () => unsavedWrites(second) === 0);
  assert.equal(await ask(cluster, second, ["GET", key]), value);
});

test("short commands that write much in the same memory bring a checkpoint: a restart has to repeat them", async (t) => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: 1 });
  const [sim] = cluster.nodes;
  assert(sim.diskEngine !== undefined);
  t.mock.method(sim.diskEngine, "uncheckpointedBytes", () => 0);
  const checkpoints = t.mock.method(sim.diskEngine, "checkpoint").mock;
  const counts: number[] = [];
  for (const mebibytes of [250, 10, 10]) {
    for (let i = 0; i < mebibytes; i += 1) {
      assert.equal(await ask(cluster, sim, ["SETRANGE", "key", `${2 ** 20 - 1}`, "x"]), 2 ** 20);
    }
    await pass(cluster, 1_000);
    counts.push(checkpoints.callCount());
  }
  assert.deepEqual(counts, [0, 1, 1]);
});
