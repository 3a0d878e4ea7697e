/** Transactions that read: how they share rounds, and what they fetch of large collections. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { Bundle } from "../../../../../src/commands/transactions/bundle.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { groupOf, keyspaceId, partitionId } from "../../../../../src/core/ids.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { Shipper } from "../../../../../src/node/requests/shipping/shipper.js";
import { TransactionRound } from "../../../../../src/node/requests/transactions/transaction-round.js";
import { TransactionSource } from "../../../../../src/node/requests/transactions/transaction-source.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "../../scenario.js";

const PARTITIONS = 3;
const [A, B, C] = keysApart(PARTITIONS, 3);

const multi = (...commands: readonly (readonly string[])[]) => transactionWords(commands, NOTHING_WATCHED);

/** The store of the key's partition, where the node has a replica. */
const replicaOf = ({ diskEngine, memoryEngine }: SimNode, key: string) => {
  const group = groupOf(keyspaceId(0), partitionId(partitionOfKey(key, PARTITIONS)));
  return diskEngine?.groups.get(group) ?? memoryEngine?.groups.get(group);
};

/** One that does not break. */
function connectTo(cluster: SimCluster, sim: SimNode) {
  const connections = new RedisConnections(cluster);
  connections.heal();
  return connections.open(sim);
}

/** The answers to commands that come in one turn, each of a connection of its own. */
async function askAll(cluster: SimCluster, sim: SimNode, commands: readonly (readonly string[])[]) {
  const answers: unknown[] = [];
  let open = commands.length;
  commands.forEach((words, i) =>
    cluster.submissions.submit(sim, words, newContext(), (answer) => {
      answers[i] = answer;
      open -= 1;
    }),
  );
  await until(cluster, "all are answered", () => open === 0);
  return answers;
}

test("transactions on the same keys are carried out in their order, and take the log a few entries together", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const [sim] = cluster.nodes;
  const indexOf = () => replicaOf(sim, A)!.captureApplied()!.index;
  const before = indexOf();
  const counts = Array.from({ length: 200 }, (_, i) => i + 1);
  const answers = await askAll(
    cluster,
    sim,
    counts.map(() => multi(["INCR", A], ["INCR", B])),
  );
  assert.deepEqual(
    answers,
    counts.map((count) => [count, count]),
  );
  assert.ok(indexOf() - before <= 4, `${indexOf() - before} entries`);
});

test("a key that was watched while it was not there has changed when an earlier one of the round has made it", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const watching = new Bundle();
  watching.expect(A, { since: 0, now: 0 });
  watching.add(COMMANDS.byName("INCR")!, makeArgs(["INCR", B]));
  const words = watching.words.map((word) => (typeof word === "string" ? word : word.latin1Slice()));
  const answers = await askAll(cluster, cluster.nodes[0], [multi(["INCR", A], ["INCR", C]), words]);
  assert.deepEqual(answers, [[1, 1], null]);
});

test("a partition that cannot be reached holds up only the transactions that want it", async () => {
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS });
  const sim = cluster.nodes.find((node) => replicaOf(node, A) !== undefined)!;
  const lost = cluster.nodes.find((node) => replicaOf(node, C) !== undefined)!;
  assert.ok(lost !== sim && replicaOf(lost, B) === undefined);
  cluster.crash(lost);
  const order: unknown[] = [];
  for (const words of [multi(["INCR", `{${A}}other`], ["INCR", C]), multi(["INCR", A], ["INCR", B])]) {
    cluster.submissions.submit(sim, words, newContext(), (answer) => order.push(answer));
  }
  await until(cluster, "both are answered", () => order.length === 2);
  assert.deepEqual(order[0], [1, 1]);
  assert.match(String(order[1]), /no majority/);
});

/** The second comes while the first is under way, and shares no key with it; the third wants a key of each. */
async function bridge(cluster: SimCluster, sim: SimNode, hasBegun: () => boolean): Promise<unknown[]> {
  const answers: unknown[] = [];
  const submit = (...keys: readonly string[]) => {
    const words = multi(...keys.map((key) => ["INCR", key]));
    cluster.submissions.submit(sim, words, newContext(), (answer) => answers.push(answer));
  };
  submit(C, B);
  await until(cluster, "the first has begun", hasBegun);
  submit(A, `{${B}}other`);
  submit(A, B);
  return answers;
}

test("a transaction that another waits for goes into one round with it", async (t) => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: PARTITIONS });
  const rounds = t.mock.method(TransactionRound.prototype, "runAtOnce").mock;
  const answers = await bridge(cluster, cluster.nodes[0], () => rounds.callCount() === 1);
  await until(cluster, "all are answered", () => answers.length === 3);
  assert.deepEqual(answers.at(-1), [2, 2]);
  assert.equal(rounds.callCount(), 2);
});

