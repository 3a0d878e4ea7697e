/** Large values through a node that holds no replica: they come in parts, and others do not wait for all of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { concatBytes } from "../../../../../src/core/bytes.js";
import type { Report } from "../../../../../src/node/cluster/cluster-view.js";
import type { ReadGuarantee } from "../../../../../src/node/protocol/levels.js";
import {
  decodeFrame,
  encodeNoteFrame,
  encodeReadResultFrame,
} from "../../../../../src/node/protocol/peer-frames.js";
import { ask, pass, startedCluster, until } from "../../scenario.js";

const MEGABYTE = 1024 * 1024;
const KEYS = Array.from({ length: 12 }, (_, i) => `large${i}`);
const valueOf = (key: string) => key.padEnd(MEGABYTE, ".");

/** One connection asks a node without a replica for all keys, another for a short value, then the first for one. */
async function readAll({
  distanceMs = 0,
  isFirstRelease = false,
  readLevel = "linearizable" as ReadGuarantee,
}) {
  const cluster = await startedCluster({ replicas: 1, partitions: 1, requestTimeoutMs: 2_500 });
  const { network } = cluster.world;
  const leader = cluster.nodes[0].node?.status().partitions.find(({ keyspace }) => keyspace === 0)?.leader;
  const holder = cluster.nodes.find(({ id }) => id === leader);
  const origin = cluster.nodes.find(({ id }) => id !== leader);
  assert(holder !== undefined && origin !== undefined);
  for (const key of KEYS) assert.equal(await ask(cluster, holder, ["SET", key, valueOf(key)]), "OK");
  assert.equal(await ask(cluster, holder, ["SET", "short", "s"]), "OK");
  assert.equal(await ask(cluster, holder, ["SET", "last", "l"]), "OK");
  const sizes: number[] = [];
  network.tamper = (from, _to, frame) => {
    const decoded = decodeFrame(frame);
    if (decoded.type === "read-result" && frame.length > MEGABYTE)
      sizes.push(Math.round(frame.length / MEGABYTE));
    const isOld = isFirstRelease && from === origin.id;
    if (!isOld || decoded.type !== "note" || !decoded.text.includes('"report"')) return frame;
    const { logVersion: _, ...report } = JSON.parse(decoded.text) as Report;
    return concatBytes(encodeNoteFrame(JSON.stringify(report)));
  };
  if (distanceMs > 0) network.setDistance(origin.id, holder.id, distanceMs);
  await pass(cluster, 1_000);
  const answered: string[] = [];
  const get = (key: string, value: string, context = newContext({ readLevel })) =>
    cluster.submissions.submit(origin, ["GET", key], context, (reply) => {
      answered.push(reply === value ? key : String(reply).slice(0, 60));
    });
  const context = newContext({ readLevel });
  const startMs = cluster.world.nowMs;
  for (const key of KEYS) get(key, valueOf(key), context);
  get("short", "s");
  // In a later turn, and so in a request of its own.
  await pass(cluster, 0.5);
  get("last", "l", context);
  await until(cluster, "all are answered", () => answered.length === KEYS.length + 2);
  assert.deepEqual(
    answered.filter((key) => key !== "short"),
    [...KEYS, "last"],
  );
  return {
    cluster,
    origin,
    context,
    sizes,
    shortAt: answered.indexOf("short"),
    tookMs: cluster.world.nowMs - startMs,
  };
}

test("large values come a megabyte at a time without a pause, and another connection's read passes them", async () => {
  for (const readLevel of ["linearizable", "stale"] as const) {
    const { sizes, shortAt, tookMs } = await readAll({ readLevel });
    assert.deepEqual(
      sizes,
      KEYS.map(() => 1),
    );
    assert.equal(shortAt, 1);
    assert(tookMs < 100, `${tookMs} ms`);
  }
});

test("reads go on for as long as parts come, also when each takes longer than is waited before asking again", async () => {
  const { tookMs } = await readAll({ distanceMs: 250 });
  assert(tookMs > 2_500);
});

test("a connection that keeps asking is as fast as before once its large values have come", async () => {
  const { cluster, origin, context } = await readAll({ distanceMs: 2 });
  const tookMs: number[] = [];
  const get = (key: string) => {
    const startMs = cluster.world.nowMs;
    cluster.submissions.submit(origin, ["GET", key], context, () =>
      tookMs.push(cluster.world.nowMs - startMs),
    );
  };
  for (const key of KEYS.slice(0, 2)) get(key);
  for (let i = 0; i < 500; i += 1) {
    await pass(cluster, 1);
    get(`none${i}`);
  }
  await until(cluster, "all are answered", () => tookMs.length === 502);
  // The network has slow moments, half of the time. Between them a read takes one round trip, and not two.
  const quartileMs = tookMs.sort((a, b) => a - b)[125];
  assert(quartileMs < 7, `${quartileMs} ms`);
});

test("a node of the first release, which would pause after each part, gets all at once", async () => {
  const { sizes } = await readAll({ isFirstRelease: true });
  assert.deepEqual(sizes, [KEYS.length]);
});

test("reads behind one whose answer is lost wait for it, and are not asked for again and again meanwhile", async () => {
  const { cluster, origin, context } = await readAll({});
  const count = 200;
  let [requests, answers] = [0, 0];
  cluster.world.network.tamper = (_from, _to, frame) => {
    const decoded = decodeFrame(frame);
    if (decoded.type === "read") requests += 1;
    if (decoded.type !== "read-result") return frame;
    answers += 1;
    // An answer to what nobody has asked is as good as none.
    return answers > 1 ? frame : concatBytes(encodeReadResultFrame(decoded.group, 0, undefined));
  };
  const answered: number[] = [];
  for (let i = 0; i < count; i += 1) {
    cluster.submissions.submit(origin, ["GET", `none${i}`], context, (reply) => {
      answered.push(reply === null ? i : -1);
    });
    await pass(cluster, 1);
  }
  await until(cluster, "all are answered", () => answered.length === count);
  assert.deepEqual(answered, [...answered.keys()]);
  assert(requests <= 3 * count, `${requests} requests`);
});
