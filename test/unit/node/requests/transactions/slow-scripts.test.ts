/** Scripts that take more than a turn, on whole simulated nodes (docs/adr/0044). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { slowed } from "../../../../../sim/workloads/scripts/slowed.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandTransaction } from "../../../../../src/node/requests/transactions/command-transaction.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionSource } from "../../../../../src/node/requests/transactions/transaction-source.js";
import { LuaEngine } from "../../../../../src/scripts/engine.js";
import { ScriptTry } from "../../../../../src/scripts/script-try.js";
import { listen, replies, send } from "../../connections.js";
import { ask, keysApart, mostInOneTurn, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

const [A, B] = keysApart(3, 2);
/** One of those whose nodes have time for one step a turn (sim/cluster/cluster.ts). */
const BUSY_SEED = 6;
const ENDLESS = ["EVAL", `redis.call('SET', '${A}', 1) while true do end`, "0"];

const slow = (script: string, ...keys: string[]) => ["EVAL", slowed(script), `${keys.length}`, ...keys];

/** Each step takes so long. */
async function busyCluster(stepMs = 1, options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  await loadLua();
  const cluster = await startedCluster({ seed: BUSY_SEED, ...options });
  await pass(cluster, 5_000);
  for (const { process } of cluster.nodes) process!.turnGapMs = stepMs;
  return cluster;
}

test("a slow script takes a step a turn, and keeps its place among the commands of its connection", async (t) => {
  const cluster = await busyCluster();
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const append = (text: string) => `return redis.call('APPEND', KEYS[1], '${text}')`;
  let answers: unknown[] = [];
  const sent = send(cluster, cluster.nodes[0], [
    ["EVAL", append("a"), "1", A],
    slow(append("b"), A),
    ["APPEND", A, "c"],
    slow(`redis.call('SET', '${B}', 1) ${append("d")}`, A),
    ["EVAL", append("e"), "1", A],
    ["MGET", A, B],
  ]).then((all) => (answers = all));
  assert.deepEqual(await mostInOneTurn(cluster, [steps], () => answers.length > 0), [1]);
  assert.deepEqual(await sent, [1, 2, 3, 4, 5, ["abcde", "1"]]);
});

test("the scripts of a MULTI take steps, too, and their events and messages come once", async (t) => {
  const cluster = await busyCluster();
  const [node] = cluster.nodes;
  await replies(cluster, node, [["CONFIG", "SET", "notify-keyspace-events", "E$"]]);
  const heard = await listen(cluster, node, "*");
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const script = slow("redis.call('PUBLISH', 'c', KEYS[1]) return redis.call('INCR', KEYS[1])", B);
  const answers = await replies(cluster, node, [["MULTI"], ["INCR", A], script, script, ["EXEC"], script]);
  assert.deepEqual(answers.slice(-2), [[1, 1, 2], 3]);
  await pass(cluster, 100);
  const [told, counted] = [`c ${B}`, `__keyevent@0__:incrby ${B}`];
  assert.deepEqual(heard, [`__keyevent@0__:incrby ${A}`, counted, counted, told, told, counted, told]);
  assert.ok(steps.callCount() > 3);
});

test("beside an endless script others go on, and SCRIPT KILL ends it with nothing written or told", async (t) => {
  const cluster = await busyCluster(20);
  const [node] = cluster.nodes;
  await replies(cluster, node, [["CONFIG", "SET", "notify-keyspace-events", "E$"]]);
  const heard = await listen(cluster, node, `__keyevent@0__:set`);
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const endless = send(cluster, node, [ENDLESS]);
  await until(cluster, "it has begun", () => steps.callCount() > 0);
  const quick = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", B];
  assert.deepEqual(await replies(cluster, node, [quick, ["SCRIPT", "KILL"]]), [1, "OK"]);
  assert.match(String(await outcomeOf(cluster, "it ends", endless)), /killed by user with SCRIPT KILL/);
  const [exists, again] = await replies(cluster, node, [
    ["EXISTS", A],
    ["SCRIPT", "KILL"],
  ]);
  assert.deepEqual([exists, heard], [0, []]);
  assert.match(String(again), /No scripts in execution/);
});

test("one SCRIPT KILL also ends the copies that a client has sent behind it, but none that is quick", async (t) => {
  const cluster = await busyCluster(20);
  const [node] = cluster.nodes;
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const spin = (times: string) => ["EVAL", "for _ = 1, ARGV[1] do end return 1", "1", A, times];
  const sent = ["1e15", "1e15", "1e15", "1"].map((times) => send(cluster, node, [spin(times)]));
  await until(cluster, "it has begun", () => steps.callCount() > 5);
  assert.deepEqual(await replies(cluster, node, [["SCRIPT", "KILL"]]), ["OK"]);
  const answers = (await outcomeOf(cluster, "all end", Promise.all(sent))) as unknown[];
  assert.deepEqual(
    answers.map((answer) => /killed by user/.test(String(answer))),
    [true, true, true, false],
  );
});

