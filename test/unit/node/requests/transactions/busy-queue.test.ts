/** A node that is asked for more transactions than it carries out in many seconds. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { ByteWriter } from "../../../../../src/codec/byte-writer.js";
import { listOf } from "../../../../../src/core/lists.js";
import { ClaimSet, hasClaimIn } from "../../../../../src/node/requests/transactions/claims.js";
import { HeavyRuns } from "../../../../../src/node/requests/transactions/heavy-runs.js";
import { LuaEngine } from "../../../../../src/scripts/engine.js";
import { replies, send } from "../../connections.js";
import { keysApart, mostInOneTurn, outcomeOf, pass, startedCluster } from "../../scenario.js";

const MEMBERS = 12_000;

const count = (key: string) => ["EVAL", "return redis.call('INCR', KEYS[1])", "1", key];

async function oneNode() {
  await loadLua();
  const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: 3, storage: "model" });
  await pass(cluster, 2_000);
  return { cluster, sim: cluster.nodes[0] };
}

/** A connection for each pipeline. The node reads all of them at one moment. */
async function sendTogether(cluster: SimCluster, pipelines: readonly (readonly string[][])[]) {
  const [sim] = cluster.nodes;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const clients = pipelines.map(() => connections.open(sim));
  await outcomeOf(cluster, "all are connected", Promise.all(clients.map((client) => client.send(["PING"]))));
  sim.process?.pause();
  const answers = pipelines.map((all, i) => Promise.all(all.map((words) => clients[i].send(words, 60_000))));
  await pass(cluster, 200);
  sim.process?.resume();
  return { answered: Promise.all(answers) };
}

/** By the node's clock each script takes so long. */
function slowDown(t: TestContext, { nodes: [sim] }: SimCluster, scriptMs: number) {
  const runs = t.mock.method(LuaEngine.prototype, "run").mock;
  const { clock } = sim.process ?? assert.fail();
  const nowMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => nowMs() + scriptMs * runs.callCount();
  return runs;
}

async function countSlowly(t: TestContext, connections: number, scripts: number, scriptMs: number) {
  const { cluster } = await oneNode();
  const runs = slowDown(t, cluster, scriptMs);
  const pipelines = listOf(connections, (i) => listOf(scripts, () => count(`k${i}`)));
  const { answered } = await sendTogether(cluster, pipelines);
  let answers: unknown[] = [];
  const done = answered.then((all) => (answers = all));
  const [mostRuns] = await mostInOneTurn(cluster, [runs], () => answers.length > 0);
  return { answers: await done, mostRuns };
}

test("scripts that share no key wait for as long as the node is busy, and none is refused", async (t) => {
  const { answers } = await countSlowly(t, 600, 4, 14);
  assert.deepEqual(new Set(answers.map(String)), new Set([String(listOf(4, (i) => i + 1))]));
});

test("the rounds of many long pipelines share the time of a turn", async (t) => {
  const { answers, mostRuns } = await countSlowly(t, 40, 20, 4);
  assert.deepEqual(new Set(answers.map(String)), new Set([String(listOf(20, (i) => i + 1))]));
  assert.ok(mostRuns <= 20, `${mostRuns} scripts in one turn`);
});

test("a pipeline does not wait for the backlog of another keyspace", async (t) => {
  const { cluster, sim } = await oneNode();
  await replies(cluster, sim, [["KEYSPACE", "CREATE", "x", "NUMBER", "5", "PARTITIONS", "1"]]);
  await pass(cluster, 2_000);
  const runs = slowDown(t, cluster, 4);
  const busy = listOf(50, (i) => listOf(20, () => count(`k${i}`)));
  const other = [["SELECT", "5"], ...listOf(20, () => ["EVAL", "return 1", "1", "k", "other"])];
  const { answered } = await sendTogether(cluster, [...busy, other]);
  await outcomeOf(cluster, "all are answered", answered);
  const first = runs.calls.findIndex(({ arguments: [{ args }] }) => args.length > 0);
  assert.ok(first >= 0 && first < 100, `it begins after ${first} scripts`);
});

test("a script is not refused behind a heavy command that waits for a place among the heavy ones", async (t) => {
  const { cluster, sim } = await oneNode();
  await replies(cluster, sim, [["ZADD", "z", ...listOf(MEMBERS, (i) => [`${i}`, `m${i}`]).flat()]]);
  const run = Reflect.get(HeavyRuns.prototype, "run");
  const late = new Promise<void>((resolve) => cluster.world.schedule(15_000, resolve));
  const heavy = t.mock.method(
    HeavyRuns.prototype,
    "run",
    async function (this: HeavyRuns, ...to: Parameters<typeof run>) {
      await late;
      return await run.apply(this, to);
    },
  );
  const union = send(cluster, sim, [["ZUNIONSTORE", keysApart(3, 2)[0], "3", "z", ...keysApart(3, 2)]]);
  await pass(cluster, 500);
  assert.equal(heavy.mock.callCount(), 1);
  const script = send(cluster, sim, [["EVAL", "return redis.call('ZCARD', KEYS[1])", "1", "z"]]);
  await pass(cluster, 12_000);
  assert.deepEqual(await replies(cluster, sim, [count("other")]), [1]);
  assert.deepEqual(await outcomeOf(cluster, "both end", Promise.all([union, script])), [
    [MEMBERS],
    [MEMBERS],
  ]);
});

test("a round of many large transactions on one key has a bounded number of keys", async (t) => {
  const { cluster } = await oneNode();
  const chains = t.mock.method(ClaimSet, "of").mock;
  const all = listOf(60, (i) => {
    const keys = ["total", ...listOf(2_000, (j) => `${i}:${j}`)];
    return [[...count("").slice(0, 2), `${keys.length}`, ...keys]];
  });
  const { answered } = await sendTogether(cluster, all);
  const answers = (await outcomeOf(cluster, "all are answered", answered)) as number[][];
  assert.equal(Math.max(...answers.flat()), all.length);
  const most = Math.max(...chains.calls.map(({ arguments: [members] }) => members.length));
  assert.ok(most > 1 && most <= 17, `${most} in one round`);
});

test("one that waits is asked for the key that it has met before, and not for all", () => {
  const claimant = (keys: readonly string[]) => ({ sender: {}, keys, listed: [] });
  const waiting = claimant([...listOf(1_000, String), "total"]);
  const asked: unknown[] = [];
  const claims = { has: (claim: unknown) => asked.push(claim) > 0 && claim === "total" };
  assert.ok(hasClaimIn(claims, waiting));
  asked.length = 0;
  assert.ok(hasClaimIn(claims, waiting));
  assert.deepEqual(asked, [waiting.sender, "total"]);
  assert.ok(ClaimSet.of([claimant(["7"])]).meets(waiting));
  assert.ok(!ClaimSet.of([claimant(["other"])]).meets(waiting));
});

test("the buffer that a large commit has grown is not kept for the next", async (t) => {
  const { cluster, sim } = await oneNode();
  const fill = "for i = 1, 80 do redis.call('SET', '{a}' .. i, string.rep('x', 100000)) end return 1";
  assert.deepEqual(await replies(cluster, sim, [["EVAL", fill, "0"]]), [1]);
  const sizes: number[] = [];
  const clear = Reflect.get(ByteWriter.prototype, "clear");
  t.mock.method(ByteWriter.prototype, "clear", function (this: ByteWriter) {
    sizes.push(this.bytes.length);
    clear.call(this);
  });
  assert.deepEqual(await replies(cluster, sim, [count("k")]), [1]);
  assert.ok(sizes.length > 0 && Math.max(...sizes) < 8_000_000, String(sizes));
});
