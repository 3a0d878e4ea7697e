/** Large writes are compressed where that pays, and nothing else changes by it (docs/adr/0017). */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { RunLengths } from "../../../../../sim/cluster/run-lengths.js";
import { allocBytes, concatBytes, EMPTY_BYTES } from "../../../../../src/core/bytes.js";
import { listOf } from "../../../../../src/core/lists.js";
import { BATCH_HEADER_BYTES, isCompressed } from "../../../../../src/node/partition/batch.js";
import { decodeFrame, encodeWriteFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { COMPRESSED_BATCHES } from "../../../../../src/node/replication/log-versions.js";
import {
  BatchCompression,
  type CompressionMode,
} from "../../../../../src/node/requests/writes/batch-compression.js";
import { newBatch } from "../../../../../src/node/requests/writes/write-batch.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { replies } from "../../connections.js";
import { runLogVersion } from "../../first-release.js";
import { ask, pass, startedCluster } from "../../scenario.js";
import { codesOf, ScriptedHost, TIMEOUT_MS } from "./writer-fixture.js";

const LARGE = "v".repeat(400_000);
const NARROW_BYTES_A_MS = 600;
/** With one replica that leads, and two that follow. */
const UNCOMPRESSED_BYTES = 2 * LARGE.length;

async function clusterWith(
  compression: CompressionMode,
  options: Partial<SimClusterOptions> = {},
): Promise<SimCluster> {
  const cluster = await startedCluster({
    partitions: 1,
    valueBytesMax: 10_000_000,
    logBytesKept: 64_000_000,
    compressing: { compression },
    ...options,
  });
  await pass(cluster, 3_000);
  return cluster;
}

function setBandwidth({ nodes, world }: SimCluster, bytesAMs: number): void {
  for (const from of nodes) for (const to of nodes) world.network.setBandwidth(from.id, to.id, bytesAMs);
}

/** Writes it through each node, and reads it from the replica of each. Whether it was compressed each time. */
async function areCompressed(cluster: SimCluster, value = LARGE): Promise<boolean[]> {
  const results: boolean[] = [];
  for (const sim of cluster.nodes) {
    const before = sim.node?.compressionSavedBytes;
    const key = `at ${cluster.world.nowMs}`;
    assert.equal(await ask(cluster, sim, ["SET", key, value]), "OK");
    results.push(sim.node?.compressionSavedBytes !== before);
    for (const reader of cluster.nodes) assert((await ask(cluster, reader, ["GET", key])) === value);
  }
  return results;
}

const ALL = [true, true, true];
const NONE = [false, false, false];

test("a large write crosses the network in a part of its bytes, to the leader and from it", async () => {
  const cluster = await clusterWith("always");
  let sentBytes = 0;
  cluster.world.network.observers.push((_, { length }) => (sentBytes += length));
  assert.deepEqual(await areCompressed(cluster), ALL);
  assert(sentBytes < (4 * UNCOMPRESSED_BYTES) / 20, `${sentBytes} bytes`);
});

test("it is read from the log after a crash of all nodes", async () => {
  const cluster = await clusterWith("always", { storage: "files" });
  assert.equal(await ask(cluster, cluster.nodes[0], ["SET", "k", LARGE]), "OK");
  assert.notEqual(cluster.nodes[0].node?.compressionSavedBytes, 0);
  for (const sim of cluster.nodes) cluster.crash(sim);
  for (const sim of cluster.nodes) await cluster.start(sim);
  await pass(cluster, 3_000);
  for (const sim of cluster.nodes) assert((await ask(cluster, sim, ["GET", "k"])) === LARGE);
});

test("commands keep their order around it", async () => {
  const cluster = await clusterWith("always");
  const commands = listOf(16, (i) => [
    ["SET", "k", LARGE.slice(i)],
    ["STRLEN", "k"],
    ["APPEND", "k", "small"],
  ]);
  assert.deepEqual(
    await replies(cluster, cluster.nodes[0], commands.flat()),
    listOf(16, (i) => ["OK", LARGE.length - i, LARGE.length - i + 5]).flat(),
  );
  assert((cluster.nodes[0].node?.compressionSavedBytes ?? 0) > 15 * LARGE.length);
});

test("by default that is so from when a line is found narrow until half a minute after", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await clusterWith("auto");
  assert.deepEqual(await areCompressed(cluster), NONE);
  setBandwidth(cluster, NARROW_BYTES_A_MS);
  assert.deepEqual(await areCompressed(cluster), [false, true, true]);
  setBandwidth(cluster, Number.POSITIVE_INFINITY);
  await pass(cluster, 25_000);
  assert.deepEqual(await areCompressed(cluster), ALL);
  await pass(cluster, 6_000);
  assert.deepEqual(await areCompressed(cluster), NONE);
});