test("but not for long, when the other waits for a partition that cannot be reached", async (t) => {
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS });
  const sim = cluster.nodes.find((node) => replicaOf(node, A) !== undefined)!;
  cluster.crash(cluster.nodes.find((node) => replicaOf(node, C) !== undefined)!);
  const rounds = t.mock.method(TransactionRound.prototype, "runChain").mock;
  const answers = await bridge(cluster, sim, () => rounds.callCount() === 1);
  const atOnce = t.mock.method(TransactionRound.prototype, "runAtOnce").mock;
  await until(cluster, "the second is tried", () => atOnce.callCount() > 0, 60);
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual(answers, [[1, 1]]);
});

test("nor when more are ready than one round takes", async (t) => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: PARTITIONS });
  const rounds = t.mock.method(TransactionRound.prototype, "runAtOnce").mock;
  await bridge(cluster, cluster.nodes[0], () => rounds.callCount() === 1);
  const many = Array.from({ length: 1_100 }, () => multi(["INCR", `{${B}}other`], ["INCR", `{${C}}other`]));
  assert.deepEqual((await askAll(cluster, cluster.nodes[0], many)).at(-1), [1_101, 1_100]);
});

test("clients that ask again upon their answers share a round, though one is quicker than the others", async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS, distanceMs: 2 });
  const rounds = t.mock.method(TransactionRound.prototype, "runAtOnce").mock;
  const [CLIENTS, TIMES, SLOWER_MS] = [8, 100, 12];
  const contexts = Array.from({ length: CLIENTS }, newContext);
  let answered = 0;
  const next = (i: number, left: number): void =>
    cluster.submissions.submit(cluster.nodes[0], multi(["INCR", A], ["INCR", B]), contexts[i], () => {
      answered += 1;
      if (left > 1) cluster.world.schedule(i === 0 ? 0 : SLOWER_MS, () => next(i, left - 1));
    });
  for (let i = 0; i < CLIENTS; i += 1) next(i, TIMES);
  await until(cluster, "all are answered", () => answered === CLIENTS * TIMES);
  assert.ok(rounds.callCount() >= TIMES && rounds.callCount() < 1.3 * TIMES, `${rounds.callCount()} rounds`);
});

test("a node without a replica changes a large collection by a few pages, and reads all of it in a few steps", async () => {
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS, distanceMs: 10 });
  const sim = cluster.nodes.find((node) => replicaOf(node, A) === undefined)!;
  const holder = cluster.nodes.find((node) => replicaOf(node, A) !== undefined)!;
  const items = Array.from({ length: 20_000 }, (_, i) => `item ${i}`.padEnd(30, "."));
  await ask(cluster, holder, ["RPUSH", A, ...items]);
  const pagesOf = () => [...replicaOf(holder, A)!.captureTables().meta.keys()];
  const before = new Set(pagesOf());
  assert.equal(await ask(cluster, sim, ["LMOVE", A, B, "LEFT", "LEFT"]), items[0]);
  assert.deepEqual(await ask(cluster, sim, multi(["LINDEX", A, "0"], ["LLEN", B])), [items[1], 1]);
  assert.ok(pagesOf().filter((name) => !before.has(name)).length <= 3);
  // One by one its 700 pages would take longer than a request may.
  assert.equal(await ask(cluster, sim, ["RENAME", A, C]), "OK");
  assert.deepEqual(await ask(cluster, holder, ["LRANGE", C, "0", "-1"]), items.slice(1));
});

test("nodes that all want the same keys take turns, and hardly try in vain", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  t.mock.method(Shipper.prototype, "ship", () => undefined);
  const cluster = await startedCluster({ partitions: 12, distanceMs: 5 });
  const keys = keysApart(12, 12);
  const words = multi(...keys.map((key) => ["INCR", key]));
  const counts: unknown[] = [];
  const ROUNDS = 20;
  const next = (sim: SimNode, left: number): void =>
    cluster.submissions.submit(sim, words, newContext(), (answer) => {
      counts.push(Array.isArray(answer) ? answer[0] : answer);
      if (left > 1) next(sim, left - 1);
    });
  const indexOf = () =>
    cluster.nodes[0].diskEngine!.groups.get(groupOf(keyspaceId(0), partitionId(0)))!.captureApplied()!.index;
  const before = indexOf();
  for (const sim of cluster.nodes) next(sim, ROUNDS);
  await until(cluster, "all are answered", () => counts.length === 3 * ROUNDS);
  assert.deepEqual(
    counts,
    Array.from(counts, (_, i) => i + 1),
  );
  // To prepare, to commit and to forget each.
  assert.ok(indexOf() - before < 4 * counts.length, `${indexOf() - before} entries`);
});

