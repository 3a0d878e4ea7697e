/** A busy node sends to the slower of two followers once a period, and no client waits for that unless the other stalls. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ClientLevels, newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../sim/cluster/cluster-options.js";
import type { Message } from "../../../../src/codec/raft-types.js";
import { keyspaceId, META_GROUP } from "../../../../src/core/ids.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import type { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { HOME_RULES } from "../../../../src/node/replication/homes.js";
import { RESERVE_PERIOD_MS, Reserve } from "../../../../src/node/replication/reserve.js";
import { RaftLog } from "../../../../src/raft/log.js";
import { ask, neverByChance, pass, startedCluster, until } from "../scenario.js";

const CLIENTS = 12;
const FAR_MS = 2;
/** One of those whose nodes are never idle, and one whose nodes always are (sim/cluster/cluster.ts). */
const [BUSY_SEED, IDLE_SEED] = [3, 1];

/** Clients of the first node, each with one command under way. */
class Load {
  /** How long each answer took, since it was emptied. */
  tookMs: number[] = [];
  clients = CLIENTS;
  pauseMs = 100;

  constructor(cluster: SimCluster, words: (client: number) => readonly string[]) {
    const next = (client: number): void => {
      if (client >= this.clients) return;
      const sentMs = cluster.world.nowMs;
      cluster.submissions.submit(cluster.nodes[0], words(client), newContext(), (answer) => {
        assert.ok(!(answer instanceof Error), String(answer));
        this.tookMs.push(cluster.world.nowMs - sentMs);
        cluster.world.schedule(this.pauseMs, () => next(client));
      });
    };
    for (let client = 0; client < CLIENTS; client += 1) next(client);
  }
}

const writes = (client: number) => ["INCR", `counter ${client}`];
const reads = (client: number) => ["GET", `counter ${client}`];

/** The first node leads all partitions, and the third is farther from it than the second. */
async function busyCluster(
  t: TestContext,
  words = writes,
  options: Partial<SimClusterOptions> = {},
): Promise<{ cluster: SimCluster; load: Load }> {
  neverByChance(t);
  const cluster = await startedCluster({
    seed: BUSY_SEED,
    nodes: 3,
    partitions: 2,
    storage: "model",
    homeRules: HOME_RULES,
    logBytesKept: 16 * 1024 * 1024,
    ...options,
  });
  const [home, , far] = cluster.nodes;
  cluster.world.network.setDistance(home.id, far.id, FAR_MS);
  const load = new Load(cluster, words);
  const partitions = () =>
    home.node?.status().partitions.filter(({ keyspace }) => keyspace === keyspaceId(0));
  await until(
    cluster,
    "one node leads",
    () => partitions()?.every(({ leader }) => leader === home.id) === true,
  );
  load.pauseMs = 0.1;
  await pass(cluster, 300);
  load.tookMs = [];
  return { cluster, load };
}

/** Of the second and third node: the messages with entries or a read round that each is sent in that time. */
async function roundsIn(cluster: SimCluster, timeMs: number): Promise<number[]> {
  const { observers } = cluster.world.network;
  const counts = new Map(cluster.nodes.slice(1).map(({ id }) => [id, 0]));
  observers.push((_from, bytes, to) => {
    const frame = decodeFrame(bytes);
    if (frame.type !== "raft" || frame.group === META_GROUP) return;
    const { message } = frame;
    const isRound =
      message.type === "append"
        ? message.entries.length > 0
        : message.type === "heartbeat" && message.readRound > 0;
    if (isRound) counts.set(to, (counts.get(to) ?? 0) + 1);
  });
  await pass(cluster, timeMs);
  observers.pop();
  return [...counts.values()];
}

/** The longest of twenty commands, one after the other and each at another moment of a period. */
async function longestMs(
  cluster: SimCluster,
  node: number,
  words: readonly string[],
  levels?: ClientLevels,
): Promise<number> {
  let longest = 0;
  for (let i = 0; i < 20; i += 1) {
    await pass(cluster, 2 * RESERVE_PERIOD_MS + i);
    const sentMs = cluster.world.nowMs;
    assert.ok(!((await ask(cluster, cluster.nodes[node], words, levels)) instanceof Error));
    longest = Math.max(longest, cluster.world.nowMs - sentMs);
  }
  return longest;
}