test("a line that is full for a moment now and then is not narrow", async () => {
  const cluster = await clusterWith("auto");
  setBandwidth(cluster, 1_500);
  for (const sim of [...cluster.nodes, ...cluster.nodes]) {
    assert.equal(await ask(cluster, sim, ["SET", "k", LARGE]), "OK");
    assert.equal(sim.node?.compressionSavedBytes, 0);
    await pass(cluster, 1_000);
  }
});

for (const [when, compression, options] of [
  ["with --compression never", "never", {}],
  // In one life of three no node is ever idle.
  ["where the receiver is busy, and may be what is slow", "auto", { seed: 3 }],
] as const) {
  test(`a full connection has nothing compressed ${when}`, async () => {
    const cluster = await clusterWith(compression, options);
    setBandwidth(cluster, NARROW_BYTES_A_MS);
    assert.deepEqual(await areCompressed(cluster), NONE);
  });
}

const hashes = listOf(500, (i) => createHash("sha256").update(`${i}`).digest());

for (const [what, value, tries] of [
  ["is small", "v".repeat(8_000), 0],
  ["is too large to be expanded in one turn", "v".repeat(9_500_000), 0],
  ["looks random", Buffer.concat(hashes).toString("latin1"), 0],
  ["gets hardly shorter", "ab".repeat(10_000), 3],
] as const) {
  test(`a write that ${what} goes as it is`, async (t) => {
    const { mock } = t.mock.method(RunLengths.prototype, "compress");
    assert.deepEqual(await areCompressed(await clusterWith("always"), value), NONE);
    assert.equal(mock.callCount(), tries);
  });
}

test("so does one that the compressor fails on", async (t) => {
  t.mock.method(RunLengths.prototype, "compress", () => Promise.reject(new Error("no memory")));
  assert.deepEqual(await areCompressed(await clusterWith("always")), NONE);
});

for (const [what, sizeBytes, count] of [
  ["16 MiB", 4_500_000, 4],
  ["24 others", 70_000, 24],
] as const) {
  test(`and one that finds ${what} waiting for the compressor`, async () => {
    const compression = new BatchCompression({
      compression: "always",
      clock: { monotonicMs: () => 0 },
      congestion: { narrowMs: 0 },
      versions: { haveAllConfirmed: () => true },
      compressor: { compress: () => Promise.resolve(EMPTY_BYTES) },
      logger: { warn: (message) => assert.fail(message) },
    });
    const data = allocBytes(sizeBytes);
    const isTaken = (): boolean => {
      const batch = newBatch({
        first: 1,
        count: 1,
        data,
        level: "majority",
        commands: [],
        replyBytes: 0,
        deadlineMs: 0,
      });
      compression.begin(batch, () => undefined);
      return batch.isCompressing;
    };
    assert.equal(listOf(count + 1, isTaken).indexOf(false), count);
    await setImmediate();
    assert(isTaken());
  });
}

test("and each one while some node runs a version that could not expand it", async () => {
  const cluster = await clusterWith("always");
  runLogVersion(cluster, cluster.nodes[2], COMPRESSED_BATCHES - 1);
  await pass(cluster, 3_000);
  assert.deepEqual((await areCompressed(cluster)).slice(0, 2), [false, false]);
});

test("a leader proposes no batch of a peer that it cannot expand", async () => {
  const cluster = await clusterWith("always");
  let spoilt = 0;
  cluster.world.network.tamper = (_from, _to, bytes) => {
    const frame = decodeFrame(bytes);
    if (frame.type !== "write" || !isCompressed(frame.batch) || spoilt > 0) return bytes;
    spoilt += 1;
    const batch = concatBytes([frame.batch]).fill(0, BATCH_HEADER_BYTES + 100);
    return concatBytes(encodeWriteFrame(frame.group, batch));
  };
  assert.deepEqual(await areCompressed(cluster), ALL);
  assert.equal(spoilt, 1);
});

test("a batch whose time ends while it is compressed is never sent, and the next goes on", () => {
  const host = new ScriptedHost();
  host.compression = { begin: (batch) => (batch.isCompressing = batch.first === 1) };
  const first = host.send("a");
  host.at(TIMEOUT_MS / 2);
  host.send("b");
  assert.equal(host.sent.length, 0);
  host.at(TIMEOUT_MS + 1);
  assert.deepEqual([codesOf(first), host.sent.map(({ keys }) => keys)], [["NO_QUORUM"], [["b"]]]);
});

test("a compressed batch that was refused is sent without its commands", () => {
  const host = new ScriptedHost();
  host.compression = { begin: (batch) => (batch.compressedBody = EMPTY_BYTES) };
  host.canSend = false;
  const answers = host.send("a");
  host.at(TIMEOUT_MS + 1);
  assert.deepEqual(codesOf(answers), ["NO_QUORUM"]);
  host.canSend = true;
  host.at(TIMEOUT_MS + 2);
  assert.deepEqual([isCompressed(host.last.data), host.last.keys], [false, []]);
});