test("a slow script ends with its keyspace", async (t) => {
  const cluster = await busyCluster(20);
  const [sim] = cluster.nodes;
  await replies(cluster, sim, [["KEYSPACE", "CREATE", "x", "NUMBER", "5", "PARTITIONS", "1"]]);
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const endless = send(cluster, sim, [["SELECT", "5"], ENDLESS]);
  await until(cluster, "it has begun", () => steps.callCount() > 0);
  const droppedMs = cluster.world.nowMs;
  await replies(cluster, sim, [["KEYSPACE", "DROP", "x"]]);
  assert.match(String(await outcomeOf(cluster, "it ends", endless)), /it was dropped/);
  assert.ok(cluster.world.nowMs - droppedMs < 5_000);
});

test("one that nobody kills ends after 20 s: the scripts before it are not held up, nor those behind it refused", async (t) => {
  const cluster = await busyCluster(200);
  const [node] = cluster.nodes;
  const runs = t.mock.method(LuaEngine.prototype, "run").mock;
  const count = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", B];
  const beganMs = cluster.world.nowMs;
  const sent = send(cluster, node, [...listOf(20, () => count), ENDLESS, count]);
  await pass(cluster, 2_000);
  assert.deepEqual([await ask(cluster, node, ["GET", B]), runs.callCount()], ["20", 21]);
  await pass(cluster, 10_000);
  assert.deepEqual(await replies(cluster, node, [["EVAL", "return 1", "0"]]), [1]);
  assert.match(String(await outcomeOf(cluster, "it ends", sent)), /,20,.*more than 20 s,21$/);
  assert.ok(cluster.world.nowMs - beganMs < 25_000);
  assert.match(
    String(await replies(cluster, node, [ENDLESS, count])),
    /more than 20 s,22$/,
    "on an idle node",
  );
  assert.equal(await ask(cluster, node, ["EXISTS", A]), 0);
});

test("nor is one refused that waits for another which waits for it", async () => {
  const cluster = await busyCluster(200);
  const count = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", B];
  const sent = send(cluster, cluster.nodes[0], [ENDLESS, count]);
  await pass(cluster, 1_000);
  const [counted] = await replies(cluster, cluster.nodes[0], [count]);
  const [, countedBehind] = (await outcomeOf(cluster, "it ends", sent)) as unknown[];
  assert.deepEqual(new Set([counted, countedBehind]), new Set([1, 2]));
});

test("one that loops on a state that never was begins again, and on one that was it does not", async (t) => {
  const cluster = await busyCluster(20);
  const [node, other] = cluster.nodes;
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  await replies(cluster, node, [
    ["SET", A, "2"],
    ["RPUSH", B, "a", "b"],
  ]);
  const waitForAll = `while #items < count do end return count`;
  const readLate = slowed(`local items = redis.call('LRANGE', '${B}', 0, -1) ${waitForAll}`);
  const sent = send(cluster, node, [
    ["EVAL", `local count = tonumber(redis.call('GET', '${A}')) ${readLate}`, "0"],
  ]);
  await until(cluster, "it has read the count", () => steps.callCount() > 0);
  for (const { process } of cluster.nodes) process!.turnGapMs = process === node.process ? 100 : 0;
  await replies(cluster, other, [["MULTI"], ["DECR", A], ["LPOP", B], ["EXEC"]]);
  assert.deepEqual(await outcomeOf(cluster, "it ends", sent), [1]);

  const begun = t.mock.method(TransactionSource.prototype, "add").mock;
  const long = `${slowed(`redis.call('GET', '${A}')`)} for _ = 1, 3e5 do end return 'done'`;
  const beganMs = cluster.world.nowMs;
  assert.deepEqual(await outcomeOf(cluster, "it ends", send(cluster, node, [["EVAL", long, "0"]])), ["done"]);
  assert.deepEqual([cluster.world.nowMs - beganMs > 2_000, begun.callCount()], [true, 1]);
});