for (const [name, words] of [
  ["writes", writes],
  ["reads", reads],
] as const) {
  test(`the slower follower hears of a busy node's ${name} in few messages`, async (t) => {
    const { cluster } = await busyCluster(t, words);
    const [near, far] = await roundsIn(cluster, 1_000);
    assert.ok(far < near / 3, `${near} and ${far} messages`);
  });

  test(`${name} wait for two periods at most when the other follower stalls, and not again`, async (t) => {
    const { cluster, load } = await busyCluster(t, words);
    cluster.world.network.stall(cluster.nodes[1].id, cluster.nodes[0].id);
    await pass(cluster, 5 * RESERVE_PERIOD_MS);
    assert.ok(Math.max(...load.tookMs) < 2 * RESERVE_PERIOD_MS, `${Math.max(...load.tookMs)} ms`);
    load.tookMs = [];
    await pass(cluster, 1_200);
    assert.ok(Math.max(...load.tookMs) < 0.8 * RESERVE_PERIOD_MS, `${Math.max(...load.tookMs)} ms`);
  });
}

test("a follower that has become the slower one takes the place in reserve within 1.5 s", async (t) => {
  const { cluster } = await busyCluster(t);
  const [home, near, far] = cluster.nodes;
  cluster.world.network.setDistance(home.id, far.id, 0);
  cluster.world.network.setDistance(home.id, near.id, FAR_MS);
  await pass(cluster, 1_500);
  const [second, third] = await roundsIn(cluster, 1_000);
  assert.ok(second < third / 3, `${second} and ${third} messages`);
});

test("a follower that has only paused is the first again within a quarter of a second", async (t) => {
  const { cluster } = await busyCluster(t);
  for (const waitMs of [2_000, 310, 530]) {
    await pass(cluster, waitMs);
    cluster.nodes[1].process?.pause();
    await pass(cluster, 4 * RESERVE_PERIOD_MS);
    cluster.nodes[1].process?.resume();
    await pass(cluster, 250);
    const [near, far] = await roundsIn(cluster, 100);
    assert.ok(far < near / 2, `${near} and ${far} messages`);
  }
});

test("what a stalled follower lacks is not counted anew for each write", async (t) => {
  const { cluster } = await busyCluster(t);
  cluster.nodes[2].process?.pause();
  await pass(cluster, 1_500);
  const visits = t.mock.method(RaftLog.prototype, "at").mock;
  const appends = t.mock.method(RaftLog.prototype, "append").mock;
  await pass(cluster, 100);
  assert.ok(visits.callCount() < 2 * appends.callCount(), `${visits.callCount()} entries`);
});

test("both followers hear of each write of a node that mostly waits", async (t) => {
  const { cluster } = await busyCluster(t, writes, { seed: IDLE_SEED });
  const [near, far] = await roundsIn(cluster, 500);
  assert.ok(near > 100);
  assert.equal(far, near);
});

test("the reserve never lacks what the other follower no longer keeps", async (t) => {
  const { cluster } = await busyCluster(t, writes, { logBytesKept: 256 });
  const [near, far] = await roundsIn(cluster, 500);
  assert.ok(near > 100);
  assert.equal(far, near);
});

test("no timer is left after the stop", () => {
  let timers = 0;
  const after = () => {
    timers += 1;
    return () => (timers -= 1);
  };
  const clock = { after, monotonicMs: () => 1_000 };
  const reserve = new Reserve({
    clock,
    idleMs: () => 0,
    heldBytesMax: () => 1,
    nodeOfMember: () => undefined,
  });
  const group = { id: 0, core: { laggardBehind: () => 1 } } as unknown as GroupReplica;
  reserve.onMessage(group, { type: "append-response" } as Message);
  reserve.tick();
  assert.equal(timers, 1);
  reserve.stop();
  assert.equal(timers, 0);
});

test("a write of level `all` does not wait for a period's end", async (t) => {
  const { cluster } = await busyCluster(t);
  const tookMs = await longestMs(cluster, 0, ["SET", "key", "value"], { writeLevel: "all" });
  assert.ok(tookMs < 0.8 * RESERVE_PERIOD_MS, `${tookMs} ms`);
});

test("nor does a read through the node in reserve", async (t) => {
  const { cluster } = await busyCluster(t);
  const tookMs = await longestMs(cluster, 2, reads(0));
  assert.ok(tookMs < 0.8 * RESERVE_PERIOD_MS, `${tookMs} ms`);
});

test("a node that passes writes on is not kept in reserve", async (t) => {
  const { cluster } = await busyCluster(t);
  const next = (): void =>
    cluster.submissions.submit(cluster.nodes[2], writes(0), newContext(), () =>
      cluster.world.schedule(50, next),
    );
  next();
  await pass(cluster, 100);
  const [near, far] = await roundsIn(cluster, 500);
  assert.equal(far, near);
});

test("the replica in reserve has all writes a period after the last", async (t) => {
  const { cluster, load } = await busyCluster(t);
  load.clients = 0;
  await pass(cluster, 2 * RESERVE_PERIOD_MS);
  const shown = await ask(cluster, cluster.nodes[2], reads(0), { readLevel: "stale" });
  assert.deepEqual(shown, await ask(cluster, cluster.nodes[0], reads(0)));
});