test("a long pipeline of scripts on a node without a replica fetches its keys together", async () => {
  await loadLua();
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS, distanceMs: 30 });
  const connection = connectTo(cluster, cluster.nodes.find((node) => replicaOf(node, A) === undefined)!);
  await pass(cluster, 100);
  const script = "return redis.call('INCR', KEYS[1])";
  const replies = Array.from({ length: 300 }, (_, i) =>
    connection.send(["EVAL", script, "1", `{${A}}${i}`], 2_000),
  );
  assert.deepEqual(
    await outcomeOf(cluster, "all are answered", Promise.all(replies)),
    replies.map(() => 1),
  );
});

test("a script that has waited for a key reads no further in a replica that has lost its leader meanwhile", async (t) => {
  await loadLua();
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS });
  const sim = cluster.nodes.find((node) => replicaOf(node, A) !== undefined)!;
  // Each names the next, so that none is known beforehand: far, near, far, near.
  const keys = [C, A, `{${C}}later`, `{${A}}later`];
  for (const [i, key] of keys.entries()) await ask(cluster, sim, ["SET", key, keys[i + 1] ?? "end"]);
  const fetches = t.mock.method(TransactionSource.prototype, "add").mock;
  const fetched = () => fetches.calls.flatMap(({ arguments: [some] }) => Array.from(some));
  t.mock.method(Requests.prototype, "isServed", () => !fetched().includes(keys[2]));
  const script = `local key = '${C}' for i = 1, 4 do key = redis.call('GET', key or 'none') end return key`;
  const reply = await outcomeOf(
    cluster,
    "it is answered",
    connectTo(cluster, sim).send(["EVAL", script, "0"], 60_000),
  );
  assert.equal(String(reply), "end");
  assert.ok(fetched().includes(keys[3]));
});

test("a script that is not committed publishes nothing", async (t) => {
  await loadLua();
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS });
  const [sim, lost] = [A, C].map((key) => cluster.nodes.find((node) => replicaOf(node, key) !== undefined)!);
  const connection = connectTo(cluster, sim);
  cluster.crash(lost);
  await pass(cluster, 3_000);
  const onMessage = t.mock.fn(() => true);
  await outcomeOf(cluster, "it listens", sim.node!.pubsub.subscribe("channel", ["done"], { onMessage }));
  const script =
    "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], 'x') return redis.call('PUBLISH', 'done', '')";
  const run = (key: string) =>
    outcomeOf(cluster, "it is answered", connection.send(["EVAL", script, "2", A, key], 60_000));
  assert.match(String(await run(C)), /no majority/);
  assert.equal(onMessage.mock.callCount(), 0);
  assert.equal(await run(`{${A}}other`), 1);
  assert.equal(onMessage.mock.callCount(), 1);
});

test("a round that has let others have a turn reads no further in a replica that has lost its leader meanwhile", async (t) => {
  await loadLua();
  const cluster = await startedCluster({ nodes: 3, replicas: 1, partitions: PARTITIONS });
  const sim = cluster.nodes.find((node) => replicaOf(node, A) !== undefined)!;
  const later = `{${A}}later`;
  await ask(cluster, sim, ["SET", C, A]);
  const fetches = t.mock.method(TransactionSource.prototype, "add").mock;
  const reads = t.mock.method(TransactionSource.prototype, "entry").mock;
  // Reading `A` takes longer than a turn may, and then the leader is gone.
  const hasRead = () => reads.calls.some(({ arguments: [key] }) => key === A);
  const { clock } = sim.process!;
  const nowMs = clock.monotonicMs.bind(clock);
  t.mock.method(clock, "monotonicMs", () => nowMs() + (hasRead() ? 15 : 0));
  t.mock.method(Requests.prototype, "isServed", () => !hasRead());
  const connection = connectTo(cluster, sim);
  const scripts = [
    `return redis.call('INCR', redis.call('GET', '${C}'))`,
    `return redis.call('INCR', '${later}')`,
  ];
  const replies = Promise.all(scripts.map((script) => connection.send(["EVAL", script, "0"], 60_000)));
  assert.deepEqual(await outcomeOf(cluster, "both are answered", replies), [1, 1]);
  const fetched = new Set(fetches.calls.flatMap(({ arguments: [some] }) => Array.from(some)));
  assert.deepEqual([fetched.has(A), fetched.has(later)], [false, true]);
});