test("to begin again so costs a script none of its tries", async () => {
  const cluster = await busyCluster(20);
  const [node, other] = cluster.nodes;
  const get = (key: string) => `redis.call('GET', '${key}')`;
  const script = `${get(A)} for _ = 1, 3e5 do end ${get(B)} for _ = 1, 6e6 do end ${get("third")} return 'done'`;
  let answers: unknown[] = [];
  const sent = send(cluster, node, [["EVAL", script, "0"]]).then((all) => (answers = all));
  while (answers.length === 0) {
    await ask(cluster, other, ["INCR", A]);
    await pass(cluster, 500);
  }
  assert.deepEqual(await sent, ["done"]);
});

test("nor the scripts behind it their time, however late that is", async () => {
  const cluster = await busyCluster(20);
  const [node, other] = cluster.nodes;
  const script = `for _ = 1, 7e6 do end redis.call('GET', '${A}') for _ = 1, 1e6 do end return 'done'`;
  let answers: unknown[] = [];
  const sent = send(cluster, node, [
    ["EVAL", script, "0"],
    ["EVAL", "return 2", "0"],
  ]).then((all) => (answers = all));
  const beganMs = cluster.world.nowMs;
  while (answers.length === 0) {
    await ask(cluster, other, ["INCR", A]);
    await pass(cluster, 500);
  }
  assert.deepEqual(await sent, ["done", 2]);
  assert.ok(cluster.world.nowMs - beganMs > 20_000, "it has run twice");
});

test("nor does one fail because its keys cannot be compared for a while", async (t) => {
  const cluster = await busyCluster(20);
  const steps = t.mock.method(LuaEngine.prototype, "step").mock;
  const script = `for _ = 1, 3e5 do end redis.call('GET', '${A}') for _ = 1, 2e6 do end return 'done'`;
  const sent = send(cluster, cluster.nodes[0], [["EVAL", script, "0"]]);
  await until(cluster, "it has begun", () => steps.callCount() > 0);
  const reads = t.mock.method(CommandTransaction.prototype, "readTogether").mock;
  reads.mockImplementationOnce(() => Promise.reject(new MinikeyError("NO_QUORUM", "no majority")));
  assert.deepEqual(await outcomeOf(cluster, "it ends", sent), ["done"]);
  assert.equal(reads.callCount(), 2, "they are compared again only at its end");
});

/** Sends the commands, and closes the connection when they have arrived. */
async function sendAndLeave(cluster: SimCluster, commands: readonly string[][]): Promise<void> {
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  const sent = Promise.all(commands.map((words) => connection.send(words, 60_000)));
  await pass(cluster, 1_000);
  connection.close();
  await sent;
}

test("an endless one whose client has left makes way after 5 s for those who wait, also from a MULTI", async () => {
  const cluster = await busyCluster(100);
  const count = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", A];
  const ways = [[ENDLESS], [["WATCH", B], ["MULTI"], ENDLESS, ["EXEC"]]];
  for (const [i, commands] of ways.entries()) {
    const beganMs = cluster.world.nowMs;
    await sendAndLeave(cluster, commands);
    assert.deepEqual(await replies(cluster, cluster.nodes[0], [count]), [i + 1]);
    const tookMs = cluster.world.nowMs - beganMs;
    assert.ok(tookMs > 5_000 && tookMs < 10_000, `${tookMs} ms`);
  }
});

test("one whose client has left is carried out when only that client's other scripts wait for it", async () => {
  const cluster = await busyCluster(100);
  const append = (text: string) => `redis.call('APPEND', KEYS[1], '${text}')`;
  const beganMs = cluster.world.nowMs;
  await sendAndLeave(cluster, [
    slow(`for _ = 1, 8e5 do end ${append("a")}`, A),
    ["EVAL", append("b"), "1", A],
  ]);
  for (let i = 0; i < 40 && (await ask(cluster, cluster.nodes[1], ["EXISTS", A])) === 0; i += 1)
    await pass(cluster, 500);
  assert.ok(cluster.world.nowMs - beganMs > 6_000, "it has taken long");
  await pass(cluster, 2_000);
  assert.equal(await ask(cluster, cluster.nodes[1], ["GET", A]), "ab");
});

test("one whose key is written between its steps runs again, with its keys locked", async (t) => {
  const cluster = await busyCluster(5);
  const reads = t.mock.method(StagedView.prototype, "get").mock;
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const copy = "local n = redis.call('GET', KEYS[1]) for _ = 1, 1e6 do end";
  const sent = send(cluster, cluster.nodes[0], [
    slow(`${copy} return redis.call('INCRBY', KEYS[2], n or 0)`, A, B),
  ]);
  await until(cluster, "it has read", () => reads.callCount() > 0);
  await ask(cluster, cluster.nodes[1], ["SET", A, "7"]);
  assert.deepEqual([await outcomeOf(cluster, "it ends", sent), holds.callCount()], [[7], 1]);
});

test("on a node without replicas it fetches the keys that it finds together, and may list keys", async (t) => {
  const cluster = await busyCluster(0.1, { nodes: 4, replicas: 1, partitions: 1 });
  const keys = listOf(300, (i) => `k${i}`);
  await ask(cluster, cluster.nodes[0], ["MSET", ...keys.flatMap((key) => [key, "1"])]);
  const fetches = t.mock.method(TransactionSource.prototype, "add").mock;
  const sum = "local n = 0 for i = 0, 299 do n = n + (redis.call('GET', 'k' .. i) or 0) end return n";
  for (const node of cluster.nodes) {
    fetches.resetCalls();
    assert.deepEqual(await replies(cluster, node, [slow(sum)]), [300]);
    assert.ok(fetches.callCount() <= 2, `${fetches.callCount()} fetches`);
    assert.deepEqual(await replies(cluster, node, [slow("return #redis.call('KEYS', 'k1*')")]), [111]);
  }
});

test("one that runs again for each key that it lacks finds the same time and random numbers", async (t) => {
  const cluster = await busyCluster(1, { nodes: 4, replicas: 1, partitions: 1, distanceMs: 5 });
  await ask(cluster, cluster.nodes[0], ["MSET", "a", "b", "b", "c", "c", "end"]);
  const logs = t.mock.method(ScriptTry.prototype, "log").mock;
  const said = "redis.log(redis.LOG_DEBUG, table.concat(redis.call('TIME'), '.'), math.random())";
  const chase = "return redis.call('GET', redis.call('GET', redis.call('GET', 'a') or '-') or '-')";
  const far =
    cluster.nodes.find(({ id, node }) => node?.status().partitions[0].leader !== id) ?? assert.fail();
  assert.deepEqual(await replies(cluster, far, [["EVAL", `${said} ${chase}`, "0"]]), ["end"]);
  const lines = logs.calls.map((call) => call.arguments[1]);
  assert.ok(lines.length >= 3, `${lines.length} tries`);
  assert.equal(new Set(lines).size, 1);
});

test("one that reads more than 1 GiB, or is about more than a million keys, is refused as it goes", async (t) => {
  const cluster = await busyCluster();
  const endless = ["EVAL", `for i = 1, math.huge do redis.call('GET', i) end`, "0"];
  const entries = t.mock.method(TransactionSource.prototype, "entry", function (this: TransactionSource) {
    this.sizeBytes += 2 ** 18;
    return undefined;
  }).mock;
  assert.match(String(await replies(cluster, cluster.nodes[0], [endless])), /reads more than 1 GiB/);
  entries.restore();
  t.mock.getter(StagedView.prototype, "touchedCount", () => 2 ** 20 + 1);
  assert.match(String(await replies(cluster, cluster.nodes[0], [endless])), /more than 1048576 keys/);
});

test("the slices of a transaction have their 20 s together", async () => {
  const cluster = await busyCluster(100);
  const script = slow("redis.call('INCR', KEYS[1])", A);
  const transaction = (scripts: number) => [["MULTI"], ...listOf(scripts, () => script), ["EXEC"]];
  assert.deepEqual((await replies(cluster, cluster.nodes[0], transaction(4))).at(-1), [
    null,
    null,
    null,
    null,
  ]);
  assert.match(String((await replies(cluster, cluster.nodes[0], transaction(8))).at(-1)), /more than 20 s/);
});

test("one that has waited for four endless ones is carried out", async () => {
  const cluster = await busyCluster(200);
  const [node] = cluster.nodes;
  const endless = listOf(4, () => send(cluster, node, [["EVAL", "while true do end", "0"]]));
  await pass(cluster, 1_000);
  const [answer] = await replies(cluster, node, [slow("return redis.call('INCR', KEYS[1])", A)]);
  assert.equal(answer, 1);
  assert.match(String(await outcomeOf(cluster, "they end", Promise.all(endless))), /more than 20 s/);
});

test("in a database that has no keyspace, one that only reads makes none for a quarter of a second", async () => {
  const cluster = await busyCluster();
  const [node] = cluster.nodes;
  const keyspacesAfter = async (script: string) => {
    assert.deepEqual(await replies(cluster, node, [["SELECT", "5"], slow(script)]), ["OK", 0]);
    return node.node?.clusterMap.keyspaces.length;
  };
  assert.equal(await keyspacesAfter("return redis.call('EXISTS', 'k')"), 1);
  assert.equal(await keyspacesAfter("for _ = 1, 4e6 do end return redis.call('EXISTS', 'k')"), 2);
});
